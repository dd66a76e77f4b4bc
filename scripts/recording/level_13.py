"""Adds the objects of `level_13.yaml` to the activity, and the state that comes of using them."""

import json
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from control_plane import Failure, Peer, until

from recording.activity import PHASES, write_request
from recording.level_12 import Level12Activity, leave_out_wording, only
from recording.services import Services, spare_address

# Each is the `cron` of a schedule, and of a mute whose first opening is in the year 2100.
CRON_SPELLINGS = {
    "saved": ["@monthly", "0 3 L * ?", "0 3 15W feb *", "0 3 * dec friL", "58-1 22-4/2 30-2 nov-feb *", "30 2 * mar sunL"],
    "logged": ["0 3 * * tuesday#2", "0 3 10-12 * mon", "0 3 */10 * wed", "*/60 */24 * sept Saturday-Sunday", "5/20 3 * jun 7"],
}


class Level13Activity(Level12Activity):
    FILES = (*Level12Activity.FILES, "level_13.yaml")

    def __init__(self, peer: Peer, binary: Path, work: Path, services: Services, net: str) -> None:
        super().__init__(peer, binary, work, services, net)
        self.scaled_groups: dict[str, str] = {}
        self.members: dict[str, list[str]] = {}
        self.refusals: list[dict[str, Any]] = []
        for phase in PHASES:
            self.scaled_groups[phase], self.members[phase] = services.create_scaling_group(f"{phase}-scaled")
            services.rejecting_hooks.add(f"/hooks/{phase}/picky")
            self.gauge(phase).write_text("20")

    def gauge(self, phase: str) -> Path:
        return self.work / f"{phase}-gauge"

    def variables(self, phase: str) -> dict[str, str]:
        members = {f"member{number}": instance for number, instance in enumerate(self.members[phase], 1)}
        return super().variables(phase) | members | {"scaled_group": self.scaled_groups[phase], "gauge": str(self.gauge(phase))}

    def steps(self) -> list[Callable[[str], None]]:
        return [
            *super().steps(),
            self.restore_inputs,
            self.skip_step,
            self.roll_back_broken_host,
            self.keep_last_host,
            self.deregister_member,
            self.launch_machine,
            self.replace_machines,
            self.send_files,
            self.hold_back_messages,
            self.hold_back_repair,
            self.lose_measurements,
            self.write_into_push_counter,
            self.refuse_requests,
            self.spell_times,
        ]

    def start(self, path: str, request: dict[str, Any]) -> str:
        return f"runs/{self.send('POST', path, request)['run']}"

    def restore_inputs(self, phase: str) -> None:
        """Only the record of v1 keeps its file, because the file has its original content again afterwards."""
        file = f"files/{phase}-recorded.sh"
        job = f"jobs/{phase}-recorded/run"
        cluster = f"{phase}-inputs"
        content = self.peer.read(file)["content"]
        self.send("PATCH", file, {"content": 'echo "the recorded file installs $label at $stamp"'})
        self.wait_for_run(self.start(job, {"cluster": cluster, "with": {"version": "v1", "stage": "live"}}), "succeeded")
        self.send("PATCH", file, {"content": content})
        self.wait_for_run(self.start(job, {"cluster": cluster, "with": {"version": "v2"}}), "succeeded")
        self.wait_for_run(self.start(f"clusters/{cluster}/releases/rollback", {"fast": True}), "succeeded")

    def skip_step(self, phase: str) -> None:
        for version in ("v1", "v2"):
            self.wait_for_run(self.start_job(f"{phase}-guessed", version=version), "succeeded")
        self.wait_for_run(self.start(f"clusters/{phase}-inputs/releases/rollback", {}), "succeeded")
        if not self.peer.read(f"clusters/{phase}-inputs/releases")["items"][0]["unconfirmed"]:
            raise Failure("the rollback has left no host unconfirmed")

    def report_errors(self, phase: str, cluster: str, *values: int) -> None:
        hosts = enumerate(values, 1)
        samples = [{"counter": f"{phase}_errors", "node": f"{phase}-{cluster}{number}", "v": value} for number, value in hosts]
        self.send("POST", "samples", {"samples": samples})

    def report_errors_during(self, phase: str, run: str, *values: int) -> None:
        """A `verify` needs samples from after its start."""

        def has_ended() -> bool:
            self.report_errors(phase, "guarded", *values)
            time.sleep(0.5)
            return bool(self.peer.read(run)["finished"])

        until(f"{run} to end", has_ended)

    def roll_back_broken_host(self, phase: str) -> None:
        """The first host fails its health check and the `verify` before the rollback begins."""
        for version in ("v1", "v2"):
            run = self.start_job(f"{phase}-verified", version=version)
            self.report_errors_during(phase, run, 0, 0)
            self.wait_for_run(run, "succeeded")
        self.report_errors(phase, "guarded", 60, 0)
        scaling = f"clusters/{phase}-guarded/scaling"
        until("a failing host", lambda: any(host["health"] == "failing" for host in self.peer.read(scaling)["hosts"]))
        self.report_errors_during(phase, self.start(f"clusters/{phase}-guarded/releases/rollback", {}), 60, 0)

    def keep_last_host(self, phase: str) -> None:
        """The run is cancelled, because it would fail after five minutes."""
        run = self.start(f"jobs/{phase}-drain/run", {"nodes": [f"{phase}-guarded2"]})
        until("the last host to stay", lambda: "another host serves" in self.peer.read(run).get("wait", {}).get("text", ""))
        self.send("POST", f"{run}/cancel", {})
        self.wait_for_run(run, "cancelled")
        self.report_errors(phase, "guarded", 60, 0)

    def deregister_member(self, phase: str) -> None:
        self.report_errors(phase, "group", 60, 0)
        failing = self.members[phase][0]
        until("the instance to leave its target group", lambda: failing not in self.services.targets(self.scaled_groups[phase]))

    def launch_machine(self, phase: str) -> None:
        """The sshd has an address for only one such machine."""
        if phase == "saved":
            launch = self.start(f"ec2-profiles/{phase}/launch", {"cluster": f"{phase}-launched", "ssh_profile": "ops"})
            self.wait_for_run(launch, "succeeded")

    def succeed_host(self, phase: str, name: str, hostname: str, port: int) -> None:
        """Deletes a cordoned host whose key no sshd has, and adds the host `name` at its address."""
        former = f"{name}-before"
        host = {"cluster": f"{phase}-rebuilt", "hostname": hostname, "port": port, "ssh_profile": "ops"}
        self.send("POST", "nodes", {"name": former, **host})
        self.send("PUT", f"nodes/{former}/host-keys", {"keys": [(self.work / "client.pub").read_text().strip()]})
        self.send("POST", f"nodes/{former}/cordon", {"reason": "to be reinstalled"})
        self.send("DELETE", f"nodes/{former}")
        self.send("POST", "nodes", {"name": name, **host})

    def replace_machines(self, phase: str) -> None:
        """One new host shows another key. The other shows none, so it keeps the cordon, and a person revokes its keys."""
        replaced = f"{phase}-replaced"
        self.succeed_host(phase, replaced, spare_address(self.net), 2222)
        until("the other key", lambda: self.peer.read(f"events?fact=host-replaced&host={replaced}")["items"])
        # The next phase needs the address.
        self.send("DELETE", f"nodes/{replaced}/host-keys")
        self.send("DELETE", f"nodes/{replaced}")
        self.succeed_host(phase, f"{phase}-unproven", self.services.ip, 7850 + PHASES.index(phase))
        self.send("DELETE", f"nodes/{phase}-unproven/host-keys")

    def send_files(self, phase: str) -> None:
        """A run keeps its files only while it is open. No peer has the labels of this host, so the run waits."""
        manifest = self.work / phase / "local" / "site.pp"
        manifest.parent.mkdir()
        manifest.write_text(f"notify {{ '{phase}': }}\n")
        self.peer.cli(self.binary, "run", "--node", f"{phase}-far", "--puppet", str(manifest), "--detach")
        (run,) = self.peer.read(f"runs?node={phase}-far")["items"]
        self.send("POST", f"runs/{run['id']}/pause", {})
        self.queued_runs.add(f"runs/{run['id']}")

    def report_wear(self, phase: str, host: str, part: str) -> None:
        self.send("POST", "samples", {"samples": [wear(phase, host, part, 20)]})

    def hold_back_messages(self, phase: str) -> None:
        """One alert reaches a phone, and one is muted. The receiver of a third refuses it, also after a correction."""
        for host in ("press", "lathe"):
            self.report_wear(phase, host, "belt")
        until("the message to the phone", lambda: any(f"{phase}/phone" in path for path in self.services.called_hooks))
        muted = self.wait_for_incident(f"trigger={phase}-worn&node={phase}-lathe")
        until("the reason for the silence", lambda: self.peer.read(muted).get("why_not_notified"))

        def refusals() -> int:
            return len(self.services.refused_hooks.get(f"/hooks/{phase}/picky", []))

        self.report_wear(phase, "press", "gear")
        until("a refusal", refusals)
        until("the refusal to be stored", lambda: self.fails_to_deliver(f"{phase}-picky"))
        before = refusals()
        self.send("PATCH", f"actions/{phase}-picky", {"headers": {"x-corrected": "yes"}})
        until("another refusal", lambda: refusals() > before)
        self.send("PATCH", f"actions/{phase}-picky", {"headers": None})

    def fails_to_deliver(self, action: str) -> bool:
        return any(trouble["action"] == action for trouble in self.peer.read_all("delivery-troubles"))

    def hold_back_repair(self, phase: str) -> None:
        def waiting_runs() -> list[str]:
            runs = self.peer.read(f"runs?trigger={phase}-held")["items"]
            return [f"runs/{run['id']}" for run in runs if run["current"] == 1 and run.get("wait", {}).get("type") == "held"]

        self.report_wear(phase, "press", "oil")
        until("a step to wait for the muted host", waiting_runs)
        self.queued_runs.update(waiting_runs())

    def lose_measurements(self, phase: str) -> None:
        """Two alerts keep firing without data."""
        self.send("POST", "samples", {"samples": [{"counter": f"{phase}_leaks", "node": f"{phase}-press", "v": 20}]})
        triggers = (f"{phase}-leaking", f"{phase}-pressure")
        for trigger in (*triggers, f"{phase}-wrong"):
            self.wait_for_incident(f"trigger={trigger}")
        self.send("DELETE", f"samples?counter={phase}_leaks")
        self.gauge(phase).unlink()
        until("both alerts to lack data", lambda: all("unmeasured_since" in self.alerts(trigger)[0] for trigger in triggers))

    def write_into_push_counter(self, phase: str) -> None:
        labels = {"__name__": f"agent_{phase}_load", "instance": f"{phase}-host:9100", "job": "node"}
        body = write_request(labels, [(self.began_ms + number * 60_000, number / 4) for number in range(10)])
        headers = {"Content-Type": "application/x-protobuf", "Content-Encoding": "snappy"}
        self.peer.exchange("POST", "/prometheus/api/v1/write", body, headers)

    def refuse_requests(self, phase: str) -> None:
        """Only the stored outcome can refuse the repetition, because the missing cluster exists by then."""
        cluster = f"{phase}-belated"
        key = f"{phase}-refused"
        request = {"name": cluster, "cluster": cluster, "hostname": self.services.ip, "port": 1}

        def expect_refusal() -> None:
            try:
                self.peer.send("POST", "/api/v1/nodes", request, key)
            except Failure:
                return
            raise Failure(f"the request with the key {key} was accepted")

        expect_refusal()
        self.send("POST", "clusters", {"name": cluster})
        expect_refusal()
        self.refusals.append({"path": "nodes", "body": json.dumps(request), "key": key, "missing": cluster})

    def spell_times(self, phase: str) -> None:
        documents: list[dict[str, Any]] = []
        for number, cron in enumerate(CRON_SPELLINGS[phase]):
            times = {"name": f"{phase}-times{number}", "cron": cron, "time_zone": "Europe/Madrid"}
            documents.append({"kind": "schedule", **times, "enabled": False, "steps": [{"action": f"{phase}-pause"}]})
            mute = {"cluster": phase, "for": "1m", "from": "2100-01-02T00:00:00Z"}
            documents.append({"kind": "maintenance-window", **times, **mute})
        self.send("POST", "apply", documents)
        self.objects += [f"{document['kind']}s/{document['name']}" for document in documents]
        self.yaml += "".join(f"- {json.dumps(document)}\n" for document in documents)

    def series_paths(self, phase: str, end_ms: int) -> list[str]:
        counters = (f"{phase}-joined", f"agent_{phase}_load")
        paths = [f"clusters/{phase}/counters/{counter}/samples?from={self.began_ms}&to={end_ms}" for counter in counters]
        return super().series_paths(phase, end_ms) + paths

    def answers(self) -> dict[str, Any]:
        answers = super().answers()
        for phase in PHASES:
            answers["node-states"]["items"].append(self.node_state(f"{phase}-unproven"))
            for cluster in ("inputs", "guarded"):
                path = f"clusters/{phase}-{cluster}/releases"
                releases = [only(item, "number", "job", "state", "run", "with") for item in self.peer.read(path)["items"]]
                # A release without a record would name its file here.
                answers[path] = {"items": [release | {"unrecorded": None} for release in releases]}
            for trigger in ("worn", "refused", "held", "leaking", "pressure"):
                path = f"alerts?trigger={phase}-{trigger}"
                alerts = [only(alert, "node", "state", "since", "incident", "hold") for alert in self.peer.read(path)["items"]]
                answers[path] = {"items": alerts}
        return answers

    def answers_unless_restored(self) -> dict[str, Any]:
        answers = super().answers_unless_restored()
        for phase in PHASES:
            path = f"clusters/{phase}-inputs/releases"
            answers[path] = {"items": [only(item, "number", "hosts", "unconfirmed") for item in self.peer.read(path)["items"]]}
            answers["node-states"]["items"].append(self.node_state(f"{phase}-group1"))
        leave_out_wording(answers)
        return answers

    def plans(self) -> list[dict[str, Any]]:
        plans = super().plans()
        for phase in PHASES:
            path = f"clusters/{phase}-inputs/releases/rollback/plan"
            request = {"to": 2}
            answer = self.send("POST", path, request)
            steps = [only(step, "nodes", "target", "with") for step in answer["plan"]["steps"]]
            plans.append({"path": path, "request": request, "answer": {"with": answer["with"], "plan": {"steps": steps}}})
        return plans

    def recorded_services(self) -> dict[str, Any]:
        services = super().recorded_services()
        for phase in PHASES:
            services["prompts"].append(f"actions/{phase}-picky/test")
            recovery = {"counter": f"{phase}_errors", "node": f"{phase}-group1", "v": 0}
            services["recovery"]["samples"] += [wear(phase, "press", "belt", 0), recovery]
            services["expected_requests"] += [
                [f"/hooks/{phase}/picky", '"status":"firing"', '"part":"gear"'],
                [f"/hooks/{phase}/phone", f"{phase}-press"],
                ["Action=RegisterTargets", self.members[phase][0]],
            ]
        return services

    def manifest(self) -> dict[str, Any]:
        return super().manifest() | {"refusals": self.refusals}


def wear(phase: str, host: str, part: str, value: int) -> dict[str, Any]:
    return {"counter": f"{phase}_wear", "node": f"{phase}-{host}", "labels": {"part": part}, "v": value}
