"""The nodes that a job may reach, and which of them a host of Ansible stands for."""

from collections import defaultdict
from dataclasses import dataclass

SSH_PORT = 22


@dataclass(frozen=True, eq=False)
class Node:
    name: str
    cluster: str
    labels: dict[str, str]
    hostname: str
    port: int
    user: str | None
    # Whether the step runs on it. The others are only known.
    is_target: bool
    sudo_password: str | None = None

    def groups(self) -> list[str]:
        """Its cluster is a group, and so is each label, as `role_front`."""
        return [self.cluster, *(f"{label}_{value}" for label, value in self.labels.items())]

    def variables(self) -> dict[str, object]:
        variables = {
            "ansible_become_password": self.sudo_password,
            "ansible_host": self.hostname,
            "ansible_port": None if self.port == SSH_PORT else self.port,
            "ansible_user": self.user,
            "cluster": self.cluster,
            "labels": self.labels,
            "rscaler_node": self.name,
        }
        return {name: value for name, value in variables.items() if value is not None}


class Nodes:
    def __init__(self, nodes: list[Node], batches: list[str]) -> None:
        self.by_name = {node.name: node for node in nodes}
        in_batches = set(batches)
        # Those on which the step runs, now or in another batch of its job.
        self.of_step = {node for node in nodes if node.is_target or node.name in in_batches}
        self.by_hostname: dict[str, list[Node]] = defaultdict(list)
        for node in nodes:
            self.by_hostname[plain(node.hostname)].append(node)
        # By the names of the inventory's hosts.
        self.of_host: dict[str, Node] = {}
        # Whether a project lists hosts, so that it takes only some of the nodes.
        self.has_inventory = False
        # The hosts of the inventory that are no nodes.
        self.others: set[str] = set()
        # The addresses and ports that the inventory has for each node.
        self.aliases: set[tuple[Node, str, str]] = set()

    def is_of_other_batch(self, host: str) -> bool:
        return self.of_host.get(host) in self.of_step and not self.of_host[host].is_target

    def find(self, address: str, port: object = None, name: str | None = None) -> Node | None:
        """The node with this name or hostname, by the rule of the gateway. Of several, it is the one with this `name`."""
        if plain(address) in self.by_name:
            return self.by_name[plain(address)]
        found = self.by_hostname.get(plain(address), [])
        wanted = str(port or SSH_PORT)
        at_port = [node for node in found if str(node.port) == wanted]
        # Another port of the same address may be another machine.
        found = at_port if at_port or wanted != str(SSH_PORT) else found
        if len(found) > 1:
            found = [node for node in found if node.name == name]
        return found[0] if found else None

    def assign(self, host: str, node: Node, address: str | None = None, port: object = None) -> None:
        """Notes that a host of the inventory is this node."""
        self.of_host[host] = node
        self.aliases.add((node, address or node.hostname, str(port or node.port)))

    def route(self, node_name: str | None, address: str, port: object) -> Node | None:
        """Where a connection goes. A play may have given its host another address or port than the inventory."""
        node = self.by_name.get(node_name or "")
        if node and (node, address, str(port or node.port)) in self.aliases:
            return node
        return self.find(address, port, node_name)


def plain(address: str) -> str:
    """Without the brackets of an IPv6 address, and without the dot of an absolute name."""
    return address.lower().lstrip("[").rstrip("].")
