//! Limits the rate of a peer's calls to AWS.
//!
//! AWS throttles a whole account in each region, so a peer that uses up the allowance also stops the account's other tools.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use rscaler_model::Ec2Profile;
use tokio::time::Instant;

/// The rate limit for other clouds is this many times that for AWS. They don't publish their limits.
const OTHER_CLOUD_FACTOR: u32 = 4;

/// The region, the endpoint if it is not one of AWS, and the account if a role names it. Profiles without a role count as one account.
type Account = (String, Option<String>, Option<String>);

static RATE_LIMITS: parking_lot::Mutex<BTreeMap<Account, Weak<RateLimit>>> =
    parking_lot::Mutex::new(BTreeMap::new());

/// The allowance of this peer in one account and region.
#[derive(Debug)]
pub(super) struct RateLimit {
    /// A quarter of EC2's bucket for reads, which holds 100 calls and refills 20 a second.
    pub(super) ec2: Bucket,
    /// About half of the bucket for `RunInstances`, which holds 5 and refills 2 a second.
    pub(super) launches: Bucket,
    /// A quarter of the bucket of classic load balancers, which holds 40 and refills 10 a second.
    pub(super) classic: Bucket,
    /// Target groups get the same rate as classic load balancers, in a bucket of their own.
    pub(super) groups: Bucket,
    /// Auto Scaling gets the same rate as the load balancers.
    pub(super) auto_scaling: Bucket,
}

impl RateLimit {
    /// The allowance that a profile shares with all others of its account. `other_cloud` is its endpoint, unless that is one of AWS.
    pub(super) fn of(profile: &Ec2Profile, other_cloud: Option<&str>) -> Arc<RateLimit> {
        let account =
            (profile.region.clone(), other_cloud.map(String::from), profile.role_account().map(String::from));
        let mut rate_limits = RATE_LIMITS.lock();
        if let Some(rate_limit) = rate_limits.get(&account).and_then(Weak::upgrade) {
            return rate_limit;
        }
        let times = if other_cloud.is_some() { OTHER_CLOUD_FACTOR } else { 1 };
        let bucket = |size, refill_ms| Bucket::new(size * times, Duration::from_millis(refill_ms) / times);
        let rate_limit = Arc::new(RateLimit {
            ec2: bucket(25, 200),
            launches: bucket(3, 1000),
            classic: bucket(10, 400),
            groups: bucket(10, 400),
            auto_scaling: bucket(10, 400),
        });
        rate_limits.retain(|_, rate_limit| rate_limit.strong_count() > 0);
        rate_limits.insert(account, Arc::downgrade(&rate_limit));
        rate_limit
    }
}

/// A token bucket that serves its callers in the order of their arrival, so that none starves until its timeout.
#[derive(Debug)]
pub(super) struct Bucket {
    size: u32,
    /// The time in which one token comes back.
    refill: Duration,
    /// When the bucket is full again. Callers queue on this lock, which is fair.
    full_at: tokio::sync::Mutex<Instant>,
}

impl Bucket {
    fn new(size: u32, refill: Duration) -> Bucket {
        Bucket { size, refill, full_at: tokio::sync::Mutex::new(Instant::now()) }
    }

    /// Waits for a token. A caller that is cancelled uses none.
    pub(super) async fn take(&self) {
        let mut full_at = self.full_at.lock().await;
        let until_full = full_at.saturating_duration_since(Instant::now());
        let pause = until_full.saturating_sub(self.refill * (self.size - 1));
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        *full_at = Instant::now().max(*full_at) + self.refill;
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;

    use super::*;
    use crate::testing::profile;

    #[tokio::test(start_paused = true)]
    async fn profiles_of_one_account_share_a_quarter_of_its_rate() {
        let web = Ec2Profile { region: "paced-1".to_string(), ..profile("") };
        let mut elsewhere = web.clone();
        elsewhere.options.role_arn = Some("arn:aws:iam::210987654321:role/r".to_string());
        let rate_limits =
            [RateLimit::of(&web, None), RateLimit::of(&web, None), RateLimit::of(&elsewhere, None)];
        let began = Instant::now();
        let call = async |rate_limit: &RateLimit| {
            rate_limit.ec2.take().await;
            began.elapsed().as_millis()
        };
        let times = join_all((0..125).map(|number| call(&rate_limits[number % 2]))).await;
        assert_eq!(times.iter().filter(|time| **time == 0).count(), 25);
        assert_eq!(times.iter().max(), Some(&20_000));
        assert_eq!(call(&rate_limits[2]).await, 20_000, "another account does not wait");
    }
}
