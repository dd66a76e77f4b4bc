//! Which peer collects which node.

use std::collections::BTreeMap;

use rscaler_model::{Name, PeerId};

/// Nodes that the same peers can collect.
#[derive(Clone, Debug, Default)]
pub struct Group {
    /// The nodes, each with the peer that collects it now.
    pub nodes: BTreeMap<Name, Option<PeerId>>,
    /// The peers that can collect them.
    pub peers: Vec<PeerId>,
}

/// Returns the moves that give every node a peer and distribute the nodes of each group evenly: the numbers of nodes of
/// its peers then differ by at most one. As few nodes as possible are moved. Nodes are taken in the order of their
/// names. If several peers have the fewest nodes, the one with the smallest id gets the next. Groups with the fewest
/// peers come first, and the nodes of other groups then balance the load.
pub fn moves(mut groups: Vec<Group>) -> Vec<(Name, Option<PeerId>)> {
    groups.sort_by_key(|group| group.peers.len());
    let mut other_groups_load: BTreeMap<PeerId, usize> = BTreeMap::new();
    let mut all = Vec::new();
    for Group { nodes, peers } in groups {
        let moves = moves_in_group(&other_groups_load, &nodes, &peers);
        let moved: BTreeMap<&Name, Option<PeerId>> = moves.iter().map(|(name, to)| (name, *to)).collect();
        for (name, current_peer) in &nodes {
            if let Some(peer) = moved.get(name).copied().unwrap_or(*current_peer) {
                *other_groups_load.entry(peer).or_default() += 1;
            }
        }
        all.extend(moves);
    }
    all
}

/// The moves within one group. `other_groups_load` is how many nodes of other groups each peer has.
fn moves_in_group(
    other_groups_load: &BTreeMap<PeerId, usize>,
    nodes: &BTreeMap<Name, Option<PeerId>>,
    peers: &[PeerId],
) -> Vec<(Name, Option<PeerId>)> {
    if peers.is_empty() {
        return nodes
            .iter()
            .filter(|(_, current_peer)| current_peer.is_some())
            .map(|(name, _)| (name.clone(), None))
            .collect();
    }
    let mut loads: BTreeMap<PeerId, Vec<&Name>> = peers.iter().map(|peer| (*peer, Vec::new())).collect();
    let mut unassigned = Vec::new();
    for (name, current_peer) in nodes {
        match current_peer.and_then(|peer| loads.get_mut(&peer)) {
            Some(load) => load.push(name),
            None => unassigned.push(name),
        }
    }
    let mut moves = BTreeMap::new();
    for name in unassigned {
        let (peer, _) = lightest(&loads, other_groups_load);
        loads.entry(peer).or_default().push(name);
        moves.insert(name.clone(), Some(peer));
    }
    loop {
        let (light, least) = lightest(&loads, other_groups_load);
        let movable = loads.iter().filter(|(_, load)| !load.is_empty());
        let heavy = movable
            .map(|(peer, load)| (weight(*peer, load, other_groups_load), std::cmp::Reverse(*peer)))
            .max();
        let Some((most, std::cmp::Reverse(heavy))) = heavy else { break };
        if most <= least + 1 {
            break;
        }
        let Some(name) = loads.get_mut(&heavy).and_then(Vec::pop) else { break };
        loads.entry(light).or_default().push(name);
        moves.insert(name.clone(), Some(light));
    }
    moves.into_iter().collect()
}

/// The peer that has the fewest nodes, and how many it has.
fn lightest(
    loads: &BTreeMap<PeerId, Vec<&Name>>,
    other_groups_load: &BTreeMap<PeerId, usize>,
) -> (PeerId, usize) {
    let least = loads.iter().map(|(peer, load)| (weight(*peer, load, other_groups_load), *peer)).min();
    least.map(|(weight, peer)| (peer, weight)).unwrap_or_default()
}

/// How many nodes a peer has, in this group and in the other groups together.
fn weight(peer: PeerId, load: &[&Name], other_groups_load: &BTreeMap<PeerId, usize>) -> usize {
    load.len() + other_groups_load.get(&peer).copied().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn carry_out(nodes: &mut BTreeMap<Name, Option<PeerId>>, peers: &[PeerId]) -> usize {
        let moves = moves(vec![Group { nodes: nodes.clone(), peers: peers.to_vec() }]);
        let count = moves.len();
        nodes.extend(moves);
        count
    }

    fn fleet(count: usize) -> BTreeMap<Name, Option<PeerId>> {
        (0..count).map(|i| (Name::new(&format!("n{i:03}")).unwrap(), None)).collect()
    }

    #[test]
    fn a_lost_peers_nodes_go_to_the_others_and_only_they_move() {
        let mut nodes = fleet(9);
        carry_out(&mut nodes, &[PeerId(1), PeerId(2), PeerId(3)]);
        let before = nodes.clone();
        let moved = carry_out(&mut nodes, &[PeerId(1), PeerId(3)]);
        assert_eq!(moved, 3);
        assert!(nodes.iter().all(|(n, p)| before[n] == Some(PeerId(2)) || before[n] == *p));
    }

    #[test]
    fn without_peers_nobody_collects() {
        let mut nodes = fleet(3);
        carry_out(&mut nodes, &[PeerId(1)]);
        carry_out(&mut nodes, &[]);
        assert!(nodes.values().all(Option::is_none));
    }

    #[test]
    fn nodes_that_need_a_certain_peer_go_there_and_the_others_make_up_for_it() {
        let restricted: BTreeMap<_, _> =
            (0..4).map(|i| (Name::new(&format!("j{i}")).unwrap(), None)).collect();
        let mut groups = vec![
            Group { nodes: fleet(8), peers: vec![PeerId(1), PeerId(2), PeerId(3)] },
            Group { nodes: restricted.clone(), peers: vec![PeerId(2)] },
        ];
        let all = moves(groups.clone());
        let of = |peer| all.iter().filter(|(_, to)| *to == Some(PeerId(peer))).count();
        assert_eq!([of(1), of(2), of(3)], [4, 4, 4]);
        assert!(all.iter().all(|(name, to)| !restricted.contains_key(name) || *to == Some(PeerId(2))));
        for (name, to) in all {
            groups[usize::from(restricted.contains_key(&name))].nodes.insert(name, to);
        }
        assert_eq!(moves(groups), []);
    }

    proptest! {
        #[test]
        fn loads_differ_by_one_at_most_and_a_second_pass_moves_nothing(
            count in 0usize..60, first in 1u64..6, second in 1u64..6,
        ) {
            let mut nodes = fleet(count);
            carry_out(&mut nodes, &(1..=first).map(PeerId).collect::<Vec<_>>());
            let peers: Vec<_> = (2..=second + 1).map(PeerId).collect();
            carry_out(&mut nodes, &peers);
            let loads: Vec<_> = peers.iter().map(|p| nodes.values().filter(|n| **n == Some(*p)).count()).collect();
            prop_assert_eq!(loads.iter().sum::<usize>(), count);
            prop_assert!(loads.iter().max().unwrap() - loads.iter().min().unwrap() <= 1);
            prop_assert_eq!(carry_out(&mut nodes, &peers), 0);
        }
    }
}
