"""Run with `python3 -m unittest` in this directory."""

import io
import unittest
from collections.abc import Callable, Sequence
from contextlib import redirect_stderr, redirect_stdout

from rscaler_fabric.hosts import ALIVE_FOR, Choice, Host, Reason, Step
from rscaler_fabric.turns import Turn

DATABASE = Host("db01", "db01", {"name": "db01"})
ONCE = Reason("`migrate` runs once for all hosts")


class Refused(Exception):
    pass


class Network:
    def __init__(self) -> None:
        self.dead: set[str] = set()

    def dead_among(self, nodes: Sequence[str]) -> dict[str, str]:
        return {node: "no route" for node in nodes if node in self.dead}


def first_job(**fields: object) -> Step:
    """The job for `web01` in a step on three hosts."""
    flags = ("is_limited", "is_stated", "is_together", "is_canary")
    step = {"nodes": ["web01", "web02", "web03"], "first": "web01", "apart_for": None, "parallelism": 1}
    step |= {"batches": [], "spared": [], "dead": [], "excusable": [], "up_to_date": []}
    return Step({"host": "web01", "step": step | dict.fromkeys(flags, False) | fields}, Refused, Network())


def warnings_of(act: Callable[[Step], object], step: Step) -> str:
    with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()) as warnings:
        act(step)
    return warnings.getvalue()


def first_batch() -> Step:
    """The job for `web01`, which is alone in its batch."""
    return first_job(nodes=["web01"], batches=["web01", "web02", "web03"], spared=["web02", "web03"])


def named(*names: str) -> list[Host]:
    return [Host(name, name, {"name": name}) for name in names]


class Objections(unittest.TestCase):
    def test_a_script_that_may_not_do_what_its_action_means_is_refused(self) -> None:
        for said, fields, act in [
            ("the target is", {}, lambda step: step.select("deploy", [DATABASE], Choice.FILE)),
            ("the target is", {}, lambda step: step.select("deploy", [DATABASE], Choice.TASK)),
            ("runs once", {"apart_for": "max_failures"}, lambda step: step.gather([ONCE])),
            ("runs once", {"apart_for": "batch"}, lambda step: step.gather([ONCE])),
            ("turns to web02", {"apart_for": "batch"}, lambda step: step.visit("web02")),
            ("again for each host", {"apart_for": "health"}, lambda step: step.end_unused("reload", True)),
            ("is a canary", {"apart_for": "canary", "is_canary": True}, lambda step: step.require_work()),
        ]:
            with self.subTest(said), self.assertRaisesRegex(Refused, said):
                act(first_job(**fields))

    def test_a_rollout_never_leaves_its_target_for_the_hosts_of_a_stage(self) -> None:
        with self.assertRaisesRegex(Refused, "the target is"):
            warnings_of(lambda step: step.select("deploy", [DATABASE], Choice.TASK), first_job(apart_for="canary"))

    def test_a_group_is_refused_before_its_first_member_if_it_would_replace_the_turns(self) -> None:
        for step in first_job(apart_for="batch"), first_batch():
            step.turn = Turn()
            step.visit_group("lb01", ["lb01", "lb02"])
            with self.assertRaisesRegex(Refused, "a group of its own, with web01, web02.*batch"):
                step.visit_group("web01", ["web01", "web02"])

    def test_a_pool_size_gathers_the_jobs_or_gives_way_to_a_field(self) -> None:
        self.assertEqual([first_job(parallelism=0).exceeds(size) for size in range(4)], [False, True, True, False])
        self.assertFalse(first_job(parallelism=2).exceeds(2))
        pool = Reason("it has a `pool_size`", advice="set `parallelism`")
        for field, is_together in (None, True), ("fab: each", False):
            step = first_job(apart_for=field)
            warnings = warnings_of(lambda it: it.gather([pool]), step)
            self.assertEqual((step.is_together, "pool_size" in warnings), (is_together, not is_together))


