//! Turns PyScaler's objects into documents, each kind after those that it refers to.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_types::{Kind, Name, Span};
use serde_json::json;

use super::actions::{self, ActionError, Mail};
use super::fixture::{Fixture, Number, Table};
use super::triggers;
use crate::fleet::import::documents::Import;

/// Maps the id of each PyScaler record to the name of its new object. Records that were left out have no entry.
pub(super) type Names = BTreeMap<Number, Name>;

/// The names of all profiles.
pub(super) struct Profiles {
    pub(super) ssh: Names,
    pub(super) jvm: Names,
    pub(super) ec2: Names,
}

/// Reads a file by the path that it has on PyScaler's host.
pub(super) type ReadFile<'a> = dyn Fn(&str) -> Result<Vec<u8>, ActionError> + 'a;

/// Turns a whole fixture into documents.
pub(super) fn convert(fixture: &Fixture, mail: &Mail<'_>, read_file: &ReadFile<'_>) -> Import {
    let mut import = Import::default();
    let clusters =
        each(&fixture.clusters, |_, cluster| import.add::<rscaler_types::Cluster>(&cluster.name, json!({})));
    let ssh_profiles = ssh_profiles(fixture, &mut import);
    let jvm_profiles = jvm_profiles(fixture, &mut import);
    let ec2_profiles = ec2_profiles(fixture, &mut import);
    nodes(fixture, &clusters, &ssh_profiles, &jvm_profiles, &mut import);
    let counters = counters(fixture, &clusters, &mut import);
    let profiles = Profiles { ssh: ssh_profiles, jvm: jvm_profiles, ec2: ec2_profiles };
    let actions = actions::convert(fixture, &profiles, mail, read_file, &mut import);
    triggers::convert(fixture, &clusters, &counters, &actions, &mut import);
    leave_out_others(fixture, &mut import);
    import
}

/// Converts the records of a model one by one.
pub(super) fn each<'a, T>(
    table: &'a Table<T>,
    mut convert: impl FnMut(Number, &'a T) -> Option<Name>,
) -> Names {
    table.iter().filter_map(|(id, record)| Some((*id, convert(*id, record)?))).collect()
}

fn ssh_profiles(fixture: &Fixture, import: &mut Import) -> Names {
    let mut keys: BTreeMap<&str, Name> = BTreeMap::new();
    each(&fixture.ssh_profiles, |_, profile| {
        let path = profile.keyfile.as_str();
        let key = if path.is_empty() {
            None
        } else {
            let secret = keys.entry(path).or_insert_with(|| private_key(path, import));
            Some(json!({"secret": secret}))
        };
        let fields = json!({"user": profile.user, "key": key});
        import.add::<rscaler_types::SshProfile>(&profile.name, fields)
    })
}

/// Returns the name of the secret for a private key. PyScaler knows only the key's path, so the user has to store the key.
fn private_key(path: &str, import: &mut Import) -> Name {
    let secret = import.name(Kind::Secret, path.rsplit('/').next().unwrap_or(path));
    let quoted = shlex::try_quote(path).unwrap_or_default();
    import.commands.push(format!("rscaler secret set {secret} < {quoted}"));
    secret
}

fn jvm_profiles(fixture: &Fixture, import: &mut Import) -> Names {
    each(&fixture.jvm_profiles, |_, profile| {
        let user = unless_blank(&profile.user);
        // PyScaler only uses the password if there is a user.
        let password = user.as_ref().and_then(|_| unless_blank(&profile.password));
        let has_password = password.is_some();
        let fields = json!({"port": profile.port.0, "user": user, "password": password});
        let name = import.add::<rscaler_types::JvmProfile>(&profile.name, fields)?;
        import.passwords += usize::from(has_password);
        Some(name)
    })
}

