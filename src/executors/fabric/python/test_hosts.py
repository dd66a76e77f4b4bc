"""Run with `python3 -m unittest` in this directory."""

import io
import unittest
from collections.abc import Callable
from contextlib import redirect_stderr, redirect_stdout

from rscaler_fabric.hosts import Choice, Host, Reason, Step
from rscaler_fabric.turns import Turn

DATABASE = Host("db01", "db01", {"name": "db01"})
ONCE = Reason("`migrate` runs once for all hosts")


class Refused(Exception):
    pass


def first_job(**fields: object) -> Step:
    """The job for `web01` in a step on three hosts."""
    flags = ("is_limited", "is_stated", "is_together", "is_canary", "is_project", "is_strict")
    step = {"nodes": ["web01", "web02", "web03"], "first": "web01", "apart_for": None, "parallelism": 1}
    return Step({"host": "web01", "step": step | dict.fromkeys(flags, False) | fields}, Refused)


def warnings_of(act: Callable[[Step], object], step: Step) -> str:
    with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()) as warnings:
        act(step)
    return warnings.getvalue()


class Objections(unittest.TestCase):
    def test_only_a_strict_step_refuses_what_the_first_release_ran(self) -> None:
        for said, fields, act in [
            ("the target is", {}, lambda step: step.select("deploy", [DATABASE], Choice.FILE)),
            ("the target is", {}, lambda step: step.select("deploy", [DATABASE], Choice.TASK)),
            ("not clear", {}, lambda step: step.doubt("it is not clear")),
            ("runs once", {"apart_for": "batch"}, lambda step: step.gather([ONCE])),
            ("turns to web02", {"apart_for": "batch"}, lambda step: step.visit("web02")),
            ("again for each host", {"apart_for": "health"}, lambda step: step.end_unused("reload", True)),
            ("is a canary", {"apart_for": "canary", "is_canary": True}, lambda step: step.require_work()),
        ]:
            with self.subTest(said):
                self.assertRegex(warnings_of(act, first_job(**fields)), f"^warning: .*{said}")
                with self.assertRaisesRegex(Refused, said):
                    act(first_job(is_strict=True, **fields))

    def test_a_project_is_refused_if_it_would_reach_other_hosts_than_in_its_checkout(self) -> None:
        with self.assertRaises(Refused):
            first_job(is_project=True).doubt("it is not clear")

    def test_max_failures_gives_way_to_a_script_that_needs_one_fab(self) -> None:
        step = first_job(apart_for="max_failures")
        self.assertIn("`max_failures` has no effect", warnings_of(lambda it: it.gather([ONCE]), step))
        self.assertTrue(step.is_together and step.stays(DATABASE, Choice.DECORATOR))

    def test_a_rollout_never_leaves_its_target_for_the_hosts_of_a_stage(self) -> None:
        with self.assertRaisesRegex(Refused, "`canary`"):
            warnings_of(lambda step: step.select("deploy", [DATABASE], Choice.TASK), first_job(apart_for="canary"))

    def test_a_script_may_visit_other_hosts_in_a_rollout_but_not_replace_it(self) -> None:
        def visit_others(step: Step) -> None:
            step.visit("web02")
            step.visit("web03")

        step = first_job(apart_for="canary")
        step.turn = Turn()
        with self.assertRaisesRegex(Refused, "turns to web03"):
            warnings_of(visit_others, step)
        step = first_job(apart_for="canary")
        step.turn = Turn()
        step.turn.use()
        self.assertIn("turns to web03", warnings_of(visit_others, step))
