//! Other autoscalers, by their public documentation. Both get one sample a minute, which is the average since the last one.

use super::{Autoscaler, Seen};

/// Averages samples over a minute.
#[derive(Default)]
struct Minute {
    sum: f64,
    count: u32,
}

impl Minute {
    fn add(&mut self, seen: Seen) -> Option<f64> {
        if let Some(used) = seen.used {
            self.sum += used;
            self.count += 1;
        }
        let is_over = seen.now % 60 == 50;
        let average = (is_over && self.count > 0).then(|| self.sum / f64::from(self.count));
        if is_over {
            *self = Minute::default();
        }
        average
    }
}

/// Target tracking of EC2 Auto Scaling. An alarm for three minutes above the target adds nodes in proportion. One for fifteen
/// minutes below 90 % of it removes some, but not while nodes are being added. New nodes warm up for five minutes: they count as
/// capacity, and their samples do not count.
pub(super) struct Aws {
    bounds: (u32, u32),
    target: f64,
    desired: u32,
    high: u32,
    low: u32,
    minute: Minute,
    warm_until: u32,
}

impl Aws {
    pub(super) fn new(min: u32, max: u32, target: f64) -> Aws {
        Aws {
            bounds: (min, max),
            target,
            desired: min,
            high: 0,
            low: 0,
            minute: Minute::default(),
            warm_until: 0,
        }
    }
}

impl Autoscaler for Aws {
    fn decide(&mut self, seen: Seen) -> u32 {
        let Some(used) = self.minute.add(seen) else { return self.desired };
        self.high = if used > self.target { self.high + 1 } else { 0 };
        self.low = if used < self.target * 0.9 { self.low + 1 } else { 0 };
        let needed = (f64::from(seen.serving) * used / self.target).ceil() as u32;
        let (min, max) = self.bounds;
        if self.high >= 3 && needed > self.desired {
            self.desired = needed.clamp(min, max);
            self.warm_until = seen.now + 300;
        } else if self.low >= 15 && needed < self.desired && seen.now >= self.warm_until {
            self.desired = needed.clamp(min, max);
        }
        self.desired
    }
}

/// The strategy `target-value` of the Nomad Autoscaler, with its default cooldown of five minutes: the present count times the
/// value divided by the target, rounded up, if that differs by more than a hundredth.
pub(super) struct Nomad {
    bounds: (u32, u32),
    target: f64,
    desired: u32,
    minute: Minute,
    next: u32,
}

impl Nomad {
    pub(super) fn new(min: u32, max: u32, target: f64) -> Nomad {
        Nomad { bounds: (min, max), target, desired: min, minute: Minute::default(), next: 0 }
    }
}

impl Autoscaler for Nomad {
    fn decide(&mut self, seen: Seen) -> u32 {
        let Some(used) = self.minute.add(seen) else { return self.desired };
        let factor = used / self.target;
        let wanted = (f64::from(self.desired) * factor).ceil() as u32;
        let wanted = wanted.clamp(self.bounds.0, self.bounds.1);
        if seen.now >= self.next && (factor - 1.0).abs() > 0.01 && wanted != self.desired {
            self.desired = wanted;
            self.next = seen.now + 300;
        }
        self.desired
    }
}