fn ec2_profiles(fixture: &Fixture, import: &mut Import) -> Names {
    let names = each(&fixture.ec2_profiles, |_, profile| {
        let groups = profile.security_groups.split([',', ' ']).filter(|group| !group.is_empty());
        let (ids, others): (Vec<&str>, Vec<&str>) = groups.partition(|group| group.starts_with("sg-"));
        let fields = json!({
            "region": profile.region,
            "image_id": unless_blank(&profile.image_id),
            "instance_type": unless_blank(&profile.instance_type),
            "key_name": unless_blank(&profile.key_name),
            "security_groups": (!ids.is_empty()).then_some(ids),
            "user_data": unless_blank(&profile.user_data),
            "load_balancers": unless_blank(&profile.load_balancer).into_iter().collect::<Vec<_>>(),
        });
        let name = import.add::<rscaler_types::Ec2Profile>(&profile.name, fields)?;
        if !others.is_empty() {
            let why =
                format!("its security groups {}: add their ids as `security_groups`", others.join(", "));
            import.leave_out(Kind::Ec2Profile, &profile.name, why);
        }
        Some(name)
    });
    if !names.is_empty() {
        import.differences.push(
            "EC2 profiles: `rscaler ec2 check NAME` tests them. The peers need credentials for AWS"
                .to_string(),
        );
    }
    names
}

fn unless_blank(text: &str) -> Option<String> {
    Some(text.to_string()).filter(|text| !text.trim().is_empty())
}

fn nodes(
    fixture: &Fixture,
    clusters: &Names,
    ssh_profiles: &Names,
    jvm_profiles: &Names,
    import: &mut Import,
) {
    for node in fixture.nodes.values() {
        let Some(cluster) = clusters.get(&node.cluster) else {
            import.leave_out(Kind::Node, &node.name, "its cluster is missing");
            continue;
        };
        let ssh_profile = ssh_profiles.get(&node.sshprofile);
        let jvms: Vec<&Name> = node.jvmprofiles.iter().filter_map(|id| jvm_profiles.get(id)).collect();
        let fields = json!({
            "cluster": cluster,
            "hostname": node.hostname,
            "ssh_profile": ssh_profile,
            "jvms": (!jvms.is_empty()).then_some(&jvms),
        });
        let is_added = import.add::<rscaler_types::Node>(&node.name, fields).is_some();
        if is_added && ssh_profile.is_none() {
            import.leave_out(Kind::Node, &node.name, "its SSH profile was left out, so no script runs on it");
        }
        if is_added && jvms.len() < node.jvmprofiles.len() {
            import.leave_out(Kind::Node, &node.name, "some of its JVM profiles were left out");
        }
    }
}

/// PyScaler reads a counter on the clusters whose triggers use it.
fn counters(fixture: &Fixture, clusters: &Names, import: &mut Import) -> Names {
    let interval = Span::from(fixture.reading_interval());
    each(&fixture.counters, |id, counter| {
        let triggers = fixture.triggers.values().filter(|trigger| trigger.counters.contains(&id));
        let clusters: BTreeSet<&Name> =
            triggers.filter_map(|trigger| clusters.get(&trigger.cluster)).collect();
        let mut fields = json!({"interval": interval, "clusters": clusters});
        if let Some(ssh) = fixture.ssh_counters.get(&id) {
            fields["type"] = json!("ssh");
            fields["script"] = json!(ssh.script);
            // PyScaler has no timeout for scripts, so one is chosen here.
            fields["timeout"] = json!("30s");
        } else if let Some(jmx) = fixture.jmx_counters.get(&id) {
            fields["type"] = json!("jmx");
            fields["mbean"] = json!(jmx.mbean);
            fields["attribute"] = json!(jmx.attribute);
            fields["key"] = json!((!jmx.key.is_empty()).then_some(&jmx.key));
        } else {
            let why = "the dump does not say what it reads: include the apps ssh and jmx";
            import.leave_out(Kind::Counter, &counter.name, why);
            return None;
        }
        let name = import.add::<rscaler_types::Counter>(&counter.name, fields)?;
        if clusters.is_empty() {
            import.differences.push(format!(
                "counter {name}: no trigger uses it, so it was never read; to read it, add its `clusters`"
            ));
        }
        Some(name)
    })
}

/// Reports the other records of the fixture as left out.
fn leave_out_others(fixture: &Fixture, import: &mut Import) {
    if let Some(users) = fixture.others.get("auth.user") {
        import.left_out.push(format!("users ({users}): create them with `rscaler user create NAME`"));
    }
    let others: Vec<&str> =
        fixture.others.keys().map(String::as_str).filter(|model| *model != "auth.user").collect();
    if !others.is_empty() {
        import.left_out.push(format!("{}: these belong to Django and its other apps", others.join(", ")));
    }
}
