//! Checks the feature level that all peers support, and records the highest level in the log ([`rscaler_model::level`]).

use crate::State;
use rscaler_command::Rejection;
use rscaler_model::{Kind, Name};

impl State {
    /// Refuses a command of this level if some peer does not know it yet. This is checked before the command is proposed,
    /// because such a peer could not even read it.
    ///
    /// # Errors
    /// A conflict that names the peers to upgrade.
    pub fn check_level(&self, level: u16) -> Result<(), Rejection> {
        let older = self.peers().filter(|(_, peer)| peer.feature_level < level);
        let older: Vec<&str> = older.map(|(_, peer)| peer.name.as_str()).collect();
        let message = match older[..] {
            [] => return Ok(()),
            [one] => format!("peer {one} has to be upgraded first: it does not know this yet"),
            _ => format!("peers {} have to be upgraded first: they do not know this yet", older.join(", ")),
        };
        Err(Rejection::conflict(message))
    }

    /// The highest level that has been in the log.
    pub fn level_in_log(&self) -> u16 {
        self.globals.feature_level
    }

    /// Returns whether a counter was created by an early rscaler release, which read the devices and mounts of all containers.
    pub fn is_early_counter(&self, counter: &Name) -> bool {
        let since = self.globals.services_since;
        self.object(Kind::Counter, counter)
            .is_some_and(|object| since.is_none_or(|since| object.meta.created < since))
    }

    /// Refuses a new peer that is too old to read the log.
    pub(crate) fn check_newcomer(&self, name: &str, level: u16) -> Result<(), Rejection> {
        let needed = self.level_in_log();
        if level >= needed {
            return Ok(());
        }
        Err(Rejection::conflict(format!(
            "peer {name} has to be upgraded before it can join: the control plane holds what it does not know (its feature level is \
             {level}, and {needed} is needed)"
        )))
    }

    /// Records the level of a command, even of one that is refused: the log contains it anyway.
    pub(crate) fn remember_level(&mut self, level: u16) {
        if level > self.globals.feature_level {
            let before = std::mem::replace(&mut self.globals.feature_level, level);
            self.globals_changed.set();
            self.upgrade_state(before);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::testing::{Driver, cluster, join_token, node_with, trigger};
    use rscaler_command::{Command, RejectionKind};
    use rscaler_model::level::{COMPACT, FEATURE_LEVEL};
    use rscaler_model::{EventKind, Fingerprint, Node, PeerId, PeerRole, Spec, Trigger};

    const NEXT: u16 = FEATURE_LEVEL + 1;

    fn announce(driver: &mut Driver, peer: u64, feature_level: u16) {
        let peer_addr = format!("127.0.0.{peer}:7000");
        driver.apply(Command::AnnouncePeer { peer: PeerId(peer), peer_addr, feature_level }).unwrap();
    }

    #[test]
    fn what_is_new_waits_until_the_last_peer_is_upgraded_also_one_that_is_down() {
        let mut driver = Driver::with_peers(3);
        let refused = |driver: &Driver| {
            let refused = driver.state.check_level(NEXT).err();
            refused.inspect(|refused| assert_eq!(refused.kind, RejectionKind::Conflict)).map(|r| r.message)
        };
        assert_eq!(driver.state.check_level(FEATURE_LEVEL), Ok(()));
        announce(&mut driver, 1, NEXT);
        let both = "peers peer2, peer3 have to be upgraded first: they do not know this yet";
        assert_eq!(refused(&driver).as_deref(), Some(both));
        announce(&mut driver, 3, NEXT);
        driver.alive.remove(&PeerId(2));
        driver.pass(5_000);
        driver.restart();
        assert!(driver.state.session(PeerId(2)).is_none());
        let one = "peer peer2 has to be upgraded first: it does not know this yet";
        assert_eq!(refused(&driver).as_deref(), Some(one));
        driver.apply(Command::RemovePeer(PeerId(2))).unwrap();
        assert_eq!(refused(&driver), None);
    }

    #[test]
    fn a_counter_is_early_for_good_if_it_was_made_before_the_level_of_services() {
        let mut driver = Driver::at_level(rscaler_model::level::SERVICES - 1, 1);
        driver.put("web", cluster());
        driver.put("old", crate::testing::counter(10));
        driver.pass(5_000);
        driver.use_level();
        driver.put("new", crate::testing::counter(10));
        driver.restart();
        let is_early = |name| driver.state.is_early_counter(&rscaler_model::Name::new(name).unwrap());
        assert_eq!(["old", "new", "none"].map(is_early), [true, false, false]);
    }

    #[test]
    fn a_host_name_with_a_final_dot_is_refused_as_long_as_some_peer_would_refuse_it() {
        let mut driver = Driver::at_level(COMPACT, 2);
        driver.put("web", cluster());
        let Spec::Node(node) = node_with("web", None) else { unreachable!() };
        let absolute = Spec::Node(Node { hostname: "web01.example.org.".to_string(), ..node });
        announce(&mut driver, 2, COMPACT);
        assert_eq!(driver.refused("web01", absolute.clone()).fields[0].detail, Node::HOSTNAME_NEEDED);
        announce(&mut driver, 2, FEATURE_LEVEL);
        driver.put("web01", absolute);
    }

    #[test]
    fn a_trigger_without_steps_and_receivers_fires_once_no_peer_would_refuse_it() {
        let mut driver = Driver::at_level(COMPACT, 2);
        driver.fleet(&["web01"]);
        let bare = trigger(|trigger| (trigger.steps, trigger.hold) = Default::default());
        announce(&mut driver, 2, COMPACT);
        assert_eq!(driver.refused("hot", bare.clone()).fields[0].detail, Trigger::STEPS_NEEDED);
        announce(&mut driver, 2, FEATURE_LEVEL);
        driver.put("hot", bare);
        driver.until(1);
        driver.push(&[("web01", 1, 99.0)]);
        assert_eq!(driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. })).len(), 1);
    }

    #[test]
    fn a_peer_that_can_not_read_the_log_does_not_join() {
        let mut driver = Driver::with_peers(1);
        driver.state.remember_level(NEXT);
        driver.restart();
        driver.apply(join_token([2; 32], 60_000, PeerRole::Voter)).unwrap();
        let admit = |feature_level| Command::AdmitPeer {
            token: Some([2; 32]),
            name: "p2".to_string(),
            peer_addr: "127.0.0.2:7000".to_string(),
            api_url: "http://127.0.0.2:8000".to_string(),
            key: Fingerprint([2; 32]),
            feature_level,
        };
        let refused = driver.apply(admit(FEATURE_LEVEL)).unwrap_err();
        assert_eq!(refused.kind, RejectionKind::Conflict);
        assert!(
            refused.message.starts_with("peer p2 has to be upgraded before it can join"),
            "{}",
            refused.message
        );
        // The token can still be used.
        driver.apply(admit(NEXT)).unwrap();
    }
}
