//! Scaling of clusters, and the profiles of their machines.

use serde_json::json;

use super::objects::object_path;
use crate::{Call, Client, Error};
use rscaler_types::{
    CheckMachines, ClusterScaling, Desired, Ec2Check, Ec2Instance, Ec2Launch, Ec2Policy, Ec2Running, Kind,
    Reclaim, Reclaimed, RenewalRequest, RunStarted, ScalingTest, TestScaling,
};

impl Client {
    /// How many hosts a cluster has and should have, and why.
    pub async fn scaling(&self, cluster: &str) -> Result<ClusterScaling, Error> {
        self.fetch(Call::get(format!("{}/scaling", object_path(Kind::Cluster, cluster)))).await
    }

    /// Changes how many hosts a cluster should have. The request can also keep the number fixed for a time.
    pub async fn scale(&self, cluster: &str, request: &Desired) -> Result<ClusterScaling, Error> {
        self.fetch(Call::post(format!("{}/scale", object_path(Kind::Cluster, cluster))).json(request)?).await
    }

    /// Returns what a scaling policy would have done in the past.
    pub async fn test_scaling(&self, policy: &str, request: &TestScaling) -> Result<ScalingTest, Error> {
        let call = Call::post(format!("{}/test", object_path(Kind::ScalingPolicy, policy)));
        self.fetch(call.json(request)?).await
    }

    /// Replaces all machines of a cluster, or changes how that continues.
    pub async fn renew(&self, cluster: &str, request: &RenewalRequest) -> Result<ClusterScaling, Error> {
        let call = Call::post(format!("{}/renew", object_path(Kind::Cluster, cluster)));
        self.fetch(call.json(request)?).await
    }

    /// Replaces the machine of one host.
    pub async fn replace_node(&self, node: &str) -> Result<ClusterScaling, Error> {
        self.fetch(Call::post(format!("{}/replace", object_path(Kind::Node, node)))).await
    }

    /// Starts a run that makes a machine of a profile, logs in to it, and deletes it.
    pub async fn check_machine_profile(
        &self,
        profile: &str,
        request: &CheckMachines,
    ) -> Result<RunStarted, Error> {
        self.fetch(Call::post(format!("{}/check", object_path(Kind::MachineProfile, profile))).json(request)?)
            .await
    }

    /// After a restore, takes back the machines of the control plane that was backed up.
    pub async fn reclaim_machines(&self, request: &Reclaim) -> Result<Reclaimed, Error> {
        self.fetch(Call::post("/api/v1/machines/reclaim").json(request)?).await
    }

    /// Checks an EC2 profile and the permissions of its credentials.
    pub async fn check_ec2_profile(&self, profile: &str) -> Result<Ec2Check, Error> {
        self.fetch(Call::post(format!("{}/check", object_path(Kind::Ec2Profile, profile)))).await
    }

    /// Returns the minimal IAM policy that an EC2 profile needs.
    pub async fn ec2_policy(&self, profile: &str) -> Result<Ec2Policy, Error> {
        self.fetch(Call::get(format!("{}/policy", object_path(Kind::Ec2Profile, profile)))).await
    }

    /// The running instances that have a tag, such as `role=web`.
    pub async fn ec2_instances(&self, profile: &str, tag: &str) -> Result<Vec<Ec2Instance>, Error> {
        let call = Call::get(format!("{}/instances", object_path(Kind::Ec2Profile, profile)));
        let listed: Ec2Running = self.fetch(call.filter(&json!({"tag": tag}))?).await?;
        Ok(listed.instances)
    }

    /// Starts a run that launches one instance of an EC2 profile.
    pub async fn launch_ec2(&self, profile: &str, launch: &Ec2Launch) -> Result<RunStarted, Error> {
        self.fetch(Call::post(format!("{}/launch", object_path(Kind::Ec2Profile, profile))).json(launch)?)
            .await
    }
}
