"""Decides on which hosts a job runs a task.

With `fab: one`, a single job runs the tasks for all nodes. Otherwise each node has a job, which runs the tasks for that node.
If a script can't work like that and the action leaves the choice open, the jobs are gathered: the first one goes on for all
hosts, and the others end. All jobs run the same script, so they come to the same decision without talking to each other.

A script that may not do what its action means is refused.

In a job with `batch`, the step has only the nodes of the present batch. The tasks leave out the rest of the target, as they do
if the start has narrowed it. A task that works for a node of the step may still connect to these.

`fab` stops at the first host that does not answer. So in a release, a job for all nodes tries each node before its turn, and
leaves out the dead ones. When such a node catches up, the tasks leave out the others. The script may still connect to any.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from enum import Enum
from typing import Any, NamedTuple, NoReturn

from rscaler_fabric.turns import Turn  # type: ignore[import-not-found]

# Scripts name these for tasks that only run local commands.
LOCAL = {"localhost", "127.0.0.1", "::1"}
# How many hosts a message names.
NAMED_MAX = 10
# For how many seconds a node counts as alive after it has answered.
ALIVE_FOR = 1


class Choice(Enum):
    """Who has chosen the hosts of a task."""

    STEP = "the step"
    DECORATOR = "its decorator"
    FILE = "`env.hosts` or `env.roles` of the script"
    TASK = "`env.hosts` or `env.roles` of an earlier task"
    ARGUMENT = "its arguments"
    ASSIGNMENT = "what it assigns to `c.host`"


class Host(NamedTuple):
    """A host as the script has written it, and what the gateway says about it."""

    given: Any
    shown: str
    found: Mapping[str, Any]

    @property
    def node(self) -> str | None:
        return self.found.get("name")

    @property
    def is_local(self) -> bool:
        return self.node is None and self.shown in LOCAL


class Reason(NamedTuple):
    """Why the hosts can't run the tasks each by itself."""

    text: str
    # Whether it is enough that they take turns.
    needs_only_turns: bool = False
    # Whether the code only hints at it. `fab: each` then knows better.
    is_guess: bool = False
    # If there is one, the reason gives way to a field that needs a job for each node, and a warning has this advice.
    advice: str | None = None


class HandedOver(SystemExit):
    """Ends a job, because the first one does its work. Its task then gets the result of that one."""


