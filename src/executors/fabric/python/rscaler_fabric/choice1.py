"""Follows how a Fabric 1 script chooses its hosts, and tells `hosts.Step` about it."""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import IO, Any, NamedTuple

from fabric import network, state, tasks  # type: ignore[import-not-found]
from fabric.exceptions import NetworkError  # type: ignore[import-not-found]
from fabric.task_utils import crawl, merge  # type: ignore[import-not-found]
from rscaler_fabric.hosts import LOCAL, Choice, Host, Reason, Step  # type: ignore[import-not-found]
from rscaler_fabric.traits import Traits  # type: ignore[import-not-found]
from rscaler_fabric.turns import Turn  # type: ignore[import-not-found]
from rscaler_fabric.watch1 import Given, InTurn, Watched, install  # type: ignore[import-not-found]

FABRIC_HOSTS = tasks.Task.get_hosts_and_effective_roles
FABRIC_EXECUTE = tasks._execute
FABRIC_POOL_SIZE = tasks.Task.get_pool_size
env = state.env


class OfStep(str):
    """A host in `env.hosts` that the step has put there, and not the script."""


class Share(list[str]):
    """The hosts on which this job runs a task, out of `all` on which the step does."""

    def __init__(self, step: Step, task: str, own: Sequence[Host], whole: Sequence[str], choice: Choice) -> None:
        super().__init__(host.given for host in own)
        self.step, self.task, self.own = step, task, own
        self.all, self.choice = list(whole), choice
        # For the processes of a parallel task.
        self.shared: IO[bytes] | None = None
        # How many hosts have had their turn, and whether the others get none.
        self.turns = 0
        self.is_over = False

    def __iter__(self) -> Iterator[str]:
        """Fabric runs the task in a loop over this."""
        for host in self.step.in_turns(self.task, self.own):
            self.turns += 1
            yield host.given
            if self.is_over:
                return

    def __bool__(self) -> bool:
        """Fabric would run a task locally if all its hosts are left out."""
        return bool(self.all)


class Skippable:
    """Stands for a task on one node. With `skip_bad_hosts`, Fabric goes on after a `NetworkError` in any process."""

    def __init__(self, task: Any, node: str | None, logins: Any) -> None:
        self.wrapped_task, self.node, self.logins = task, node, logins

    def __getattr__(self, name: str) -> Any:
        return getattr(self.wrapped_task, name)

    def run(self, *arguments: Any, **options: Any) -> Any:
        try:
            return self.wrapped_task.run(*arguments, **options)
        except NetworkError:
            self.logins.give_up(self.node)
            raise


class Call(NamedTuple):
    """A task on the command line."""

    name: str
    task: Any
    traits: Any
    hosts: list[str]
    roles: list[str]
    excluded: list[str]
    is_last: bool

    @property
    def own_choice(self) -> tuple[object, ...]:
        decorated = [list(getattr(self.task, name, None) or []) for name in ("hosts", "roles")]
        return *((self.hosts, self.roles) if self.hosts or self.roles else decorated), self.excluded

    @property
    def runs_once_only(self) -> bool:
        """Whether it acts on its first host alone, which leaves no order of hosts to keep."""
        return bool(getattr(self.task, "once_as", None) and not (self.traits.executes or self.traits.connects_elsewhere))

    @property
    def sets_stage(self) -> bool:
        """Whether it only prepares the tasks after it, as `staging` does in `fab staging deploy`."""
        return bool(self.traits.chooses_hosts and not (self.is_last or self.traits.needs_host or self.traits.executes))