class Batches(unittest.TestCase):
    def test_a_task_leaves_out_the_hosts_of_other_batches_whoever_has_chosen_them(self) -> None:
        for choice in Choice.FILE, Choice.TASK, Choice.DECORATOR, Choice.ARGUMENT:
            with self.subTest(choice), redirect_stdout(io.StringIO()):
                self.assertEqual(first_batch().select("deploy", named("web01", "web02"), choice), named("web01"))

    def test_a_batch_may_be_idle_only_if_another_one_has_work(self) -> None:
        def deploy_elsewhere(step: Step) -> None:
            step.select("deploy", named("web03"), Choice.DECORATOR)
            step.require_work()

        warnings_of(deploy_elsewhere, first_batch())
        with self.assertRaisesRegex(Refused, "no task is for a host"):
            warnings_of(deploy_elsewhere, first_job(nodes=["web01"], spared=["web02", "web03"]))

    def test_a_task_for_a_host_in_no_batch_is_refused(self) -> None:
        with self.assertRaisesRegex(Refused, "a step of its own"):
            first_batch().select("migrate", [DATABASE], Choice.DECORATOR)

    def test_only_a_task_that_works_for_its_host_may_connect_to_another_batch(self) -> None:
        step = first_batch()
        step.turn = Turn()
        step.visit("db01")
        with self.assertRaisesRegex(Refused, "turns to web02"):
            step.visit("web02")
        step.turn.use()
        self.assertIn("connects to web02", warnings_of(lambda it: it.visit("web02"), step))


def release(*dead: str, **fields: object) -> Step:
    step = first_job(excusable=["web01", "web02", "web03"], **fields)
    step.logins.dead.update(dead)
    return step


def turns(step: Step, *names: str) -> list[str]:
    return [host.given for host in step.in_turns("deploy", step.select("deploy", named(*names), Choice.FILE))]


class Releases(unittest.TestCase):
    def setUp(self) -> None:
        silence = redirect_stdout(io.StringIO())
        self.told = silence.__enter__()
        self.addCleanup(silence.__exit__, None, None, None)

    def test_a_task_leaves_out_a_dead_host_but_the_script_may_connect_to_it(self) -> None:
        step = first_job(nodes=["web01", "web03"], dead=["web02"], is_together=True)
        self.assertEqual(turns(step, "web01", "web02", "web03"), ["web01", "web03"])
        self.assertIn("leaves out web02: this release goes on without dead", self.told.getvalue())
        step.visit("web02")

    def test_only_a_job_for_all_hosts_looks_for_dead_ones(self) -> None:
        step = release("web01")
        self.assertEqual(turns(step, "web01", "web02", "web03"), ["web01"])
        step.gather([ONCE])
        self.assertEqual(turns(step, "web01", "web02", "web03"), ["web02", "web03"])

    def test_a_task_keeps_its_hosts_if_all_are_dead(self) -> None:
        self.assertEqual(turns(release("web02", is_together=True), "web02"), ["web02"])
        everyone = ["web01", "web02", "web03"]
        self.assertEqual(turns(release(*everyone, is_together=True, batches=everyone), *everyone), everyone)

    def test_a_host_that_dies_is_left_out_unless_the_script_has_worked_on_it(self) -> None:
        step = release(is_together=True)
        step.find_dead()
        step.visit("web02")
        step.logins.dead = {"web02", "web03"}
        step.tried_at -= 2 * ALIVE_FOR
        self.assertEqual(turns(step, "web01", "web02", "web03"), ["web01", "web02"])

    def test_a_host_catches_up_alone_and_may_have_nothing_to_do(self) -> None:
        for choice in Choice.FILE, Choice.TASK, Choice.DECORATOR:
            for hosts, expected in (named("web01", "web02"), named("web01")), (named("web02"), []):
                step = first_job(nodes=["web01"], up_to_date=["web02", "web03"], is_limited=True)
                self.assertEqual(step.select("deploy", hosts, choice), expected)
                step.require_work()