class Step:
    """The nodes of a step, as one of its jobs sees them."""

    def __init__(self, job: Mapping[str, Any], failure: Callable[[str], BaseException], logins: Any) -> None:
        step = job["step"]
        self.own: str | None = job["host"]
        # Empty if the step has no target.
        self.names: list[str] = step["nodes"]
        self.nodes = set(self.names)
        # The nodes of all batches. Empty if the job has none.
        self.batches: set[str] = set(step["batches"])
        # The nodes of the target that are in other batches, or that the start has left out.
        self.spared: set[str] = set(step["spared"])
        # The nodes that a release goes on without: dead and cordoned ones. Those that this job has found are also in `nodes`.
        self.dead: set[str] = set(step["dead"])
        # The nodes that it would go on without. One that the script has worked on is none: the release may have killed it.
        self.excusable: set[str] = set(step["excusable"])
        # When all of these were tried, by the monotonic clock.
        self.tried_at: float | None = None
        self.logins = logins
        # If this job's node catches up with a release that it has missed: the other nodes of its cluster.
        self.up_to_date: set[str] = set(step["up_to_date"])
        self.target = self.nodes | self.spared | self.dead | self.up_to_date
        self.first: str | None = step["first"]
        self.is_stated: bool = step["is_stated"]
        self.parallelism: int = step["parallelism"]
        self.is_together: bool = step["is_together"] or len(self.names) == 1
        # The field of the action that forbids to gather the jobs.
        self.apart_for: str | None = None if self.is_together else step["apart_for"]
        # Whether the action or its job goes from host to host, even if only one is left.
        self.is_paced: bool = bool(step["apart_for"] or self.batches)
        self.has_chosen_nodes: bool = step["is_limited"]
        self.is_limited: bool = self.has_chosen_nodes or self.apart_for is not None
        self.failure = failure
        # Whether the script is being loaded, or a task only chooses the hosts. Each job has to do that.
        self.is_preparing = True
        self.has_work = False
        self.is_idle_canary: bool = step["is_canary"]
        self.idle: list[str] = []
        self.told: set[str] = set()
        # The nodes for which this job has run a task, or to which it has connected.
        self.reached: set[str | None] = set()
        # The newest call of a task for a node of the step.
        self.turn: Turn | None = None
        # Whether the script has chosen nodes of the step for the present task. It has no turns then.
        self.is_on_nodes = False

    @property
    def may_gather(self) -> bool:
        """Whether one `fab` may serve all hosts if the script needs that."""
        return self.apart_for is None

    @property
    def serves_node(self) -> bool:
        """Whether the present task works for a node of the step. Otherwise it would do the same in each batch."""
        return self.turn.is_used if self.turn else self.is_on_nodes

    @property
    def narrowing(self) -> str:
        return "this step is only for the hosts of its batch" if self.batches else "the start has narrowed the hosts"

    def begin_task(self, is_on_nodes: bool = False) -> None:
        self.turn, self.is_on_nodes = None, is_on_nodes

    def hosts(self) -> list[Host]:
        return [Host(name, name, {"name": name}) for name in self.names]

    def tell(self, text: str) -> None:
        if text not in self.told:
            self.told.add(text)
            print(f"[{self.own}] {text}" if self.own else text)

    def warn(self, text: str) -> None:
        """Standard output may be the result of the step, so this writes to standard error."""
        if text not in self.told:
            self.told.add(text)
            print(f"warning: {text}", file=sys.stderr)

    def refuse(self, text: str) -> NoReturn:
        raise self.failure(text)

    def end_unused(self, task: str, has_connected: bool) -> None:
        """A task has not used its node, in a script that has hosts of its own. So it is not repeated for the other nodes."""
        if self.apart_for and has_connected:
            self.refuse(self.explain_conflict(f"`{task}` works only on hosts of its own, and does that again for each host"))
        if self.is_together and len(self.names) > 1:
            self.tell(f"`{task}` does not use the hosts of the step, and the script has hosts of its own, so it runs once")

    def tell_choice(self) -> None:
        """Says what was chosen for an action that lacks the field `fab`. If the jobs were gathered, that has been said."""
        if self.is_stated or self.is_together or self.own != self.first:
            return
        if self.parallelism == 1:
            self.tell("each host has a `fab` of its own, and they take turns")
        else:
            self.tell("each host has a `fab` of its own, and they run side by side; with `fab: one` they take turns")

    def explain_conflict(self, why: str) -> str:
        advice = "Remove that field, or move this work into a step of its own"
        return f"{why}. But with `{self.apart_for}`, each host has a `fab` of its own. {advice}"

    def conflict(self, why: str) -> BaseException:
        return self.failure(self.explain_conflict(why))

    def gather(self, reasons: Iterable[Reason]) -> None:
        """Leaves the rest to the first job if there is a reason, or refuses the script if the action does not allow that."""
        for reason in reasons:
            if self.is_together:
                return
            if self.apart_for and (reason.needs_only_turns and self.parallelism == 1 or reason.is_guess and self.is_stated):
                continue
            if self.apart_for and reason.advice:
                self.warn(f"{reason.text}. With `{self.apart_for}`, it has no effect: {reason.advice}")
            elif self.may_gather:
                self.hand_over(reason.text)
            else:
                self.refuse(self.explain_conflict(reason.text))

    def exceeds(self, pool_size: int) -> bool:
        """Whether more jobs than this may run side by side."""
        return 0 < pool_size < min(self.parallelism or len(self.names), len(self.names))

    def hand_over(self, why: str) -> None:
        if self.is_together:
            return
        if self.own != self.first:
            self.tell(f"{why}: see {self.first}")
            raise HandedOver
        self.tell(f"{why}: one `fab` serves all hosts, as with `fab: one`")
        if self.apart_for:
            self.warn(f"`{self.apart_for}` has no effect, because one `fab` serves all hosts")
        if self.may_gather:
            self.is_limited = self.has_chosen_nodes
        self.is_together, self.apart_for = True, None

    def visit(self, node: str | None) -> None:
        """The script is about to work on a node. One that has a job of its own should wait for its turn."""
        if node in self.spared:
            if not self.serves_node:
                advice = "Let the task work on the host that it is given, or at least read that host's name first"
                raise self.failure(f"the script turns to {node} by itself, but {self.narrowing}. {advice}")
            self.warn(f"the script connects to {node}, although {self.narrowing}")
        if self.apart_for and node in self.nodes and node != self.own:
            raise self.conflict(f"the script turns to {node} while it is the turn of {self.own}")
        self.reached.add(node)
        self.excusable.discard(node or "")

    def visit_group(self, node: str | None, members: Collection[str | None]) -> None:
        """The script is about to work on a member of a group. `visit` would refuse it only after the work on the first one."""
        of_target = sorted(self.target.intersection(members))
        if len(of_target) < 2:
            return
        why = f"the script goes through a group of its own, with {listed([Host(it, it, {}) for it in of_target])}"
        if self.spared.intersection(members) and (node in self.spared or not self.serves_node):
            raise self.failure(f"{why}, but {self.narrowing}. Let the task work on its `c` instead")
        if self.apart_for and self.turn and not self.turn.is_used:
            raise self.conflict(why)

    def require_agreement(self, task: str, hosts: Sequence[Host], choice: Choice, is_whole_choice: bool) -> None:
        """Refuses hosts that the script has chosen in place of the target. One task, like a migration, may have others."""
        outside = [host for host in hosts if host.node not in self.target and not host.is_local]
        replaces_target = choice in (Choice.FILE, Choice.TASK) or is_whole_choice and len(outside) == len(hosts)
        if self.nodes and outside and replaces_target:
            self.refuse(
                f"the target is {listed(self.hosts())}, but `{task}` is for {listed(outside)}, by {choice.value}. "
                "Run the action without a target to let the script choose, or give a target that has these hosts"
            )

    def stays(self, host: Host, choice: Choice) -> bool:
        """Whether this step is meant for one of the script's standing hosts."""
        if choice not in (Choice.DECORATOR, Choice.FILE) or host.is_local or host.found.get("is_ambiguous"):
            return True
        if self.is_limited:
            return host.node in self.target
        return choice is Choice.FILE or not host.found.get("is_unknown")

    def within_limits(self, task: str, hosts: Sequence[Host], choice: Choice) -> list[Host]:
        """Leaves out the hosts that don't stay, and says so."""
        kept = [host for host in hosts if self.stays(host, choice)]
        if kept and len(kept) < len(hosts):
            why = "this step is only for the hosts that it names" if self.is_limited else "rscaler has no such host"
            self.tell(f"`{task}` leaves out {listed([host for host in hosts if host not in kept])}: {why}")
        return self.without_spared(task, kept)

    def without(self, nodes: Collection[str], why: str, task: str, hosts: Sequence[Host]) -> list[Host]:
        left_out = [host for host in hosts if host.node in nodes]
        if left_out:
            self.tell(f"`{task}` leaves out {listed(left_out)}: {why}")
        return [host for host in hosts if host.node not in nodes]

    def without_spared(self, task: str, hosts: Sequence[Host]) -> list[Host]:
        hosts = self.without(self.spared, self.narrowing, task, hosts)
        return self.without_dead(task, self.without_up_to_date(task, hosts))

    def without_up_to_date(self, task: str, hosts: Sequence[Host]) -> list[Host]:
        return self.without(self.up_to_date, f"only {self.own} has missed this release", task, hosts)

    def without_dead(self, task: str, hosts: Sequence[Host]) -> list[Host]:
        """Later tasks may need one like a migration. So it keeps its hosts if all are dead, unless other batches may run it."""
        if not self.batches and all(host.node in self.dead for host in hosts):
            return list(hosts)
        return self.without(self.dead, "this release goes on without dead and cordoned hosts", task, hosts)

    def find_dead(self) -> None:
        """Tries all excusable nodes, once this job is for all of them."""
        if not self.is_together or self.tried_at is not None:
            return
        self.try_nodes([name for name in self.names if name in self.excusable])
        self.tried_at = time.monotonic()
        if self.nodes <= self.dead:
            # It is probably the peer that is cut off. The script fails or goes on as it does with plain `fab`.
            self.dead -= self.nodes

    def try_nodes(self, nodes: Sequence[str]) -> None:
        for node, error in self.logins.dead_among(nodes).items():
            self.tell(f"{node} does not answer: {error}")
            self.dead.add(node)
            self.excusable.discard(node)

    def in_turns(self, task: str, hosts: Sequence[Host]) -> Iterator[Host]:
        """The hosts of a task without the dead ones. Ask for each when its turn comes: it may have died meanwhile."""
        self.find_dead()
        for host in self.without_dead(task, hosts):
            is_overdue = self.tried_at is not None and time.monotonic() > self.tried_at + ALIVE_FOR
            if is_overdue and len(hosts) > 1 and host.node and host.node in self.excusable:
                self.try_nodes([host.node])
                if host.node in self.dead:
                    continue
            yield host

    def select(
        self, task: str, hosts: Sequence[Host], choice: Choice, needs_nodes: bool = True, is_whole_choice: bool = False
    ) -> list[Host]:
        """Those of a task's hosts on which this job runs it. If it `needs_nodes`, it begins only if it may reach all of them.

        `is_whole_choice` says that no task of the run has other hosts.
        """
        kept = self.within_limits(task, hosts, choice)
        others = [host for host in kept if host.node not in self.nodes and host.node not in self.dead]
        remote = [host for host in others if not host.is_local]
        if self.batches and any(host.node for host in remote):
            advice = "Give this task a step of its own, with that target"
            raise self.failure(f"`{task}` is for {listed(remote)}, by {choice.value}, but {self.narrowing}. {advice}")
        if needs_nodes:
            for host in others:
                if host.node is None and not host.is_local:
                    raise self.failure(f"`{task}` is for {host.shown}, by {choice.value}, but {host.found['error']}")
            self.require_agreement(task, kept, choice, is_whole_choice)
        if remote and needs_nodes and not self.may_gather:
            raise self.conflict(f"`{task}` is for {listed(remote)}, by {choice.value}")
        if others and not self.apart_for or remote and needs_nodes:
            self.hand_over(f"`{task}` is also for other hosts than those of this step, so it runs once for all")
        own = [host for host in kept if self.is_own(host)]
        self.is_idle_canary &= not own
        only_for = f"`{task}` is only for {listed(hosts)}" + ("" if choice is Choice.DECORATOR else f", by {choice.value}")
        if kept or self.up_to_date or any(host.node in self.batches for host in hosts):
            self.has_work = True
        else:
            self.idle.append(only_for)
        expected = self.nodes - self.dead if self.is_together else {self.own}
        if not expected <= {host.node for host in own} and not (own and choice is Choice.DECORATOR):
            self.tell(only_for)
        return own

    def is_own(self, host: Host) -> bool:
        return self.is_together or self.own == (host.node if host.node in self.nodes else self.first)

    def tell_left_out(self) -> None:
        """Call it after the last task."""
        left_out = [host for host in self.hosts() if host.node not in self.reached and host.node not in self.dead]
        if self.is_together and self.reached and left_out:
            self.tell(f"left out, because the script has no task for them: {listed(left_out)}")

    def require_work(self) -> None:
        """Fails if no job has anything to do. Refuses a canary that would pass without a test."""
        if self.idle and not self.has_work:
            raise self.failure(f"no task is for a host of this step: {'; '.join(self.idle)}")
        if self.is_idle_canary and self.apart_for:
            self.refuse(f"{self.own} is a canary, but no task is for it: leave it out of the target, or set `order`")


def listed(hosts: Sequence[Host]) -> str:
    more = f" and {len(hosts) - NAMED_MAX} more" if len(hosts) > NAMED_MAX else ""
    return ", ".join(host.shown for host in hosts[:NAMED_MAX]) + more
