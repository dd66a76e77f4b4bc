//! Creates subnets and load balancers for profiles to name.

use super::{Cloud, values};

/// The parameters for the subnets of a load balancer.
const SUBNETS: [&str; 3] = ["Subnets.member.1", "Subnets.member.2", "Subnets.member.3"];

/// The zones of a classic load balancer with these subnets.
const ZONES: [(&str, &str); 3] = [
    ("AvailabilityZones.member.1", "eu-west-1a"),
    ("AvailabilityZones.member.2", "eu-west-1b"),
    ("AvailabilityZones.member.3", "eu-west-1c"),
];

impl Cloud {
    /// Creates the classic load balancer `old` and a target group, for the newest loopback subnets if there are any. Returns the
    /// ARN of the group.
    pub async fn balancers(&self) -> String {
        let loopback = self.loopback.lock().unwrap().clone();
        let (vpc, subnets) = match loopback {
            Some(loopback) => loopback,
            None => (
                values(&self.call("ec2", &[("Action", "DescribeVpcs")]).await, "vpcId").remove(0),
                Vec::new(),
            ),
        };
        let mut classic = vec![
            ("Action", "CreateLoadBalancer"),
            ("Version", "2012-06-01"),
            ("LoadBalancerName", "old"),
            ("Listeners.member.1.Protocol", "http"),
            ("Listeners.member.1.LoadBalancerPort", "80"),
            ("Listeners.member.1.InstancePort", "80"),
        ];
        // Unlike AWS, moto does not take the zones from the subnets.
        classic.extend(ZONES.into_iter().take(subnets.len().max(1)));
        classic.extend(SUBNETS.into_iter().zip(subnets.iter().map(String::as_str)));
        self.call("elasticloadbalancing", &classic).await;
        let targets = [
            ("Action", "CreateTargetGroup"),
            ("Version", "2015-12-01"),
            ("Name", "new"),
            ("Protocol", "HTTP"),
            ("Port", "80"),
            ("VpcId", &vpc),
        ];
        let targets = self.call("elasticloadbalancing", &targets).await;
        let group = values(&targets, "TargetGroupArn").remove(0);
        if !subnets.is_empty() {
            self.listen("new", &subnets, &group).await;
        }
        group
    }

    /// Creates a load balancer in these subnets that forwards to a target group.
    pub async fn listen(&self, name: &str, subnets: &[String], group: &str) {
        let mut balancer = vec![("Action", "CreateLoadBalancer"), ("Version", "2015-12-01"), ("Name", name)];
        balancer.extend(SUBNETS.into_iter().zip(subnets.iter().map(String::as_str)));
        let balancer =
            values(&self.call("elasticloadbalancing", &balancer).await, "LoadBalancerArn").remove(0);
        let listener = [
            ("Action", "CreateListener"),
            ("Version", "2015-12-01"),
            ("LoadBalancerArn", &balancer),
            ("Protocol", "HTTP"),
            ("Port", "80"),
            ("DefaultActions.member.1.Type", "forward"),
            ("DefaultActions.member.1.TargetGroupArn", group),
        ];
        self.call("elasticloadbalancing", &listener).await;
    }

    /// Creates a target group of type `ip`, and returns its ARN.
    pub async fn group_of_addresses(&self) -> String {
        let vpc = values(&self.call("ec2", &[("Action", "DescribeVpcs")]).await, "vpcId").remove(0);
        let group = [
            ("Action", "CreateTargetGroup"),
            ("Version", "2015-12-01"),
            ("Name", "addresses"),
            ("TargetType", "ip"),
            ("Protocol", "HTTP"),
            ("Port", "80"),
            ("VpcId", &vpc),
        ];
        values(&self.call("elasticloadbalancing", &group).await, "TargetGroupArn").remove(0)
    }

    /// Creates a subnet of the loopback network, and returns its id. Its instances have the addresses 127.0.8.4, 127.0.8.5 and
    /// so on, at which a test can start an SSH server.
    pub async fn loopback_subnet(&self) -> String {
        self.loopback_subnets(&["eu-west-1a"]).await.remove(0)
    }

    /// Creates such a subnet in each of these zones, and returns their ids. They are 127.0.8.0/24, 127.0.9.0/24 and so on.
    pub async fn loopback_subnets(&self, zones: &[&str]) -> Vec<String> {
        let vpc = self.call("ec2", &[("Action", "CreateVpc"), ("CidrBlock", "127.0.0.0/16")]).await;
        let vpc = &values(&vpc, "vpcId")[0];
        let mut subnets = Vec::new();
        for (zone, number) in zones.iter().zip(8..) {
            let block = format!("127.0.{number}.0/24");
            let parameters = [
                ("Action", "CreateSubnet"),
                ("VpcId", vpc),
                ("CidrBlock", &block),
                ("AvailabilityZone", zone),
            ];
            subnets.push(values(&self.call("ec2", &parameters).await, "subnetId").remove(0));
        }
        *self.loopback.lock().unwrap() = Some((vpc.clone(), subnets.clone()));
        subnets
    }
}
