"""Compares the hosts that a playbook chooses with the target of its step."""

from collections.abc import Collection, Iterator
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


def limit_failures(percent: int, total: int) -> None:
    """Begins no further batch or play once more than this share of the `total` hosts has failed.

    `max_fail_percentage` would also stop the other hosts of a batch halfway. A play that has it decides by itself.
    """
    all_batches = PlaybookExecutor._get_serialized_batches

    def batches(executor: Any, play: Any) -> Any:
        class Limited(list[Any]):
            def __iter__(self) -> Iterator[Any]:
                for batch in super().__iter__():
                    failed = len({*executor._tqm._failed_hosts, *executor._tqm._unreachable_hosts})
                    if failed * 100 > percent * total:
                        Display().display(f"rscaler: the play stops, because {failed} of {total} hosts have failed", stderr=True)
                        return
                    yield batch

        found = all_batches(executor, play)
        return Limited(found) if play.max_fail_percentage is None else found

    PlaybookExecutor._get_serialized_batches = batches


def tell_left_out(nodes: Nodes, reached: Collection[str], reason: str) -> None:
    """Warns of the targets on which no play has run."""
    idle = {node for node in nodes.of_host.values() if node.is_target} - {nodes.of_host.get(host) for host in reached}
    if idle:
        names = listing(node.name for node in idle)  # type: ignore[no-untyped-call]
        Display().warning(f"left out, because {reason}: {names}")