class Chooser:
    """Create it before the script is loaded. Then call `begin`, and `execute` for each task."""

    def __init__(self, step: Step, find: Callable[..., Mapping[str, Any]]) -> None:
        self.step, self.find = step, find
        self.calls: list[Call] = []
        # The task that is about to begin. Others are begun by the script.
        self.starting: Call | None = None
        self.choice = Choice.STEP
        self.host_string: str | None = None
        self.names_hosts = False
        # Whether all tasks that do the work name the same hosts.
        self.has_one_choice = False
        # Why it is not known whether the next tasks are for the nodes of the step.
        self.doubt: str | None = None
        env.hosts = [OfStep(name) for name in step.names]
        self.settings = self.of_step = self.read_settings()
        tasks.Task.get_hosts_and_effective_roles = lambda task, *arguments: self.hosts_of(task, *arguments[:3])
        tasks._execute = self.execute_on
        if step.parallelism:
            tasks.Task.get_pool_size = lambda *arguments: min(FABRIC_POOL_SIZE(*arguments), step.parallelism)
        install()

    def begin(self, calls: Sequence[tuple[Any, ...]]) -> None:
        def named(name: str) -> object:
            return crawl(name, state.commands)

        known = [call for call in calls if named(call[0])]
        for at, (name, _, _, hosts, roles, excluded) in enumerate(known, 1):
            self.calls.append(Call(name, named(name), Traits(named(name), named), hosts, roles, excluded, at == len(known)))
        self.host_string = env.host_string
        self.note_changes(Choice.FILE)
        if self.calls and all(call.runs_once_only for call in self.calls):
            self.step.hand_over(f"`{'`, `'.join(call.name for call in self.calls)}` runs once for all hosts")
        working = [call for call in self.calls if not call.sets_stage]
        self.has_one_choice = all(call.own_choice == working[0].own_choice for call in working)
        self.step.gather(why_together(self.calls, self.has_one_choice))
        self.step.gather(self.pools())
        self.step.tell_choice()
        self.drop_dead()
        self.names_hosts = any(call.traits.names_hosts or call.traits.chooses_hosts for call in self.calls)

    def drop_dead(self) -> None:
        """A task may go through `env.hosts` by itself, or do some work only on the first of them."""
        self.step.find_dead()
        if self.step.dead & self.step.nodes:
            is_of_step = self.settings == self.of_step
            env.hosts = [host for host in as_list(env.hosts) if not (isinstance(host, OfStep) and host in self.step.dead)]
            self.settings = self.read_settings()
            if is_of_step:
                self.of_step = self.settings

    def pools(self) -> Iterator[Reason]:
        """Jobs that run side by side know nothing of each other, so only one `fab` can keep to a `pool_size`."""
        for call in self.calls:
            call.traits.limit_pool(getattr(call.task, "pool_size", None) or env.pool_size)
            if self.step.exceeds(call.traits.pool_size):
                why = f"`{call.name}` has a `pool_size`, which limits how many hosts run at once"
                yield Reason(why, advice="give the action `parallelism`")

    def execute(self, execute: Callable[[], object]) -> None:
        call = self.starting = self.calls.pop(0)
        self.step.is_preparing, Watched.assigned = call.sets_stage, None
        self.step.begin_task()
        own_uses, given_uses = Watched.own_uses, Watched.given_uses
        execute()
        # A task that uses a node of the step is meant for `fab --hosts`, with which the assignment ends with the task.
        if Watched.assigned and Watched.given_uses == given_uses:
            if Watched.own_uses == own_uses or self.host_string:
                self.host_string, self.doubt = Watched.assigned, None
            else:
                self.doubt = f"`{call.name}` sets `env.host_string` to {Watched.assigned}, and runs commands there"
        self.note_changes(Choice.TASK)
        if call.is_last:
            self.step.require_work()
            self.step.tell_left_out()

    def read_settings(self) -> tuple[object, ...]:
        hosts = [(host, isinstance(host, OfStep)) for host in as_list(env.hosts)]
        return hosts, as_list(env.roles), self.host_string

    def note_changes(self, choice: Choice) -> None:
        settings = self.read_settings()
        if settings != self.settings:
            self.settings, self.choice = settings, choice

    def hosts_of(self, task: Any, hosts: Any, roles: Any, excluded: Any) -> tuple[list[str], Any]:
        """Replaces Fabric's own method. A task without hosts runs once, on none."""
        call, self.starting = self.starting, None
        is_own = hosts or roles or getattr(task, "hosts", None) or getattr(task, "roles", None)
        if is_own:
            given, roles = FABRIC_HOSTS(task, hosts, roles, excluded, env)
            choice = Choice.ARGUMENT if hosts or call and call.roles else Choice.DECORATOR
        else:
            given, roles, choice = self.from_env(), env.roles, self.choice
        if call is None:
            if is_own or self.read_settings() != self.settings:
                return self.choose_inner(getattr(task, "name", "execute"), given, choice if is_own else Choice.TASK), roles
            if choice is Choice.STEP and is_chosen(env.host_string):
                # As without `--hosts`, it stays on the host that the script has chosen.
                return [], roles
            named = self.resolve(given)
            name = getattr(task, "name", "execute")
            kept = self.step.within_limits(name, named, choice)
            whole = [host.given for host in named if host in kept or host.node in self.step.target]
            if given and not whole:
                raise self.step.failure(f"`execute` is only for {', '.join(given)}, by {choice.value}, and this step is not")
            return Share(self.step, name, [host for host in kept if self.step.is_own(host)], whole, choice), roles
        if call.sets_stage:
            return [], roles
        if not given and choice is Choice.FILE and not (env.roles or env.exclude_hosts or call.traits.executes):
            # `env.hosts = []` leaves the choice to a task or to the person. Here the person has chosen.
            given, choice = self.step.names, Choice.STEP
        if not given:
            if call.traits.needs_host and not call.traits.executes:
                if self.step.names:
                    raise self.step.failure(f"`{call.name}` has no hosts left, by {choice.value}")
                if not call.traits.connects_elsewhere:
                    raise self.step.failure(f"`{call.name}` needs hosts, and the script names none: give the run a target")
            self.step.gather([Reason(f"`{call.name}` has no hosts, so it runs once")])
            self.step.has_work = True
            return [], roles
        needs_nodes = call.traits.needs_host and not env.skip_bad_hosts
        if env.skip_bad_hosts and not self.step.is_limited:
            self.step.require_agreement(call.name, [host for host in self.resolve(given) if host.node], choice, False)
        is_whole_choice = self.has_one_choice and not call.traits.executes
        own = self.step.select(call.name, self.resolve(given), choice, needs_nodes, is_whole_choice)
        if not own:
            raise Skipped
        self.step.begin_task(not hasattr(task, "once_as") and any(host.node in self.step.nodes for host in own))
        return Share(self.step, call.name, own, given, choice), roles

    def choose_inner(self, name: str, given: Sequence[str], choice: Choice) -> Share:
        """A task executes another one on hosts that it has chosen."""
        hosts = self.resolve(given)
        # A task that works for its own node may need a single other one, such as a balancer.
        if not self.step.serves_node or len({host.node for host in hosts} & self.step.target) > 1:
            hosts = self.step.without_spared(name, hosts)
        self.check_inner(name, hosts, choice)
        return Share(self.step, name, hosts, given, choice)

    def check_inner(self, name: str, hosts: Sequence[Host], choice: Choice) -> None:
        self.step.require_agreement(name, hosts, choice, False)
        if not self.step.apart_for or all(host.is_local for host in hosts):
            return
        # A task that takes its node out of a balancer has read the node's name by now. Any other is the same for each node.
        if Watched.turns and not Watched.turns[-1].is_used:
            raise self.step.conflict(f"the script executes `{name}` on hosts that it chooses itself")
        for host in hosts:
            self.step.visit(host.node)

    def execute_on(self, task: Any, host: str, settings: dict[str, Any], *arguments: Any) -> object:
        """Replaces the function with which Fabric runs a task on one host. `env.all_hosts` has those of other jobs, too."""
        share = settings["all_hosts"]
        if not isinstance(share, Share):
            return FABRIC_EXECUTE(task, host, settings, *arguments)
        settings = {**settings, "all_hosts": self.living(share.all)}
        node = self.resolve([host])[0].node if isinstance(host, str) else None
        task = Skippable(task, node, self.step.logins)
        *_, queue, _ = arguments
        if queue is not None:
            # The step does not see the connections of another process.
            self.step.excusable.discard(node)
        if share.choice is not Choice.STEP:
            self.step.reached.add(node)
            return FABRIC_EXECUTE(task, host, settings, *arguments)
        if queue is not None and not share.shared:
            share.shared = tempfile.TemporaryFile()  # noqa: SIM115
        turn, doubt, name = Turn(share.shared), self.doubt, settings["command"]
        if doubt:
            advice = "Use `with settings(host_string=...)` for one command, or `env.hosts` for the next tasks"
            turn.before_use = lambda: self.step.refuse(f"{doubt}, so it is not clear where `{name}` is to run. {advice}")
        self.step.turn = turn
        own_uses = Watched.own_uses
        settings.update(host_string=Given.of(host, turn), host=Given.of(host, turn))
        result = FABRIC_EXECUTE(InTurn(task, turn), host, settings, *arguments)
        names_hosts = self.names_hosts or Watched.own_uses or self.read_settings() != self.of_step
        if names_hosts and queue is None and share.turns == 1 and not turn.is_used and not hasattr(task, "once_as"):
            share.is_over = True
            self.step.end_unused(name, Watched.own_uses > own_uses)
        else:
            self.step.reached.add(host)
        return result

    def living(self, hosts: list[str]) -> list[str]:
        if not self.step.dead:
            return hosts
        return [host.given for host in self.resolve(hosts) if host.node not in self.step.dead] or hosts

    def from_env(self) -> list[str]:
        """The hosts that `env` names. Those of the step count only as long as the script has named none."""
        hosts = as_list(env.hosts)
        if self.read_settings() == self.of_step and not env.exclude_hosts:
            return list(self.step.names)
        named = merge([host for host in hosts if not isinstance(host, OfStep)], as_list(env.roles), [], env.roledefs)
        if not named and not env.roles and self.host_string:
            named = [self.host_string]
        of_step: list[str] = [host for host in hosts if isinstance(host, OfStep)]
        # What a task like `staging` appends to the step's nodes is its choice, as it is without `--hosts`.
        hosts = named if named or env.roles else of_step
        excluded = as_list(env.exclude_hosts)
        nodes = {host.node for host in self.resolve(excluded)}
        return [str(host) for host in hosts if host not in excluded and host not in nodes]

    def resolve(self, hosts: Sequence[str]) -> list[Host]:
        return [Host(host, host, {"name": host} if self.is_name(host) else self.look_up(host)) for host in hosts]

    def is_name(self, host: str) -> bool:
        return host in self.step.nodes and not env.use_ssh_config

    def look_up(self, host_string: str) -> Mapping[str, Any]:
        user, host, port = network.normalize(host_string)
        return self.find(host, port, user)


