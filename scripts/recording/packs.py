"""Sets up all packs and offered triggers as users do, edits three of their objects, and pins others.

The counters cover only the cluster `stock`. Nothing listens at its host's port, so no test runs their scripts by accident.
"""

import json
from pathlib import Path
from typing import Any

from control_plane import Failure, Peer

CLUSTER = "stock"
KINDS = ("counters", "triggers", "actions")
# Its value ends with the version that last updated the object.
PACK_LABEL = "rscaler/pack"


class Packs:
    def __init__(self, peer: Peer, binary: Path) -> None:
        self.peer = peer
        self.binary = binary
        # The edited fields of each object that was set up, by its path.
        self.edits: dict[str, set[str]] = {}
        self.pinned: set[str] = set()

    def paths(self) -> set[str]:
        return {f"{kind}/{item['name']}" for kind in KINDS for item in self.peer.read_all(kind)}

    def missing_documents(self) -> list[Any]:
        suggestions = self.peer.read(f"suggestions?cluster={CLUSTER}&packs=true")["items"]
        return [document for suggestion in suggestions for document in suggestion["documents"]]

    def add(self, ip: str) -> None:
        before = self.paths()
        # The triggers for JVMs are offered only to a cluster that has a JVM.
        host = {"name": "stock01", "cluster": CLUSTER, "hostname": ip, "port": 1, "ssh_profile": "ops", "jvms": ["app"]}
        self.peer.send("POST", "/api/v1/apply", [{"kind": "cluster", "name": CLUSTER}, {"kind": "node", **host}])
        names = [pack["name"] for pack in json.loads(self.peer.cli(self.binary, "packs", "list", "-o", "json"))]
        self.peer.cli(self.binary, "packs", "add", *names, "--triggers", "--cluster", CLUSTER)
        # With names, the command of 0.3.0 leaves out the counter for JVMs.
        if missing := self.missing_documents():
            self.peer.send("POST", "/api/v1/apply", missing)
        self.edits = {path: set() for path in self.paths() - before}
        for path in self.edits:
            if path.startswith("counters/") and self.peer.read(path)["clusters"] != [CLUSTER]:
                raise Failure(f"{path} covers other clusters")

    def edit(self) -> None:
        nginx = f"counters/nginx-{CLUSTER}"
        script = self.peer.read(nginx)["script"]
        self.set_field(nginx, "script", script.replace("\n", "\nPATH=$PATH:/opt/nginx/sbin\n", 1))
        expr = self.peer.read("triggers/memory")["expr"]
        self.set_field("triggers/memory", "expr", expr.replace("> 90", "> 97"))
        steps = self.peer.read("triggers/failed-unit")["steps"]
        repair = {"script": 'echo "would restart $RSCALER_LABEL_name"', "target": "firing-node"}
        self.set_field("triggers/failed-unit", "steps", [*steps, repair])

    def set_field(self, path: str, field: str, value: object) -> None:
        if self.peer.read(path)[field] == value:
            raise Failure(f"the edit of {path} changes nothing")
        self.peer.send("PATCH", f"/api/v1/{path}", {field: value})
        self.edits[path].add(field)

    def pin(self, kind_and_name: str) -> None:
        self.peer.cli(self.binary, "packs", "pin", kind_and_name)
        self.pinned.add(kind_and_name.replace("/", "s/"))

    def standings(self) -> dict[str, Any]:
        """What an upgrade may do to each object."""
        names = ("kind", "name", "pack", "standing", "has_own_steps")
        items = [{name: item[name] for name in names} for item in self.peer.read_all("pack-objects")]
        return {"pack-objects?limit=500": {"items": items}}

    def leave_out_shipped_fields(self, answers: dict[str, Any]) -> None:
        """A later version may fix what was shipped. It must keep the objects, their clusters, edits and pinned objects."""
        for kind in KINDS:
            for item in answers[f"{kind}?limit=500"]["items"]:
                path = f"{kind}/{item['name']}"
                if path in self.edits and path not in self.pinned:
                    for field in item.keys() - {"kind", "name", "type", "labels", "clusters", "depends_on", *self.edits[path]}:
                        del item[field]
                    item.get("labels", {}).pop(PACK_LABEL, None)
