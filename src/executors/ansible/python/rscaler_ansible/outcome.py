"""Finds out on which nodes a playbook has failed or left out a task, and whether it has run to its end on all others."""

from collections.abc import Callable
from typing import Any

from ansible.plugins.callback import CallbackBase

from .nodes import Nodes

# The gateway says this if it gets no connection. For Ansible, a refused login and a broken connection are "unreachable", too.
NO_CONNECTION = ": unreachable: "
# In characters. The stage of a task has no room for more.
NAMES_MAX = 4096
ERROR_MAX = 500


class Outcome(CallbackBase):  # type: ignore[misc]
    """`manager` is Ansible's `TaskQueueManager`."""

    def __init__(self, manager: Any, nodes: Nodes, send: Callable[[object], None]) -> None:
        super().__init__()
        self.manager, self.nodes, self.send = manager, nodes, send
        self.plays_left: set[str] = set()
        # For each play that has begun, the hosts whose `serial` batch has not.
        self.waiting: dict[str, set[str]] = {}
        # Besides those that have failed, Ansible marks the hosts that it stops because of them.
        self.marked: set[str] = set()
        # The hosts on which a task may have done something.
        self.touched: set[str] = set()

    def v2_playbook_on_start(self, playbook: Any) -> None:
        self.plays_left = {play._uuid for play in playbook.get_plays()}

    def v2_playbook_on_play_start(self, play: Any) -> None:
        """Ansible calls this for each `serial` batch."""
        inventory = self.manager._inventory
        self.plays_left.discard(play._uuid)
        self.marked.update(self.manager._failed_hosts)
        if play._uuid not in self.waiting:
            self.waiting[play._uuid] = {host.name for host in inventory.get_hosts(play.hosts, ignore_restrictions=True)}
        self.waiting[play._uuid] -= {host.name for host in inventory.get_hosts(play.hosts)}

    def v2_runner_on_ok(self, result: Any, **_: object) -> None:
        self.touched.add(result.host.name)

    v2_runner_on_failed = v2_runner_item_on_ok = v2_runner_on_ok

    def v2_runner_on_unreachable(self, result: Any) -> None:
        messages = [it.get("msg") for it in result.result.get("results") or [result.result] if not it.get("skipped")]
        if result.task.delegate_to or not all(NO_CONNECTION in str(message) for message in messages):
            self.touched.add(result.host.name)
        node = self.nodes.of_host.get(result.host.name)
        errors = [line for line in "\n".join(map(str, messages)).splitlines() if NO_CONNECTION in line]
        # The node lacks this task even if it answers again. A broken connection is no such proof: the task may be a reboot.
        if node and errors and not result.task.delegate_to:
            error = errors[0].rpartition("rscaler: ")[2][:ERROR_MAX]
            self.send({"result": {"login": {"node": node.name, "error": error}}})
            self.send({"result": {"given_up": {"node": node.name}}})

    def v2_playbook_on_stats(self, stats: Any) -> None:
        """Ansible does not get here after an error of its own."""
        of_host = self.nodes.of_host
        hosts = {host for counts in (stats.failures, stats.dark) for host, count in counts.items() if count}
        targets = {node for node in of_host.values() if node.is_target}
        failed = {of_host[host] for host in hosts if host in of_host}
        # A failure on `localhost` is one of the whole playbook.
        if not hosts or not hosts <= of_host.keys() or not failed <= targets:
            return
        waiting = {host for play in self.waiting.values() for host in play if not self.nodes.is_of_other_batch(host)}
        stopped = (self.marked | set(self.manager._failed_hosts) | waiting) - hosts
        if failed != targets and (stopped or self.plays_left):
            return
        names = sorted(node.name for node in failed)
        were_unreachable = not any(of_host.get(host) in failed for host in self.touched)
        if sum(map(len, names)) <= NAMES_MAX:
            self.send({"result": {"failed_nodes": names, "were_unreachable": were_unreachable}})
