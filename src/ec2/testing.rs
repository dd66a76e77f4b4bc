//! A profile, a provider and instances for tests.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::{Ec2Address, Ec2Profile, MachineChoice, Name};

use super::{Ec2, Texts};
use rscaler_cloud::{LaunchResult, Launched, Order, Provider};

/// One of moto's images.
pub const IMAGE: &str = "ami-12c6146b";
/// Usually enough for moto. If it is not, the SDK asks again.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

pub fn profile(url: &str) -> Ec2Profile {
    Ec2Profile {
        region: "eu-west-1".to_string(),
        image_id: Some(IMAGE.to_string()),
        launch_template: None,
        launch_template_version: None,
        instance_types: vec!["t3.small".to_string(), "t3.large".to_string()],
        key_name: None,
        security_groups: Vec::new(),
        subnets: Vec::new(),
        user_data: None,
        instance_profile: None,
        metadata_tokens: true,
        disks: Vec::new(),
        spot: false,
        tags: BTreeMap::new(),
        load_balancers: Vec::new(),
        target_groups: Vec::new(),
        address: Ec2Address::PrivateIp,
        endpoint_url: Some(url.to_string()),
        options: Default::default(),
        credentials: None,
    }
}

pub fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

/// The order for a node. Its token is the node's name.
pub fn order(node: &str) -> Order {
    Order {
        node: name(node),
        cluster: name("web"),
        token: node.to_string(),
        choice: Default::default(),
        is_repeated: true,
    }
}

pub async fn connect(profile: &Ec2Profile) -> Ec2 {
    let texts = Texts {
        user_data: Some("node={{node}} cluster={{cluster}}".to_string()),
        credentials: Some(r#"{"access_key_id": "test", "secret_access_key": "test"}"#.to_string()),
    };
    let owners = vec!["plane-1".to_string()];
    Ec2::with_timeout(name("web-ec2"), profile.clone(), texts, owners, ANSWER_TIMEOUT).await.unwrap()
}

pub async fn launch(ec2: &Ec2, node: &str) -> Launched {
    match ec2.launch(&Order { choice: choice(&ec2.profile, 0), ..order(node) }).await {
        Ok(LaunchResult::Made(launched)) => launched,
        other => panic!("{other:?}"),
    }
}

/// The choice after so many that had no capacity.
pub fn choice(profile: &Ec2Profile, tried: usize) -> MachineChoice {
    let instance_type = profile.instance_types.iter().cycle().nth(tried).cloned();
    MachineChoice { instance_type, subnet: profile.subnets.first().cloned(), zone: None, spot: profile.spot }
}
