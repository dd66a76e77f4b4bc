//! Stores a changed object, and updates the parts of the state that depend on it.

use std::sync::Arc;

use crate::{Notice, State};
use rscaler_model::{Cluster, Kind, Name, Object};

impl State {
    pub(super) fn put_object(
        &mut self,
        key: &(Kind, Name),
        before: Option<&Arc<Object>>,
        after: Option<&Arc<Object>>,
    ) {
        let (kind, name) = key;
        if let Some(before) = before {
            self.unindex_object(name, before);
        }
        match after {
            Some(object) => {
                if before.is_none() {
                    self.clear_name(*kind, name);
                }
                self.index_object(name, object);
                self.objects.by_name.insert_shared(key.clone(), Arc::clone(object));
                if let Some(before) = before {
                    self.keep_file_version(name, before);
                }
            }
            None => {
                self.objects.by_name.remove(key);
                self.forget_object(*kind, name);
            }
        }
        if *kind == Kind::ScalingPolicy {
            self.index_policies();
            self.policy_changed(name, before, after);
        }
        if *kind == Kind::Cluster {
            self.follow_changed(name, before, after);
            let [before, after] = [before, after].map(|object| {
                object.and_then(|object| object.spec.get()).map(Cluster::service).unwrap_or_default()
            });
            self.service_changed(name, before, after);
        }
        if *kind == Kind::Node {
            self.host_changed(name, before, after);
        }
        if *kind == Kind::MachineProfile {
            self.trim_pool_keys(name);
        }
        if *kind == Kind::Ec2Profile {
            self.ec2_profile_changed(name, before);
        }
        if *kind == Kind::Job {
            self.forget_needless_releases(name);
        }
        if *kind == Kind::Schedule {
            self.schedule_changed(name, before, after);
        }
        if *kind == Kind::BackupPlan {
            self.backup_plan_changed(name, before, after);
        }
        if *kind == Kind::Counter {
            self.forget_failures_of(name);
        }
        if matches!(kind, Kind::Action | Kind::Secret) {
            crate::messages::receivers::object_changed(self, key);
        }
        self.object_changed(key, before, after);
        self.notify(Notice::Object(*kind, name.clone()));
    }

    /// Deletes the data of a deleted object, or has later entries delete it.
    fn forget_object(&mut self, kind: Kind, name: &Name) {
        match kind {
            Kind::Node => self.leave_for_deletion(kind, name),
            Kind::Counter => {
                self.leave_for_deletion(kind, name);
                self.forget_metadata(name);
            }
            Kind::File => self.forget_file_versions(name),
            Kind::Project => self.forget_project(name),
            Kind::Job => self.forget_deliveries(name),
            Kind::Cluster => {
                self.forget_cluster_readings(name);
                self.scaling.forget_cluster(name);
                self.releases.forget_cluster(name);
                self.forget_needless_pins();
            }
            Kind::MachineProfile => self.scaling.forget_profile(name),
            _ => {}
        }
    }
}
