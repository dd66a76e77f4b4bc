//! Creates the AWS SDK's clients for one profile.

use std::sync::Arc;
use std::time::Duration;

use aws_config::sts::AssumeRoleProvider;
use aws_config::timeout::TimeoutConfig;
use aws_config::{BehaviorVersion, Region, SdkConfig};
use aws_sdk_ec2::config::{Credentials, ProvideCredentials, SharedCredentialsProvider};
use rscaler_model::Ec2Profile;
use rscaler_util::errors::root_cause;

use super::http;
use super::launch::NoRetryWithoutCapacity;
use super::rate_limit::RateLimit;
use rscaler_cloud::{AccountKeys, ProviderError};

/// How long the SDK waits for an answer. Then it asks again, at most twice.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
/// Limits the wait for credentials, because a `credential_process` may wait for input that never comes.
const CREDENTIALS_TIMEOUT: Duration = Duration::from_secs(20);
/// What CloudTrail shows as the user of an assumed role.
const SESSION_NAME: &str = "rscaler";

pub(super) struct Clients {
    pub(super) ec2: aws_sdk_ec2::Client,
    /// For classic load balancers.
    pub(super) classic: aws_sdk_elasticloadbalancing::Client,
    /// For target groups.
    pub(super) groups: aws_sdk_elasticloadbalancingv2::Client,
    pub(super) auto_scaling: aws_sdk_autoscaling::Client,
    /// The clients apply this rate limit automatically. Only the token for a launch must be taken by the caller.
    pub(super) rate_limit: Arc<RateLimit>,
}

impl Clients {
    pub(super) async fn new(
        profile: &Ec2Profile,
        credentials: Option<&str>,
        answer_timeout: Duration,
    ) -> Result<Clients, ProviderError> {
        let http = http::client();
        // A read timeout is used instead of an attempt timeout, so that the wait for a token of the rate limit does not count.
        let timeouts = TimeoutConfig::builder()
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(answer_timeout)
            .operation_timeout(answer_timeout * 4)
            .build();
        let mut config = aws_config::defaults(BehaviorVersion::latest())
            .region(Region::new(profile.region.clone()))
            .http_client(http.clone())
            .timeout_config(timeouts);
        let other_cloud = profile.endpoint_url.as_deref().filter(|url| !serves_only_ec2(url));
        if let Some(url) = other_cloud {
            config = config.endpoint_url(url);
        }
        if let Some(credentials) = credentials {
            config = config.credentials_provider(keys(credentials)?);
        }
        let config = config.load().await;
        try_credentials(&config).await.map_err(|why| {
            ProviderError::Refused(format!(
                "this peer finds no credentials for AWS ({why}): give the peer an IAM role, or the EC2 profile `credentials` as {FORM}"
            ))
        })?;
        let config = with_role(config, profile).await?;

        let rate_limit = RateLimit::of(profile, other_cloud);
        let mut ec2 = aws_sdk_ec2::config::Builder::from(&config)
            .http_client(http::rate_limited(&http, &rate_limit, |rate_limit| &rate_limit.ec2))
            .retry_classifier(NoRetryWithoutCapacity);
        if let Some(url) = &profile.endpoint_url {
            ec2 = ec2.endpoint_url(url);
        }
        let classic = aws_sdk_elasticloadbalancing::config::Builder::from(&config)
            .http_client(http::rate_limited(&http, &rate_limit, |rate_limit| &rate_limit.classic));
        let groups = aws_sdk_elasticloadbalancingv2::config::Builder::from(&config)
            .http_client(http::rate_limited(&http, &rate_limit, |rate_limit| &rate_limit.groups));
        let auto_scaling = aws_sdk_autoscaling::config::Builder::from(&config)
            .http_client(http::rate_limited(&http, &rate_limit, |rate_limit| &rate_limit.auto_scaling));
        Ok(Clients {
            ec2: aws_sdk_ec2::Client::from_conf(ec2.build()),
            classic: aws_sdk_elasticloadbalancing::Client::from_conf(classic.build()),
            groups: aws_sdk_elasticloadbalancingv2::Client::from_conf(groups.build()),
            auto_scaling: aws_sdk_autoscaling::Client::from_conf(auto_scaling.build()),
            rate_limit,
        })
    }
}

/// Whether a URL is an AWS endpoint that serves only EC2, such as a FIPS or VPC endpoint. Load balancers and STS don't answer there.
fn serves_only_ec2(url: &str) -> bool {
    let Ok(url) = reqwest::Url::parse(url) else { return false };
    let host = url.host_str().unwrap_or_default().trim_end_matches('.');
    let domains = [".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu", ".api.aws"];
    domains.iter().any(|domain| host.ends_with(domain))
        && host.split('.').any(|label| matches!(label, "ec2" | "ec2-fips"))
}

