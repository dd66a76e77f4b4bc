//! Counters of type `peers`.

use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn each_peer_stores_its_own_metrics() {
    let mut plane = Plane::start(3).await;
    plane.apply("{kind: counter, name: own, type: peers, interval: 1s, keep: [rscaler_raft_.*]}");
    let query = "sum by (job) (rscaler_raft_has_leader) == 3 and sum by (job) (rscaler_raft_is_leader) == 1 unless on () rscaler_peers";
    Api::of_peer(&plane, 0).until_found(query).await;

    let leader = plane.leader().await;
    plane.peers[leader].kill();
    Api::of_peer(&plane, (leader + 1) % 3)
        .until_found("count by (job) (up == 0) == 1 and count by (job) (rscaler_raft_is_leader) == 2")
        .await;
}