class Skipped(Exception):
    """The task that was about to begin is for other hosts."""


def why_together(calls: Sequence[Call], has_one_choice: bool) -> Iterator[Reason]:
    for at, call in enumerate(calls):
        traits = call.traits
        if traits.once and not call.sets_stage:
            yield Reason(f"`{traits.once}` runs once for all hosts")
        # `Chooser.check_inner` looks at these when they are known.
        if traits.executes_elsewhere:
            yield Reason(f"`{call.name}` executes tasks on hosts of their own, so it runs once for all", True, True)
        if traits.is_serial and not call.sets_stage:
            yield Reason(f"`{call.name}` has `@serial`, so the hosts take turns", needs_only_turns=True)
        if traits.keeps_state and not call.sets_stage:
            yield Reason(f"`{call.name}` changes global variables, so the hosts take turns", is_guess=True)
        if traits.shares_files:
            yield Reason(f"`{call.name}` has fixed names in /tmp, so the hosts take turns", True, True)
        if traits.connects_elsewhere and not call.sets_stage:
            yield Reason(f"`{call.name}` connects to hosts of its own, so the hosts take turns", True, True)
        follows_work = any(not earlier.sets_stage for earlier in calls[:at])
        if traits.chooses_hosts and not call.is_last and (traits.asks or follows_work or not call.sets_stage):
            yield Reason(f"`{call.name}` chooses the hosts once for all", not traits.asks, not traits.asks)
    if not has_one_choice:
        yield Reason("the tasks are for different hosts, so they run one after the other for all")


def is_chosen(host_string: str | None) -> bool:
    """Whether the current host is one that the script has chosen to run commands on."""
    return bool(host_string) and not isinstance(host_string, Given) and network.normalize(host_string)[1] not in LOCAL


def as_list(hosts: Any) -> list[str]:
    return [hosts] if isinstance(hosts, str) else list(hosts or [])
