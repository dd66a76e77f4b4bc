"""Compares the hosts that a playbook chooses with the target of its step."""

from collections.abc import Collection
from typing import Any

from ansible.errors import AnsibleError
from ansible.executor.playbook_executor import PlaybookExecutor
from ansible.inventory.manager import split_host_pattern
from ansible.utils.display import Display

from .inventory import listing
from .nodes import Nodes

BATCHES = PlaybookExecutor._get_serialized_batches


def require_choice(nodes: Nodes) -> None:
    """Without a target and without an inventory of its own, `hosts: all` would be the whole fleet."""

    def batches(executor: Any, play: Any) -> Any:
        patterns = [it for it in split_host_pattern(play.hosts) if not it.startswith(("!", "&"))]
        if not nodes.has_inventory and (not patterns or {"all", "*"} & set(patterns)):
            advice = "give the run a target, or the project an inventory"
            raise AnsibleError(f"`hosts: all` would be every host of the fleet: {advice}")
        return BATCHES(executor, play)

    PlaybookExecutor._get_serialized_batches = batches


def use_batches(size: int) -> None:
    """The action's `batch` is the `serial` of each play that has none. Such an action always has a target."""

    def batches(executor: Any, play: Any) -> Any:
        if not play.serial:
            play.serial = [size]
        return BATCHES(executor, play)

    PlaybookExecutor._get_serialized_batches = batches


def tell_left_out(nodes: Nodes, reached: Collection[str], reason: str) -> None:
    """The inventory has warned of those that it lacks."""
    idle = {node for node in nodes.of_host.values() if node.is_target} - {nodes.of_host.get(host) for host in reached}
    if idle:
        names = listing(node.name for node in idle)  # type: ignore[no-untyped-call]
        Display().warning(f"left out, because {reason}: {names}")
