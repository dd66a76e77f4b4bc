//! Checks an EC2 profile on every peer that may get its tasks, since each has its own credentials and its own way to AWS.

use futures::future::join_all;
use rscaler_model::{Capabilities, Name, Needs};

use super::ec2_profiles::LIMIT;
use crate::request::Request;
use crate::routes::ask::ask;
use rscaler_types::Problem;
use rscaler_types::{Ec2Check, Ec2Checked, Ec2Finding, Subject};

/// Asks the peers, and merges their findings.
pub(crate) async fn on_each_peer(request: &Request, profile: &Name) -> Result<Ec2Check, Problem> {
    let needs = Needs::from([Capabilities::EC2.to_string()]);
    let mut able = Vec::new();
    let mut absent = Vec::new();
    request.ctx.handle().read(|state| {
        for (id, peer) in state.peers() {
            match state.session(id).filter(|session| !session.draining) {
                Some(session) if session.capabilities.count(&needs) == 1 => {
                    able.push((id, peer.name.clone()))
                }
                Some(_) => {}
                None => absent.push(peer.name.clone()),
            }
        }
    });
    let answers = join_all(able.into_iter().map(|(id, name)| async move {
        let answer: Result<Ec2Checked, _> =
            ask(request, Some(id), Subject::Ec2Check(profile.clone()), LIMIT).await;
        (name, answer.unwrap_or_else(|problem| Err(problem.detail)))
    }))
    .await;
    if answers.iter().all(|(_, answer)| answer.is_err()) {
        let why = answers.into_iter().find_map(|(_, answer)| answer.err());
        return Err(Problem::unavailable(why.unwrap_or_else(|| "no peer is available for this".to_string())));
    }
    let mut findings = merge(answers);
    findings.extend(absent.into_iter().map(|peer| Ec2Finding {
        what: format!("peer {peer}"),
        ok: true,
        detail: "not checked: it takes no tasks now".to_string(),
    }));
    Ok(Ec2Check { ok: findings.iter().all(|finding| finding.ok), findings })
}

/// Merges the findings of all peers and removes duplicates. If only some peers report a finding, it begins with their names.
fn merge(answers: Vec<(String, Ec2Checked)>) -> Vec<Ec2Finding> {
    let mut merged: Vec<(Ec2Finding, Vec<&str>)> = Vec::new();
    let mut answered = Vec::new();
    let mut failed = Vec::new();
    for (peer, answer) in &answers {
        let findings = match answer {
            Ok(findings) => findings,
            Err(why) => {
                failed.push(Ec2Finding { what: format!("peer {peer}"), ok: false, detail: why.clone() });
                continue;
            }
        };
        answered.push(peer.as_str());
        for finding in findings {
            match merged
                .iter_mut()
                .find(|(known, peers)| known == finding && peers.last() != Some(&peer.as_str()))
            {
                Some((_, peers)) => peers.push(peer),
                None => merged.push((finding.clone(), vec![peer.as_str()])),
            }
        }
    }
    let named = merged.into_iter().map(|(mut finding, peers)| {
        if peers.len() < answered.len() {
            finding.detail = format!("on {}: {}", peers.join(", "), finding.detail);
        }
        finding
    });
    let asked = Ec2Finding {
        what: "peers".to_string(),
        ok: true,
        detail: format!("checked on {}", answered.join(", ")),
    };
    named.chain([asked]).chain(failed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_names_its_peers_unless_all_have_it() {
        let found = |what: &str, ok, detail: &str| Ec2Finding {
            what: what.to_string(),
            ok,
            detail: detail.to_string(),
        };
        let with = |launch| Ok(vec![found("image", true, "exists"), launch]);
        let answers = vec![
            ("p1".to_string(), with(found("launch", true, "allowed"))),
            ("p2".to_string(), with(found("launch", false, "refused"))),
            ("p3".to_string(), Err("no credentials".to_string())),
            ("p4".to_string(), with(found("launch", true, "allowed"))),
        ];
        let expected = [
            found("image", true, "exists"),
            found("launch", true, "on p1, p4: allowed"),
            found("launch", false, "on p2: refused"),
            found("peers", true, "checked on p1, p2, p4"),
            found("peer p3", false, "no credentials"),
        ];
        assert_eq!(merge(answers), expected);
    }
}
