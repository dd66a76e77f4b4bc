//! Rate limits for the requests of each token and each client address.

use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use governor::clock::{Clock, DefaultClock};
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use rscaler_model::Name;
use rscaler_types::Problem;

use super::Limits;

/// Rate limits per token and per address. Idle entries are removed.
pub(crate) struct Limiter {
    requests: DefaultKeyedRateLimiter<Name>,
    visits: DefaultKeyedRateLimiter<IpAddr>,
    /// Separate from `logins`: a program that keeps using an expired token must not prevent people at the same address
    /// from logging in.
    wrong_tokens: DefaultKeyedRateLimiter<IpAddr>,
    logins: DefaultKeyedRateLimiter<IpAddr>,
    clock: DefaultClock,
    checks: AtomicU64,
}

/// Idle entries are removed once per this many checks.
const CHECKS_BETWEEN_SWEEPS: u64 = 10_000;

fn at_least_one(number: u32) -> NonZeroU32 {
    NonZeroU32::new(number).unwrap_or(NonZeroU32::MIN)
}

impl Limiter {
    pub(crate) fn new(limits: &Limits) -> Limiter {
        let requests = Quota::per_second(at_least_one(limits.requests_per_second))
            .allow_burst(at_least_one(limits.requests_burst));
        let visits = Quota::per_second(at_least_one(limits.visits_per_second))
            .allow_burst(at_least_one(limits.visits_per_second.saturating_mul(2)));
        let attempts = Quota::per_minute(at_least_one(limits.attempts_per_minute));
        Limiter {
            requests: RateLimiter::keyed(requests),
            visits: RateLimiter::keyed(visits),
            wrong_tokens: RateLimiter::keyed(attempts),
            logins: RateLimiter::keyed(attempts),
            clock: DefaultClock::default(),
            checks: AtomicU64::new(0),
        }
    }

    fn sweep(&self) {
        if self.checks.fetch_add(1, Ordering::Relaxed) % CHECKS_BETWEEN_SWEEPS == CHECKS_BETWEEN_SWEEPS - 1 {
            self.requests.retain_recent();
            self.visits.retain_recent();
            self.wrong_tokens.retain_recent();
            self.logins.retain_recent();
        }
    }

    fn check<K: Clone + Eq + std::hash::Hash>(
        &self,
        limiter: &DefaultKeyedRateLimiter<K>,
        key: &K,
    ) -> Result<(), Problem> {
        self.sweep();
        let Err(until) = limiter.check_key(key) else { return Ok(()) };
        let wait = until.wait_time_from(self.clock.now());
        Err(Problem::rate_limited(seconds(wait)))
    }

    pub(crate) fn check_request(&self, token: &Name) -> Result<(), Problem> {
        self.check(&self.requests, token)
    }

    /// Counts a request to a route that needs no token.
    pub(crate) fn check_visit(&self, address: IpAddr) -> Result<(), Problem> {
        self.check(&self.visits, &network(address))
    }

    /// Counts `count` requests, or returns how long to wait for that. `count` must not exceed `requests_burst`.
    pub(crate) fn count_requests(&self, token: &Name, count: u32) -> Result<(), Duration> {
        let Some(count) = NonZeroU32::new(count) else { return Ok(()) };
        match self.requests.check_key_n(token, count) {
            Ok(Ok(())) => Ok(()),
            Ok(Err(until)) => Err(until.wait_time_from(self.clock.now())),
            Err(_) => Err(Duration::from_secs(1)),
        }
    }

    /// Counts a request with an invalid token.
    pub(crate) fn check_wrong_token(&self, address: IpAddr) -> Result<(), Problem> {
        self.check(&self.wrong_tokens, &network(address))
    }

    /// Counts a login attempt.
    pub(crate) fn check_login(&self, address: IpAddr) -> Result<(), Problem> {
        self.check(&self.logins, &network(address))
    }
}

fn seconds(wait: Duration) -> u64 {
    wait.as_secs() + u64::from(wait.subsec_nanos() > 0)
}

/// The key for limits per address. For IPv6 it is the /64 network, because a single client usually has a whole one.
pub(crate) fn network(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V4(_) => address,
        IpAddr::V6(address) => match address.to_ipv4_mapped() {
            Some(address) => IpAddr::V4(address),
            None => IpAddr::V6((address.to_bits() >> 64 << 64).into()),
        },
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn an_ipv6_network_counts_as_one_address() {
        let one = network("2001:db8::1".parse().unwrap());
        assert_eq!(one, network("2001:db8::2".parse().unwrap()));
        assert_ne!(one, network("2001:db8:0:1::1".parse().unwrap()));
        assert_eq!(network("::ffff:10.0.0.1".parse().unwrap()), "10.0.0.1".parse::<IpAddr>().unwrap());
    }

    #[test]
    fn a_bound_is_met_and_says_how_long_to_wait() {
        let limits = Limits { requests_per_second: 1, requests_burst: 2, ..Limits::default() };
        let limiter = Limiter::new(&limits);
        let a = Name::new("a").unwrap();
        let b = Name::new("b").unwrap();
        assert!(limiter.check_request(&a).is_ok() && limiter.check_request(&a).is_ok());
        let problem = limiter.check_request(&a).unwrap_err();
        assert_eq!((problem.status, problem.retry_after), (429, Some(1)));
        assert!(limiter.check_request(&b).is_ok());
    }
}