/// Replaces the credentials by those of the profile's role. The SDK assumes it again before they expire.
async fn with_role(config: SdkConfig, profile: &Ec2Profile) -> Result<SdkConfig, ProviderError> {
    let Some(arn) = &profile.options.role_arn else { return Ok(config) };
    let mut role = AssumeRoleProvider::builder(arn).session_name(SESSION_NAME).configure(&config);
    if let Some(id) = &profile.options.external_id {
        role = role.external_id(id);
    }
    let role = SharedCredentialsProvider::new(role.build().await);
    let config = config.into_builder().credentials_provider(role).build();
    try_credentials(&config).await.map_err(|why| {
        ProviderError::Refused(format!(
            "this peer can't assume the role {arn} ({why}): its credentials need sts:AssumeRole, and the role must trust them"
        ))
    })?;
    Ok(config)
}

/// Returns the keys in `credentials`, or else the keys that the SDK finds. They are for S3, which is used without a client of the SDK.
///
/// # Errors
/// `credentials` has the wrong form, or the SDK finds no keys.
pub async fn account_keys(region: &str, credentials: Option<&str>) -> Result<AccountKeys, ProviderError> {
    let found = match credentials {
        Some(text) => {
            keys(text).map_err(|_| ProviderError::Refused(format!("`credentials` must be {FORM}")))?
        }
        None => {
            let config =
                aws_config::defaults(BehaviorVersion::latest()).region(Region::new(region.to_string()));
            try_credentials(&config.http_client(http::client()).load().await).await.map_err(|why| {
                ProviderError::Refused(format!(
                    "this peer finds no credentials for AWS ({why}): give it an IAM role, or `credentials` as {FORM}"
                ))
            })?
        }
    };
    Ok(AccountKeys {
        access_key_id: found.access_key_id().to_string(),
        secret_access_key: found.secret_access_key().to_string(),
        session_token: found.session_token().map(str::to_string),
    })
}

/// Why the SDK has provided no credentials.
#[derive(Debug, thiserror::Error)]
enum NoCredentials {
    #[error("the SDK has no source for them")]
    NoSource,
    /// Holds the SDK's own message.
    #[error("{0}")]
    SourceFailed(String),
    #[error("no answer within {} s", CREDENTIALS_TIMEOUT.as_secs())]
    TimedOut,
}

async fn try_credentials(config: &SdkConfig) -> Result<Credentials, NoCredentials> {
    let provider = config.credentials_provider().ok_or(NoCredentials::NoSource)?;
    match tokio::time::timeout(CREDENTIALS_TIMEOUT, provider.provide_credentials()).await {
        Ok(provided) => provided.map_err(|error| NoCredentials::SourceFailed(root_cause(&error))),
        Err(_) => Err(NoCredentials::TimedOut),
    }
}

/// How a profile's credentials are written.
const FORM: &str = r#"JSON: {"access_key_id": "...", "secret_access_key": "..."}"#;

fn keys(text: &str) -> Result<Credentials, ProviderError> {
    // The parser's error is dropped, because it may quote the secret.
    let keys: AccountKeys = serde_json::from_str(text)
        .map_err(|_| ProviderError::Refused(format!("the `credentials` of an EC2 profile are {FORM}")))?;
    Ok(Credentials::new(keys.access_key_id, keys.secret_access_key, keys.session_token, None, "ec2-profile"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_of_aws_for_ec2_is_not_used_for_other_services() {
        for (url, expected) in [
            ("https://ec2-fips.us-east-1.amazonaws.com", true),
            ("https://vpce-0a1b-c2d3.ec2.eu-west-1.vpce.amazonaws.com/", true),
            ("https://ec2.cn-north-1.amazonaws.com.cn", true),
            ("https://ec2.eu-west-1.api.aws", true),
            ("https://ec2.example.org", false),
            ("http://ec2-192-0-2-1.eu-west-1.compute.amazonaws.com:4566", false),
            ("http://127.0.0.1:5000", false),
        ] {
            assert_eq!(serves_only_ec2(url), expected, "{url}");
        }
    }

    #[test]
    fn a_message_about_malformed_credentials_does_not_quote_them() {
        for text in [r#""hunter2""#, r#"{"access_key_id": "hunter2"}"#, "hunter2", r#"["hunter2"]"#] {
            let Err(error) = keys(text) else { panic!("{text} is accepted") };
            assert!(!format!("{error} {error:?}").contains("hunter2"), "{error:?}");
        }
    }
}
