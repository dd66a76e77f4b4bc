"""Follows how a script of Fabric 2 or 3 chooses its hosts, and tells `hosts.Step` about it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from fabric import Connection  # type: ignore[import-not-found]
from rscaler_fabric.hosts import Choice, Host, Reason, Step  # type: ignore[import-not-found]
from rscaler_fabric.profile import ProfileUser  # type: ignore[import-not-found]
from rscaler_fabric.traits import Traits  # type: ignore[import-not-found]
from rscaler_fabric.watch3 import Given  # type: ignore[import-not-found]

WITHOUT_HOSTS = "If the script is meant to run without `--hosts`, run the action without a target"
OWN_STEP = "run this task in a step of its own"
EACH = "write `fab: each` and `parallelism: 1`"
# A task that has one of these names knows that its `c` is a connection.
OF_CONNECTION = {"host", "original_host", "local", "put"}


class Chooser:
    """Gives each task the hosts that it names, or else those of the step. Leaves out those of other jobs."""

    def __init__(self, executor: Any, step: Step, node_of: Callable[[Any], Mapping[str, Any]]) -> None:
        self.executor, self.step, self.node_of = executor, step, node_of
        # A task's words may have `--hosts`, too.
        self.given: str = executor.core[0].args.hosts.value or ""
        # Whether tasks that name no hosts get none, and so a local context, as they do without `--hosts`.
        self.is_local = not self.given
        self.names_hosts = False
        # Why it is not known whether the next tasks are for the nodes of the step.
        self.doubt: str | None = None

    def expand(self, calls: Sequence[Any]) -> Iterator[Any]:
        """The calls to make. Each is made before the next is asked for. None is made if one of them is refused."""
        traits = [(call, Traits(call.task)) for call in calls]
        self.names_hosts = any(it.connects_elsewhere or getattr(call, "hosts", None) for call, it in traits)
        self.step.gather([Reason("the tasks have no hosts, so they run once")] if self.is_local else why_together(traits))
        if not self.step.apart_for:
            self.step.gather(Reason(f"`{call.name}` has a group of its own") for call, it in traits if it.has_group)
        self.step.find_dead()
        choices = [self.hosts_of(call) for call in calls]
        # Whether the script has chosen for all tasks, and never a node of the step.
        is_whole_choice = not any(host.node in self.step.target for hosts, _ in choices for host in hosts)
        # Hosts that are left out don't show that the script is meant to run without `--hosts`.
        names_kept_hosts = any(
            choice is Choice.DECORATOR and any(self.step.stays(host, choice) for host in hosts) for hosts, choice in choices
        )
        planned = []
        for at, (call, it) in enumerate(traits):
            hosts, choice = choices[at]
            planned.append((call, it, self.step.select(name_of(call), hosts, choice, True, is_whole_choice), choice))
            if choice is Choice.STEP and names_kept_hosts and it.needs_host and self.may_be_local(it):
                self.step.refuse(explain_local(call, "other tasks name theirs", OWN_STEP))
        self.step.has_work |= self.is_local and any(choice is Choice.STEP for _, choice in choices)
        self.step.require_work()
        self.step.tell_choice()
        for call, it, hosts, choice in planned:
            if not hosts and not (choice is Choice.STEP and self.is_local):
                continue
            self.step.begin_task()
            yield from self.executor.expand_calls(call.pre, apply_hosts=False)
            if choice is Choice.STEP:
                yield from self.on_step(call, it)
            else:
                self.step.begin_task(any(host.node in self.step.nodes for host in hosts))
                for host in self.step.in_turns(name_of(call), hosts):
                    self.step.reached.add(host.node)
                    yield self.executor.parameterize(call, dict(host.given))
            yield from self.executor.expand_calls(call.post, apply_hosts=False)
        self.step.tell_left_out()

    def may_be_local(self, traits: Any) -> bool:
        """Without `--hosts`, `c.run` of a task that names no hosts is local. A script with its own hosts may rely on that."""
        return "run" in traits.names and not (self.is_local or self.step.apart_for or traits.names & OF_CONNECTION)

    def hosts_of(self, call: Any) -> tuple[list[Host], Choice]:
        """The hosts of a task, and who has chosen them."""
        if self.given not in ("", ",".join(self.step.names)):
            hosts, choice = self.given.split(","), Choice.ARGUMENT
        elif getattr(call, "hosts", None):
            hosts, choice = call.hosts, Choice.DECORATOR
        else:
            return self.step.hosts(), Choice.STEP
        config, hosts = self.executor.config, self.executor.normalize_hosts(hosts)
        return [Host(host, host["host"], self.node_of(Connection(**{**host, "config": config}))) for host in hosts], choice

    def on_step(self, call: Any, traits: Any) -> Iterator[Any]:
        """The calls of a task that names no hosts."""
        if self.is_local:
            yield call
            return
        if self.doubt:
            self.step.refuse(f"{self.doubt}, so it is not clear where `{name_of(call)}` is to run. {WITHOUT_HOSTS}")
        hosts = [host for host in self.step.hosts() if self.step.is_own(host)]
        for at, host in enumerate(self.step.in_turns(name_of(call), hosts)):
            on_host = self.executor.parameterize(call, {"host": host.given})
            given = Given(on_host, self.check_setting)
            self.step.turn = given.turn
            if traits.connects_elsewhere and self.may_be_local(traits) and not self.step.is_paced:
                given.turn.before_use = partial(self.step.refuse, explain_local(call, "it opens connections of its own", EACH))
            own_uses = Given.own_uses
            yield on_host
            if given.turn.is_used or at > 0:
                self.step.reached.add(host.node)
                continue
            if given.is_redirected:
                self.follow(name_of(call), given)
            if given.is_redirected or self.names_hosts or Given.own_uses:
                self.step.end_unused(name_of(call), Given.own_uses > own_uses)
                return

    def follow(self, task: str, given: Given) -> None:
        """A task has assigned `c.host`. Without `--hosts` that is a setting, which the next tasks read."""
        if given.is_used_elsewhere:
            self.doubt = f"`{task}` sets `c.host`, and runs commands with `c`"
            return
        why = f"`{task}` chooses the host once for all"
        if not self.step.may_gather:
            raise self.step.conflict(why)
        self.step.gather([Reason(why)])
        connection, config = given.connection, self.executor.config
        chosen = Host(connection.host, connection.host, self.node_of(connection))
        self.step.require_agreement(task, [chosen], Choice.ASSIGNMENT, True)
        config.host, self.is_local = connection.host, True
        if not isinstance(connection.user, ProfileUser):
            config.user = connection.user
        if connection.port != given.port:
            config.port = connection.port

    def check_setting(self, connection: Any) -> None:
        """Without `--hosts`, `c.host` is the setting of that name."""
        setting = connection.config.get("host")
        if setting and setting != connection.host:
            conflict = f"`c.host` is a host of this step, but the script's setting `host` is {setting}"
            self.step.refuse(f"{conflict}. {WITHOUT_HOSTS}")


def name_of(call: Any) -> str:
    return str(call.called_as or call.name)


def explain_local(call: Any, why: str, advice: str) -> str:
    text = f"`{name_of(call)}` names no hosts, and {why}: its `c.run` is for the target, but may be meant to be local"
    return f"{text}. {WITHOUT_HOSTS}. Otherwise {advice}"


def why_together(calls: Sequence[tuple[Any, Any]]) -> Iterator[Reason]:
    for call, traits in calls:
        for other in [*call.pre, *call.post]:
            yield Reason(f"`{other.name}` runs once for all hosts")
        if traits.connects_elsewhere:
            yield Reason(f"`{call.name}` connects to hosts of its own, so the hosts take turns", True, True)
        if traits.shares_files:
            yield Reason(f"`{call.name}` has fixed names in /tmp, so the hosts take turns", True, True)
        if traits.keeps_state:
            yield Reason(f"`{call.name}` changes global variables, so the hosts take turns", is_guess=True)
        if getattr(call, "hosts", None) != getattr(calls[0][0], "hosts", None):
            yield Reason("the tasks are for different hosts, so they run one after the other for all")
