//! The bytes of three fields that are older than tags. Each is encoded together with an enum of its struct, as a
//! further variant. This module only converts, and never grows: a new field gets a tag.
//!
//! These bytes are still written, because peers of different versions must agree on the hash of each object.

use serde::{Deserialize, Serialize};

use crate::{
    Ec2Address, Ec2Options, HostKeyPolicy, LabelSelector, Name, SshOptions, WindowPart, WindowScope,
};

#[derive(Serialize, Deserialize)]
pub(crate) enum PolicyAndOptions {
    Strict,
    AcceptNew,
    Pinned(Vec<String>),
    WithOptions(HostKeyPolicy, SshOptions),
}

impl From<(HostKeyPolicy, SshOptions)> for PolicyAndOptions {
    fn from((policy, options): (HostKeyPolicy, SshOptions)) -> Self {
        match policy {
            _ if options != SshOptions::default() => Self::WithOptions(policy, options),
            HostKeyPolicy::Strict => Self::Strict,
            HostKeyPolicy::AcceptNew => Self::AcceptNew,
            HostKeyPolicy::Pinned(keys) => Self::Pinned(keys),
        }
    }
}

impl From<PolicyAndOptions> for (HostKeyPolicy, SshOptions) {
    fn from(form: PolicyAndOptions) -> Self {
        let policy = match form {
            PolicyAndOptions::Strict => HostKeyPolicy::Strict,
            PolicyAndOptions::AcceptNew => HostKeyPolicy::AcceptNew,
            PolicyAndOptions::Pinned(keys) => HostKeyPolicy::Pinned(keys),
            PolicyAndOptions::WithOptions(policy, options) => return (policy, options),
        };
        (policy, SshOptions::default())
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) enum AddressAndOptions {
    PrivateIp,
    PublicIp,
    PrivateDns,
    PublicDns,
    WithOptions(Ec2Address, Ec2Options),
}

impl From<(Ec2Address, Ec2Options)> for AddressAndOptions {
    fn from((address, options): (Ec2Address, Ec2Options)) -> Self {
        match address {
            _ if options != Ec2Options::default() => Self::WithOptions(address, options),
            Ec2Address::PrivateIp => Self::PrivateIp,
            Ec2Address::PublicIp => Self::PublicIp,
            Ec2Address::PrivateDns => Self::PrivateDns,
            Ec2Address::PublicDns => Self::PublicDns,
        }
    }
}

impl From<AddressAndOptions> for (Ec2Address, Ec2Options) {
    fn from(form: AddressAndOptions) -> Self {
        let address = match form {
            AddressAndOptions::PrivateIp => Ec2Address::PrivateIp,
            AddressAndOptions::PublicIp => Ec2Address::PublicIp,
            AddressAndOptions::PrivateDns => Ec2Address::PrivateDns,
            AddressAndOptions::PublicDns => Ec2Address::PublicDns,
            AddressAndOptions::WithOptions(address, options) => return (address, options),
        };
        (address, Ec2Options::default())
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) enum ScopeAndPart {
    Cluster(Name),
    Node(Name),
    Trigger(Name),
    Labels(LabelSelector),
    Only(WindowScope, WindowPart),
    Alerts(LabelSelector),
}

impl From<(WindowScope, Option<WindowPart>)> for ScopeAndPart {
    fn from(pair: (WindowScope, Option<WindowPart>)) -> Self {
        match pair {
            (scope, Some(part)) => Self::Only(scope, part),
            (WindowScope::Cluster(name), None) => Self::Cluster(name),
            (WindowScope::Node(name), None) => Self::Node(name),
            (WindowScope::Trigger(name), None) => Self::Trigger(name),
            (WindowScope::Labels(labels), None) => Self::Labels(labels),
            (WindowScope::Alerts(labels), None) => Self::Alerts(labels),
        }
    }
}

impl From<ScopeAndPart> for (WindowScope, Option<WindowPart>) {
    fn from(form: ScopeAndPart) -> Self {
        match form {
            ScopeAndPart::Cluster(name) => (WindowScope::Cluster(name), None),
            ScopeAndPart::Node(name) => (WindowScope::Node(name), None),
            ScopeAndPart::Trigger(name) => (WindowScope::Trigger(name), None),
            ScopeAndPart::Labels(labels) => (WindowScope::Labels(labels), None),
            ScopeAndPart::Alerts(labels) => (WindowScope::Alerts(labels), None),
            ScopeAndPart::Only(scope, part) => (scope, Some(part)),
        }
    }
}
