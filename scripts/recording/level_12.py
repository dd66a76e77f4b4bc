"""Adds the objects of `level_12.yaml` to the activity, and the state that comes of using them."""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

from control_plane import Failure, Peer, until

from recording.activity import PHASES, settled_ms
from recording.level_11 import Level11Activity
from recording.services import Services

# It differs from the target group's own port, so only the peers' record of the cordoned host has it.
TARGET_PORT = "8080"
# The answers at these paths have fields that the peer words anew for each request.
WORDED_PATHS = re.compile(r"(events|runs|tasks|alerts|incidents|job-states|schedules/.*/next|clusters/.*/scaling)\b")
WORDED_FIELDS = re.compile(r"readable_.*|text|title|step_titles|warnings|retry_.*refusal")
# Release 0.6.0 has removed these fields.
REMOVED_FIELDS = {"muted_by", "more_details"}


class Level12Activity(Level11Activity):
    FILES = (*Level11Activity.FILES, "level_12.yaml")

    def __init__(self, peer: Peer, binary: Path, work: Path, services: Services, net: str) -> None:
        super().__init__(peer, binary, work, services, net)
        self.hosts_groups: dict[str, str] = {}
        self.instances: dict[str, str] = {}
        for phase in PHASES:
            self.hosts_groups[phase], self.instances[phase] = services.create_target(phase, self.subnets[0], TARGET_PORT)
            services.inventories[changing_path(phase)] = self.inventory(phase, "abcde")
            services.failing_hooks.add(f"/hooks/{phase}/down")

    def variables(self, phase: str) -> dict[str, str]:
        return super().variables(phase) | {"hosts_group": self.hosts_groups[phase], "instance": self.instances[phase]}

    def steps(self) -> list[Callable[[str], None]]:
        return [
            *super().steps(),
            self.promote_and_roll_back,
            self.overlap_releases,
            self.fail_to_connect,
            self.withdraw_target,
            self.rename_and_drop,
            self.suppress_alert,
            self.leave_message_unsent,
            self.pin_pack_object,
        ]

    def shrink_and_hold(self, phase: str) -> None:
        """When the hold ends, the cluster returns to its earlier size. So it shrinks first, or it would grow again in a year."""
        self.send("POST", f"clusters/{phase}-pool/scale", {"desired": 1})
        super().shrink_and_hold(phase)

    def ship(self, phase: str, stage: str, version: str) -> str:
        request = {"cluster": f"{phase}-{stage}", "with": {"version": version, "word": {"secret": phase}}}
        return f"runs/{self.send('POST', f'jobs/{phase}-ship/run', request)['run']}"

    def promote_and_roll_back(self, phase: str) -> None:
        """Only the history keeps the steps of v1, because the job has other steps afterwards."""
        job = f"jobs/{phase}-ship"
        releases = f"clusters/{phase}-live/releases"
        steps = self.peer.read(job)["steps"]
        self.send("PATCH", job, {"steps": [steps[0], {"script": "echo the old way"}]})
        self.wait_for_run(self.ship(phase, "live", "v1"), "succeeded")
        self.send("PATCH", job, {"steps": steps})
        self.wait_for_run(self.ship(phase, "staging", "v2"), "succeeded")
        promotion = self.send("POST", f"{releases}/promote", {"from": f"{phase}-staging"})
        self.wait_for_run(f"runs/{promotion['run']}", "succeeded")
        rollback = self.send("POST", f"{releases}/rollback", {})
        self.wait_for_run(f"runs/{rollback['run']}", "succeeded")
        failed = self.ship(phase, "live", "v3")
        self.wait_for_run(failed, "failed")
        until("the automatic rollback", lambda: self.peer.read(failed).get("rollback_run"))
        self.wait_for_run(f"runs/{self.peer.read(failed)['rollback_run']}", "succeeded")

    def overlap_releases(self, phase: str) -> None:
        self.wait_for_run(self.start_job(f"{phase}-app"), "succeeded")
        gated = self.start_job(f"{phase}-gated")
        until("the approval", lambda: self.peer.read(gated)["steps"][0]["state"] == "needs-approval")
        self.wait_for_run(self.start_job(f"{phase}-base"), "succeeded")
        queued = self.start_job(f"{phase}-app")
        until("the run to wait for the other job", lambda: self.peer.read(queued).get("wait"))
        self.queued_runs.add(queued)
        # The host remembers the keys of the machine that has its releases.
        self.send("DELETE", f"nodes/{phase}-tools2/host-keys")

    def fail_to_connect(self, phase: str) -> None:
        run = self.send("POST", f"nodes/{phase}-closed/run", {"command": "true"})["run"]
        self.wait_for_run(f"runs/{run}", "failed")
        if "failure" not in self.peer.read(f"tasks?run={run}")["items"][0]:
            raise Failure(f"the task of run {run} has no typed failure")

    def withdraw_target(self, phase: str) -> None:
        self.send("POST", f"nodes/{phase}-target/cordon", {"reason": "a new kernel"})
        until("the target to leave its group", lambda: not self.services.targets(self.hosts_groups[phase]))

    def inventory(self, phase: str, letters: str) -> str:
        """Each host has a port of its own, at which nothing listens. The host `z` has the port of `d`."""
        lines = []
        for letter in letters:
            port = 7830 + 10 * PHASES.index(phase) + "abcde".index(letter.replace("z", "d"))
            lines.append(f"{phase}-changing-{letter} ansible_host={self.services.ip} ansible_port={port}\n")
        return "".join(lines)

    def list_changing_hosts(self, phase: str, letters: str) -> None:
        def are_listed() -> bool:
            hosts = self.peer.read(f"nodes?cluster={phase}-changing")["items"]
            return [host["name"][-1] for host in hosts] == sorted(letters)

        self.services.inventories[changing_path(phase)] = self.inventory(phase, letters)
        until(f"the hosts {letters}", are_listed)

    def rename_and_drop(self, phase: str) -> None:
        """The inventory renames `d` to `z`, and drops `e`. Both have a key, a cordon, a mute and an incident."""
        self.list_changing_hosts(phase, "abcde")
        for letter, key_file in (("d", "client.pub"), ("e", "host.pub")):
            host = f"{phase}-changing-{letter}"
            self.send("PUT", f"nodes/{host}/host-keys", {"keys": [(self.work / key_file).read_text().strip()]})
            self.send("POST", f"nodes/{host}/cordon", {"reason": f"the rack of {letter}"})
            mute = {"name": host, "node": host, "from": "2020-01-01T00:00:00Z", "to": "2100-01-01T00:00:00Z"}
            self.send("POST", "maintenance-windows", mute)
            self.report_fault(phase, host, "power", 20)
            self.wait_for_incident(f"trigger={phase}-cause&node={host}")
        self.list_changing_hosts(phase, "abcze")
        self.list_changing_hosts(phase, "abcz")

    def report_fault(self, phase: str, host: str, part: str, value: int) -> None:
        sample = {"counter": f"{phase}_faults", "node": host, "labels": {"part": part}, "v": value}
        self.send("POST", "samples", {"samples": [sample]})

    def wait_for_incident(self, query: str) -> str:
        until(f"an incident with {query}", lambda: self.peer.read(f"incidents?{query}")["items"])
        return f"incidents/{self.peer.read(f'incidents?{query}')['items'][0]['id']}"

    def suppress_alert(self, phase: str) -> None:
        """The cause fires on a host with recent releases, and at a threshold that its trigger no longer has."""
        host = f"{phase}-live1"
        trigger = f"triggers/{phase}-cause"
        expr = self.peer.read(trigger)["expr"]
        self.send("PATCH", trigger, {"expr": expr.replace("> 9", "> 5")})
        self.report_fault(phase, host, "power", 20)
        self.wait_for_incident(f"trigger={phase}-cause&node={host}")
        self.send("PATCH", trigger, {"expr": expr})
        self.report_fault(phase, host, "fan", 20)
        self.wait_for_incident(f"trigger={phase}-effect")
        duplicates = [self.wait_for_incident(f"trigger={phase}-{trigger}") for trigger in ("site", "duplicate")]
        until("one duplicate to explain the other", lambda: any("caused_by" in self.peer.read(path) for path in duplicates))

    def leave_message_unsent(self, phase: str) -> None:
        """An alert fires and resolves while its receiver is down. Its recovery can't be composed again from the alerts."""

        def has_failed(status: str) -> bool:
            messages = self.services.refused_hooks.get(f"/hooks/{phase}/down", [])
            return any(json.loads(message)["status"] == status for message in messages)

        self.report_fault(phase, f"{phase}-tools1", "disk", 20)
        until("the alert's message to fail", lambda: has_failed("firing"))
        self.report_fault(phase, f"{phase}-tools1", "disk", 0)
        until("the recovery's message to fail", lambda: has_failed("recovered"))

    def pin_pack_object(self, phase: str) -> None:
        self.packs.pin({"saved": "trigger/disk-full", "logged": "counter/redis-stock"}[phase])

    def release_answers(self, phase: str, *names: str) -> dict[str, Any]:
        answers = {}
        for stage in ("staging", "live", "tools", "shop"):
            path = f"clusters/{phase}-{stage}/releases"
            answers[path] = {"items": [only(release, "number", *names) for release in self.peer.read(path)["items"]]}
        return answers

    def alert_answers(self, phase: str) -> dict[str, Any]:
        answers = {}
        for trigger in ("cause", "effect", "site", "duplicate", "unsent"):
            for listed in self.peer.read(f"incidents?trigger={phase}-{trigger}&from={self.began_ms}")["items"]:
                path = f"incidents/{listed['id']}"
                incident = self.peer.read(path)
                answers[path] = only(incident, "trigger", "node", "began", "fired", "condition", "selector")
                answers[path]["measures"] = [only(measure, "limits") for measure in incident["measures"]]
                # The incident does not store the edits. The peer finds them among the events.
                stored = [entry for entry in incident["timeline"] if entry["type"] != "edit"]
                answers[path]["timeline"] = [only(entry, "type", "at", "run") for entry in stored]
        return answers

    def answers(self) -> dict[str, Any]:
        answers = super().answers() | self.packs.standings()
        for phase in PHASES:
            answers |= self.release_answers(phase, "job", "state", "at", "by", "run", "source", "with")
            answers |= self.alert_answers(phase)
            answers["node-states"]["items"] += [self.node_state(f"{phase}-{host}") for host in ("target", "changing-z")]
            history = f"nodes/{phase}-live1/history?from={self.began_ms}&to={settled_ms()}"
            changes = [change for change in self.peer.read(history)["items"] if change["type"] == "release"]
            answers[history] = {"items": [only(change, "type", "at", "by", "run", "state") for change in changes]}
        return answers

    def answers_unless_restored(self) -> dict[str, Any]:
        answers = super().answers_unless_restored()
        for phase in PHASES:
            answers |= self.release_answers(phase, "hosts", "unconfirmed", "open_runs")
            answers["node-states"]["items"] += [self.node_state(f"{phase}-{host}") for host in ("live1", "tools1", "tools2")]
        leave_out_wording(answers)
        return answers

    def plans(self) -> list[dict[str, Any]]:
        """No answer shows the steps of a release in the history, but the plan of a rollback or promotion does."""
        plans = []
        for phase in PHASES:
            requests: list[tuple[str, dict[str, Any]]] = [
                ("rollback", {"to": 1}),
                ("rollback", {"to": 2}),
                ("promote", {"from": f"{phase}-staging"}),
            ]
            for verb, request in requests:
                path = f"clusters/{phase}-live/releases/{verb}/plan"
                answer = self.send("POST", path, request)
                steps = [only(step, "summary", "nodes", "target", "with") for step in answer["plan"]["steps"]]
                plans.append({"path": path, "request": request, "answer": {"with": answer["with"], "plan": {"steps": steps}}})
        return plans

    def recorded_services(self) -> dict[str, Any]:
        services = super().recorded_services()
        services |= {"prompts": [], "resent_messages": [], "inventories": {}, "answers_after_listing": {}}
        for phase in PHASES:
            services["prompts"] += [f"nodes/{phase}-target/uncordon", f"actions/{phase}-down/test"]
            services["expected_requests"].append(["Action=RegisterTargets", self.instances[phase], f"Port={TARGET_PORT}"])
            services["resent_messages"].append([f"/hooks/{phase}/down", '"status":"recovered"', '"part":"disk"'])
            services["inventories"][changing_path(phase)] = self.inventory(phase, "abcze")
            host = f"{phase}-changing-e"
            services["answers_after_listing"] |= {
                f"node-states?node={host}": {"items": [{"node": host, "out_of_service": [{"reason": "cordoned"}]}]},
                f"maintenance-windows/{host}": {"node": host},
                f"incidents?trigger={phase}-cause&node={host}": {"items": [{"node": host}]},
            }
        return services

    def manifest(self) -> dict[str, Any]:
        return super().manifest() | {"plans": self.plans()}


def changing_path(phase: str) -> str:
    return f"/inventory/{phase}-changing"


def only(answer: dict[str, Any], *names: str) -> dict[str, Any]:
    return {name: answer[name] for name in names if name in answer}


def leave_out_wording(answers: dict[str, Any]) -> None:
    """Removes the sentences and titles that are not stored, which a later version may reword, and the removed fields."""
    for path, answer in answers.items():
        if WORDED_PATHS.match(path):
            answers[path] = without_wording(answer)


def without_wording(answer: Any) -> Any:
    if isinstance(answer, dict):
        names = (name for name in answer if name not in REMOVED_FIELDS and not WORDED_FIELDS.fullmatch(name))
        return {name: without_wording(answer[name]) for name in names}
    return [without_wording(item) for item in answer] if isinstance(answer, list) else answer
