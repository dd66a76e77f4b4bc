//! What EC2 and STS check or do, and moto does not.

use std::time::Duration;

use http_body_util::Full;
use hyper::Request;
use hyper::body::Bytes;
use hyper::header::{AUTHORIZATION, CONTENT_LENGTH};

use super::moto::{Moto, values};
use super::xml::{Answer, Parameters, listed, refusal};

/// Refuses a launch, also as a dry run, whose parameters don't fit together or with its template.
pub(super) async fn invalid_launch(moto: &Moto, asked: &Parameters) -> Option<Answer> {
    if asked["Action"] != "RunInstances" {
        return None;
    }
    let mut template = String::new();
    for by in ["LaunchTemplateId", "LaunchTemplateName"] {
        if let Some(named) = asked.get(&format!("LaunchTemplate.{by}")) {
            template = moto.call("ec2", &[("Action", "DescribeLaunchTemplateVersions"), (by, named)]).await;
        }
    }
    let has = |begin| !listed(asked, begin, "").is_empty();
    let has_interface = has("NetworkInterface.") || template.contains("<networkInterfaceSet><item>");
    let has_groups = has("SecurityGroupId.") || template.contains("<securityGroupIdSet><item>");
    let lacks_iops = asked.iter().any(|(name, value)| {
        name.ends_with(".VolumeType")
            && value.starts_with("io")
            && !asked.contains_key(&name.replace("VolumeType", "Iops"))
    });
    let text = if has_interface && has("SubnetId") {
        "Network interfaces and an instance-level subnet ID may not be specified on the same request"
    } else if has_interface && has_groups {
        "Network interfaces and an instance-level security groups may not be specified on the same request"
    } else if lacks_iops {
        "The parameter iops must be specified for this volume type."
    } else {
        return None;
    };
    Some(refusal(400, "InvalidParameterCombination", text))
}

/// The request as an API sees it that does not know dry runs.
pub(super) fn without_dry_run(request: Request<Full<Bytes>>, asked: &mut Parameters) -> Request<Full<Bytes>> {
    asked.remove("DryRun");
    let mut form = reqwest::Url::parse("http://moto/").unwrap();
    form.query_pairs_mut().extend_pairs(asked.iter());
    let mut request = request.map(|_| Full::from(form.query().unwrap().to_string()));
    request.headers_mut().remove(CONTENT_LENGTH);
    request
}

/// The id of the access key with which a request is signed.
pub(super) fn access_key(request: &Request<Full<Bytes>>) -> String {
    let signature = request.headers()[AUTHORIZATION].to_str().unwrap();
    signature.split_once("Credential=").unwrap().1.split('/').next().unwrap().to_string()
}

/// Lets the credentials in an answer to `AssumeRole` expire after this time.
pub(super) fn expiring((status, xml): Answer, after: Duration) -> Answer {
    let xml = String::from_utf8_lossy(&xml);
    let end = jiff::Timestamp::now() + after;
    (status, xml.replace(&values(&xml, "Expiration")[0], &format!("{end:.0}")).into())
}
