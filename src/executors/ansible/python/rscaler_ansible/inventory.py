"""Brings the project's own inventory and the nodes together, whenever Ansible reads or refreshes it.

All nodes that the job may reach are known. Plays run only on those of the step, as with `--limit`. The nodes in other
batches of the job are like those in other batches of `serial`: `ansible_play_hosts_all` has them.
"""

import os
from contextlib import suppress

from ansible import constants
from ansible.errors import AnsibleError
from ansible.inventory.data import InventoryData
from ansible.inventory.helpers import get_group_vars, sort_groups
from ansible.inventory.manager import InventoryManager
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible.utils.display import Display
from ansible.utils.vars import load_extra_vars
from ansible.vars.plugins import get_vars_from_inventory_sources

from . import vault

PARSE_SOURCES = InventoryManager.parse_sources
GET_HOSTS = InventoryManager.get_hosts
GET_GROUPS = InventoryData.get_groups_dict
# Where Ansible looks if nothing names an inventory.
SYSTEM_SOURCE = "/etc/ansible/hosts"
# How many names a warning lists.
LISTED_MAX = 10


def adapt(nodes, job):
    # The hosts on which no play runs, and those of them that are not even in `groups['all']`.
    excluded, foreign = set(), set()

    def parse_sources(manager, cache=False):
        if any(source != SYSTEM_SOURCE for source in manager._sources):
            parse_own_sources(manager, cache, job)
        excluded.clear()
        foreign.clear()
        listed = match_hosts(manager, nodes, os.path.dirname(job["playbook"]), excluded, job)
        added = add_nodes(manager._inventory, nodes, listed, job["is_project"], job["has_target"], job["batches"])
        clusters = {node.cluster for node in nodes.of_step}
        excluded.update(host for host, node in nodes.of_host.items() if node not in nodes.of_step)
        # Templates often ask all hosts for their facts, and nobody gathers those of other clusters.
        foreign.update(node.name for node in added if node.cluster not in clusters)
        manager.reconcile_inventory()

    def get_hosts(manager, pattern="all", ignore_limits=False, ignore_restrictions=False, *arguments, **options):
        hosts = GET_HOSTS(manager, pattern, ignore_limits, ignore_restrictions, *arguments, **options)
        if not (ignore_limits or ignore_restrictions):
            hosts = [host for host in hosts if not nodes.is_of_other_batch(host.name)]
        return hosts if ignore_limits else [host for host in hosts if host.name not in excluded]

    def get_groups(inventory):
        is_cached = bool(inventory._groups_dict_cache)
        groups = GET_GROUPS(inventory)
        if not is_cached:
            groups["all"] = [name for name in groups["all"] if name not in foreign]
        return groups

    InventoryManager.parse_sources = parse_sources
    InventoryManager.get_hosts = get_hosts
    InventoryData.get_groups_dict = get_groups


def parse_own_sources(manager, cache, job):
    """An inventory that can't be read is an error in a project. Else plays would run with other groups than they expect."""
    PARSE_SOURCES(manager, cache)
    for source in manager._sources if job["is_project"] else []:
        # `ansible.cfg` often names a file that everybody has to write for themselves.
        is_expected = source in job["inventory"] and not os.path.isdir(source) or os.path.isfile(source) and os.path.getsize(source)
        if is_expected and source not in manager._inventory.processed_sources:
            raise AnsibleError(f"the inventory {os.path.relpath(source)} can't be read: see the warnings in the output")


def match_hosts(manager, nodes, playbook_directory, excluded, job):
    """Finds the node of each host that the project lists. Returns these nodes."""
    nodes.of_host.clear()
    nodes.others.clear()
    loader = ReadableFiles()
    loader.set_vault_secrets(manager._loader._vault.secrets)
    for host in manager.hosts.values():
        connection, address, port = connection_of(host, loader, [*manager._sources, playbook_directory])
        node = None if connection == "local" else nodes.find(address or host.name, port, host.name)
        if node is None and connection != "local" and host.name in nodes.by_name:
            node = nodes.by_name[host.name]
            Display().warning(
                f"{host.name} is reached at {node.hostname}:{node.port} as configured in rscaler, not at {address}{f':{port}' if port else ''}"
            )
        if node:
            nodes.assign(host.name, node, address, port)
        else:
            nodes.others.add(host.name)
            if connection != "local" and host.name not in constants.LOCALHOST:
                excluded.add(host.name)
    if excluded and not job["is_test"]:
        Display().warning(f"no play runs on these hosts of the inventory, because they were not added to rscaler: {listing(excluded)}")
    return set(nodes.of_host.values())


def connection_of(host, loader, sources):
    """The type, the address and the port of a host's connection, as far as they are known before a play."""
    groups = sort_groups(host.get_groups())
    variables = get_group_vars(groups)
    with vault.without_questions():
        variables |= get_vars_from_inventory_sources(loader, sources, groups, "task")
        variables |= host.get_vars()
        variables |= get_vars_from_inventory_sources(loader, sources, [host], "task")
        variables |= load_extra_vars(loader)
        templar = Templar(loader, variables)

        def value(*names):
            for name in names:
                with suppress(KeyError, AnsibleError):
                    return str(templar.template(variables[name]))

        return value("ansible_connection"), value("ansible_ssh_host", "ansible_host"), value("ansible_ssh_port", "ansible_port")


class ReadableFiles(DataLoader):
    """Passes over files that are encrypted or broken. If a play needs one, Ansible reports it then."""

    def load_from_file(self, *arguments, **options):
        with suppress(AnsibleError):
            return super().load_from_file(*arguments, **options)


def add_nodes(inventory, nodes, listed, is_project, has_target, batches):
    """Adds the nodes that the project does not list, and puts nodes into the groups of their clusters and labels."""
    own_groups = set(inventory.groups)
    # If a project lists hosts, it takes further nodes only into groups that it has left for them.
    has_hosts = any(name not in constants.LOCALHOST for name in inventory.hosts)
    nodes.has_inventory = is_project and has_hosts
    filled = {group.name for host in nodes.of_host for group in inventory.hosts[host].get_groups()}
    vacant = own_groups - filled - {"all", "ungrouped"}
    added, left_out = [], []
    for node in nodes.by_name.values():
        if node in listed:
            continue
        is_welcome = not nodes.has_inventory or vacant.intersection(node.groups())
        if is_welcome and node.name not in inventory.hosts:
            inventory.add_host(node.name, "all")
            nodes.assign(node.name, node)
            added.append(node)
        elif has_target and (node.is_target or node.name in batches):
            left_out.append(node)
    for host, node in nodes.of_host.items():
        if node in listed:
            # The project says in which of its groups the node is.
            groups = [] if is_project else [group for group in node.groups() if group not in own_groups]
        else:
            groups = [group for group in node.groups() if not (is_project and group in filled)]
        for group in groups:
            # A group can't have the name of a host.
            if group not in inventory.hosts:
                inventory.groups[inventory.add_group(group)].add_host(inventory.hosts[host])
    if left_out:
        raise AnsibleError(
            f"the project's inventory does not have {listing(node.name for node in left_out)}: "
            f"list each by its name or hostname, or declare the empty group `{left_out[0].cluster}`"
        )
    return added


def listing(names):
    names = sorted(names)
    more = len(names) - LISTED_MAX
    return ", ".join(names[:LISTED_MAX]) + (f" and {more} more" if more > 0 else "")
