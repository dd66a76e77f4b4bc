"""Compares the hosts that a task names, as in `@hosts("deploy@web01:22")`, with the nodes of the step."""

from rscaler_gateway import Failure


class Step:
    """The nodes that a job knows: see `job`. A host is a dictionary with `host`, `port` and `user`; the last two may be `None`."""

    def __init__(self, job):
        self.nodes = {node["name"]: node for node in job["step_nodes"]}
        self.names = list(self.nodes)
        self.is_first = self.names[:1] == [job["host"]]

    def select(self, task, hosts, names):
        """Those of the nodes `names` on which a task with these hosts runs."""
        if not hosts:
            return names
        pairs = [(self.nodes[name], host) for name in names for host in hosts if matches(host, self.nodes[name])]
        for node, host in pairs:
            if host["user"] not in (None, node["user"]):
                raise Failure(f"{node['name']} is reached as `{node['user']}`, not as `{host['user']}`")
        if names and not pairs:
            print(f"[{names[0]}] {only_for(task, hosts)}")
        return list(dict.fromkeys(node["name"] for node, _ in pairs))

    def require_work(self, tasks):
        """Fails if all nodes would skip all `tasks`: pairs of a name and hosts. Only the first job knows all nodes."""
        if not (self.is_first and tasks and all(hosts for _, hosts in tasks)):
            return
        if not any(matches(host, node) for _, hosts in tasks for host in hosts for node in self.nodes.values()):
            raise Failure(f"no task is for a host of this step: {'; '.join(only_for(*task) for task in tasks)}")


def matches(host, node):
    name = host["host"].lower()
    # Several nodes may have one address, with different ports.
    has_port = not host["port"] or int(host["port"]) == node["port"]
    return name == node["name"] or name == (node["hostname"] or "").lower() and has_port


def only_for(task, hosts):
    shown = (f"{host['host']}:{host['port']}" if host["port"] else host["host"] for host in hosts)
    return f"`{task}` is only for {', '.join(shown)}"
