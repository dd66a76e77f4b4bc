"""Runs the program `ansible-playbook` in this process, after adapting it to the peer."""

import json
import os
import sys

# This comes first, because it prepares the process for the rest of Ansible.
from ansible.cli.playbook import main

from ansible import constants
from ansible.cli import CLI
from rscaler_gateway import Failure

from . import confinement, connection, inventory, questions, requirements, results, targets, templates, variables, vault
from .nodes import Node, Nodes
from .report import Report

# In seconds. Ansible looks for results every millisecond, which costs more than a result that is a little late.
POLL_INTERVAL = 0.01


def run(job, control):
    nodes = Nodes([Node(**node) for node in job["nodes"]], job["batches"])
    own = [node for node in nodes.by_name.values() if node.is_target]
    confinement.adapt()
    connection.adapt(nodes, job["ssh_config"], len(own), job["names_login"], job["is_job"])
    inventory.adapt(nodes, job)
    if not job["has_target"]:
        targets.require_choice(nodes)
    if job["batch"]:
        targets.use_batches(job["batch"])
    if job["max_failures"] < 100:
        targets.limit_failures(job["max_failures"], len(own))
    variables.adapt(nodes)
    vault.adapt(job["vault_password"])
    questions.use(control.ask)
    if constants.config.get_config_value_and_origin("DEFAULT_INTERNAL_POLL_INTERVAL")[1] == "default":
        constants.DEFAULT_INTERNAL_POLL_INTERVAL = POLL_INTERVAL
    if all(node.sudo_password for node in own):
        constants.DEFAULT_BECOME_ASK_PASS = False
    if job["installed"]:
        requirements.link(job["installed"], constants.DEFAULT_ROLES_PATH, constants.COLLECTIONS_PATHS)
    if job["bundled"]:
        constants.COLLECTIONS_PATHS.append(job["bundled"])
    if job["is_test"]:
        # A test has no host to run on.
        CLI.get_host_list = staticmethod(lambda *_: [])
        templates.watch()
    report = Report(control.send)
    report.join(nodes)

    sys.argv = [os.path.join(os.path.dirname(sys.executable), "ansible-playbook"), *arguments(job)]
    try:
        main()
    except Failure:
        raise
    except SystemExit as ended:
        exit_code = int(ended.code or 0)
    if exit_code or not (report.plays_with_hosts or job["is_test"]):
        if job["batch"]:
            targets.tell_left_out(nodes, report.hosts, "the playbook has ended before their batch")
        raise Failure(report.explain(), exit_code or 1)
    if job["is_test"]:
        templates.check()
    elif job["has_target"]:
        targets.tell_left_out(nodes, report.hosts, "the playbook has no task for them")


def arguments(job):
    flags = {"--check": job["check"], "--diff": job["diff"], "--syntax-check": job["is_test"]}
    literals = {name: {"__ansible_unsafe": text} for name, text in job["literals"].items()}
    options = {
        "--inventory": job["inventory"],
        "--tags": job["tags"],
        "--skip-tags": job["skip_tags"],
        "--forks": [job["forks"]] if job["forks"] else [],
        "--extra-vars": [json.dumps(results.as_variables(job["results"]) | job["variables"] | literals)],
    }
    return [
        *(flag for flag, is_given in flags.items() if is_given),
        *(f"{option}={value}" for option, values in options.items() for value in values),
        job["playbook"],
    ]
