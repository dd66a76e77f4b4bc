"""Adds the objects of `level_11.yaml` and the packs to the activity, and the state that comes of using them."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from control_plane import Peer, until

from recording.activity import PHASES
from recording.level_10 import Level10Activity
from recording.packs import Packs
from recording.services import Services


class Level11Activity(Level10Activity):
    FILES = (*Level10Activity.FILES, "level_11.yaml")

    def __init__(self, peer: Peer, binary: Path, work: Path, services: Services, net: str) -> None:
        super().__init__(peer, binary, work, services, net)
        self.packs = Packs(peer, binary)
        self.recovery_key = ""
        self.deleted: list[dict[str, str]] = []
        self.answers_after_undo: dict[str, Any] = {}
        for phase in PHASES:
            self.list_hosts(phase, 5)

    def variables(self, phase: str) -> dict[str, str]:
        return super().variables(phase) | {"first_port": str(first_port(phase))}

    def steps(self) -> list[Callable[[str], None]]:
        return [
            self.create_recovery_key,
            *super().steps(),
            self.edit_backup_plan,
            self.shrink_and_hold,
            self.roll_out,
            self.handle_incidents,
            self.follow_inventories,
            self.delete_and_undo,
            self.use_packs,
        ]

    def create_recovery_key(self, phase: str) -> None:
        flags = ["--replace"] if self.recovery_key else []
        self.recovery_key = self.peer.cli(self.binary, "recovery-key", "create", *flags)
        file = self.work / f"{phase}-recovery-key"
        file.write_text(self.recovery_key)
        self.peer.cli(self.binary, "recovery-key", "confirm", str(file))

    def set_settings(self, phase: str) -> None:
        super().set_settings(phase)
        self.send("PATCH", "settings", {"repeat": "7d", "escalate": {"after": "7d", "to": [f"{phase}-mail"]}})

    def edit_backup_plan(self, phase: str) -> None:
        """Leaves the plan as in its document, with a backup that an earlier plan has made."""
        keep = self.peer.read(f"backup-plans/{phase}")["keep"]
        self.send("PATCH", f"backup-plans/{phase}", {"keep": 1})
        self.send("PATCH", f"backup-plans/{phase}", {"keep": keep})

    def shrink_and_hold(self, phase: str) -> None:
        self.send("POST", f"clusters/{phase}-pool/scale", {"desired": 1, "for": "366d"})
        until("a machine to be removed", lambda: len(self.peer.read(f"clusters/{phase}-pool/scaling")["machines"]) == 1)

    def node_state(self, node: str) -> dict[str, Any]:
        """Without sentences, and without what depends on whether the host answers."""
        (state,) = self.peer.read(f"node-states?node={node}")["items"]
        for absence in state.get("out_of_service", []):
            del absence["detail"]
        for release in state.get("releases", []):
            release.pop("unconfirmed", None)
        return {name: state[name] for name in ("node", "out_of_service", "releases") if name in state}

    def wait_for_absence(self, node: str, reason: str) -> None:
        until(
            f"{node} to be {reason}",
            lambda: any(absence["reason"] == reason for absence in self.node_state(node).get("out_of_service", [])),
        )

    def roll_out(self, phase: str) -> None:
        """Leaves a host that was rolled back, a stranded one, a cordoned one without the release, and a drained one."""
        self.send("POST", f"nodes/{phase}-shop1/cordon", {"for": "1h"})
        self.send("POST", f"nodes/{phase}-shop1/uncordon")
        self.send("POST", f"nodes/{phase}-shop3/cordon", {"reason": "a new disk"})
        self.wait_for_run(self.start_job(f"{phase}-rollout", version="v1"), "succeeded")
        narrowed = {"with": {"version": "v2"}, "nodes": [f"{phase}-shop?", f"!{phase}-shop3"]}
        self.wait_for_run(f"runs/{self.send('POST', f'jobs/{phase}-rollout/run', narrowed)['run']}", "failed")
        self.wait_for_absence(f"{phase}-shop2", "stranded")
        path = self.start_job(f"{phase}-rotate")
        until("the approval", lambda: any(step["state"] == "needs-approval" for step in self.peer.read(path)["steps"]))
        self.wait_for_absence(f"{phase}-vault1", "drained")

    def incidents(self, phase: str, query: str) -> list[Any]:
        incidents: list[Any] = self.peer.read(f"incidents?trigger={phase}-jammed&{query}")["items"]
        return incidents

    def repaired_incident(self, phase: str, mill: int) -> str:
        query = f"node={phase}-mill{mill}"
        until(
            "a repair and a message",
            lambda: any(it.get("repair") == "succeeded" and it.get("told") for it in self.incidents(phase, query)),
        )
        return f"incidents/{self.incidents(phase, query)[0]['id']}"

    def handle_incidents(self, phase: str) -> None:
        """The first host's incident stays open. The second host's is closed, begins again, and recovers."""
        self.send("POST", "samples", {"samples": [jams(phase, 1, 60), jams(phase, 2, 0)]})
        self.send("POST", f"{self.repaired_incident(phase, 1)}/acknowledge", {"note": "on my way"})
        self.wait_for_absence(f"{phase}-mill1", "unhealthy")
        self.send("POST", "samples", {"samples": [jams(phase, 2, 20)]})
        self.send("POST", f"{self.repaired_incident(phase, 2)}/close", {"note": "a false alarm"})
        until("another incident", lambda: self.incidents(phase, f"node={phase}-mill2"))
        self.send("POST", "samples", {"samples": [jams(phase, 2, 0)]})
        until("its end", lambda: not self.incidents(phase, f"node={phase}-mill2"))

    def list_hosts(self, phase: str, count: int) -> None:
        hosts = (
            f"{phase}-listed{number} ansible_host={self.services.ip} ansible_port={first_port(phase) + number} rack=r{number}\n"
            for number in range(1, count + 1)
        )
        self.services.inventories[f"/inventory/{phase}"] = "[web]\n" + "".join(hosts)

    def follow_inventories(self, phase: str) -> None:
        """One host leaves the inventory. Then the answer lacks so many that a person has to accept it."""
        path = f"clusters/{phase}-listed/follow"
        until("the script's host", lambda: self.peer.read(f"clusters/{phase}-scripted/follow").get("listed") == 1)
        until("five hosts", lambda: self.peer.read(path).get("listed") == 5)
        self.list_hosts(phase, 4)
        until("four hosts", lambda: self.peer.read(path)["listed"] == 4)
        self.list_hosts(phase, 2)
        until("a doubt", lambda: self.peer.read(path).get("missing"))
        self.send("POST", f"{path}/accept", {"hosts": self.peer.read(path)["missing"]})

    def delete_and_undo(self, phase: str) -> None:
        """Deletes a host and a job with their belongings, brings them back, and deletes them again for the tests to undo."""
        name = f"{phase}-deleted"
        host = {"kind": "node", "name": name, "cluster": name, "hostname": self.services.ip, "ssh_profile": "ops"}
        job = {"kind": "job", "name": name, "cluster": name, "release": True, "webhook": {"secret": "typed for a deleted job"}}
        steps = [{"script": "echo installed", "target": "cluster"}]
        counter = {"kind": "counter", "name": name, "type": "push", "clusters": [name]}
        self.send("POST", "apply", [{"kind": "cluster", "name": name}, host, {**job, "steps": steps}, counter])
        self.send("POST", "samples", {"samples": [{"counter": name, "node": name, "t": self.began_ms, "v": 7}]})
        self.wait_for_run(self.start_job(name), "succeeded")
        self.send("POST", f"nodes/{name}/cordon", {"reason": "to be sold"})
        samples = f"nodes/{name}/counters/{name}/samples?from={self.began_ms}&to={self.began_ms + 1000}"
        self.answers_after_undo |= self.fields(samples, "series")
        self.answers_after_undo |= self.fields(f"nodes/{name}/host-keys", "keys")
        self.answers_after_undo |= self.fields(f"jobs/{name}", "webhook", "steps")
        self.answers_after_undo[f"node-states?cluster={name}"] = {"items": [self.node_state(name)]}
        for kind in ("node", "job"):
            self.send("DELETE", f"{kind}s/{name}")
            self.send("POST", "undo", {"kind": kind, "name": name})
            self.send("DELETE", f"{kind}s/{name}")
            self.deleted.insert(0, {"kind": kind, "name": name})

    def use_packs(self, phase: str) -> None:
        if phase == "saved":
            self.packs.add(self.services.ip)
        else:
            self.packs.edit()

    def incident_answers(self, phase: str) -> dict[str, Any]:
        answers: dict[str, Any] = {}
        for incident in self.incidents(phase, f"from={self.began_ms}"):
            path = f"incidents/{incident['id']}"
            answers |= self.fields(path, "trigger", "node", "state", "began", "ended", "acknowledged", "repair", "timeline")
            # A later version has its own words.
            for entry in answers[path]["timeline"]:
                del entry["text"]
                if entry["type"] == "message":
                    del entry["output"]
        return answers

    def answers(self) -> dict[str, Any]:
        answers = super().answers()
        hosts = (f"{phase}-{host}" for phase in PHASES for host in ("shop1", "shop2", "shop3", "mill1"))
        answers["node-states"] = {"items": [self.node_state(host) for host in hosts]}
        for phase in PHASES:
            answers |= self.incident_answers(phase)
            answers |= self.fields(f"clusters/{phase}-listed/follow", "listed")
        return answers

    def answers_unless_restored(self) -> dict[str, Any]:
        answers = super().answers_unless_restored()
        answers["backups"]["recovery_key"] = self.peer.read("backups")["recovery_key"]
        answers["node-states"] = {"items": [self.node_state(f"{phase}-vault1") for phase in PHASES]}
        return answers

    def recorded_services(self) -> dict[str, Any]:
        services = super().recorded_services()
        for phase in PHASES:
            pager = f"/hooks/{phase}/pager/v2/enqueue"
            key = json.loads(self.services.called_hooks[pager])["dedup_key"]
            services["recovery"]["samples"].append(jams(phase, 1, 0))
            services["expected_requests"].append([pager, '"resolve"', json.dumps(key)])
        return services

    def manifest(self) -> dict[str, Any]:
        undo = {"deleted": self.deleted, "answers_after_undo": self.answers_after_undo}
        return super().manifest() | undo | {"recovery_key": self.recovery_key}


def first_port(phase: str) -> int:
    """An inventory knows a host by its address, so each gets a port of its own. Nothing listens there."""
    return 7800 + 10 * PHASES.index(phase)


def jams(phase: str, mill: int, value: int) -> dict[str, Any]:
    return {"counter": f"{phase}_jams", "node": f"{phase}-mill{mill}", "v": value}
