"""Runs a playbook with Ansible's own executor."""

import json
import os
import re

from ansible import constants, context
from ansible.errors import AnsibleError
from ansible.executor.playbook_executor import PlaybookExecutor
from ansible.module_utils.common.collections import ImmutableDict
from ansible.parsing.dataloader import DataLoader
from ansible.parsing.vault import VaultSecret
from ansible.plugins.loader import add_all_plugin_dirs, init_plugin_loader
from ansible.utils.collection_loader import AnsibleCollectionConfig
from ansible.utils.display import Display
from ansible.vars.manager import VariableManager
from rscaler_gateway import Failure

from . import confinement, connection, questions
from .inventory import make_inventory
from .report import Report

# In seconds. Ansible looks for results every millisecond, which costs more than a result that is a little late.
POLL_INTERVAL = 0.01
# Larger files are no variables.
VAULT_BYTES_MAX = 1 << 20


def run(job, playbook, control):
    confinement.adapt()
    connection.adapt()
    questions.use(control.ask)
    constants.DEFAULT_INTERNAL_POLL_INTERVAL = POLL_INTERVAL
    context.CLIARGS = ImmutableDict(
        become=constants.DEFAULT_BECOME,
        become_method="sudo",
        check=job["check"],
        connection="ssh",
        diff=job["diff"],
        # People who may only run the playbook give the parameters, so `{{ }}` in them must not be evaluated.
        extra_vars=[json.dumps(job["variables"] | {name: {"__ansible_unsafe": text} for name, text in job["parameters"].items()})],
        forks=job["forks"],
        skip_tags=job["skip_tags"],
        start_at_task=None,
        syntax=False,
        tags=job["tags"] or ["all"],
        verbosity=0,
    )
    directory = os.path.dirname(playbook)
    init_plugin_loader()
    add_all_plugin_dirs(directory)
    AnsibleCollectionConfig.playbook_paths = [directory]

    report = Report(control.send)
    try:
        loader = DataLoader()
        loader.set_basedir(directory)
        password = job["vault_password"]
        if password is None and has_vault(directory):
            password = control.ask("Vault password", secret=True)
        if password is not None:
            loader.set_vault_secrets([("default", VaultSecret(password.encode()))])
        inventory = make_inventory(loader, job["hosts"])
        executor = PlaybookExecutor([playbook], inventory, VariableManager(loader, inventory), loader, passwords={})
        report.join(executor._tqm)
        exit_code = executor.run()
    except AnsibleError as error:
        Display().error(error)
        raise Failure(str(error).partition("\n")[0])
    if exit_code or not report.hosts:
        raise Failure(report.explain(), exit_code or 1)


def has_vault(directory):
    """Whether there are encrypted files or variables."""
    for parent, _, names in os.walk(directory):
        for name in names:
            path = os.path.join(parent, name)
            if os.path.getsize(path) <= VAULT_BYTES_MAX:
                with open(path, "rb") as file:
                    if re.search(rb"^\s*\$ANSIBLE_VAULT;", file.read(), re.M):
                        return True
    return False
