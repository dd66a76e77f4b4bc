"""Runs one job: a playbook, once for all its hosts.

The peer sends it as
    {"playbook": "/dir/files/site.yml", "archives": ["/dir/files/roles.tar.gz"], "ssh_config": "/dir/ssh_config",
     "hosts": {"web01": {"cluster": "web", "labels": {"role": "front"}, "hostname": "10.0.0.11", "user": "deploy",
                         "sudo_password": null}},
     "check": false, "diff": true, "tags": ["web"], "skip_tags": [], "variables": {"version": "2.5"},
     "parameters": {"version": "2.6"}, "environment": {"RSCALER_RUN": "7"}, "vault_password": null, "forks": 20}

The playbook runs in the job's working directory, with copies of the files that lie next to it.
"""

import os
import sys
import traceback
import warnings

from rscaler_gateway import Control, Failure

from .project import lay_out

SETTINGS = {
    "ANSIBLE_CALLBACK_RESULT_FORMAT": "yaml",
    "ANSIBLE_COLLECTIONS_PATH": "collections:.",
    "ANSIBLE_DEPRECATION_WARNINGS": "false",
    "ANSIBLE_HOME": ".ansible",
    "ANSIBLE_LOCAL_TEMP": ".ansible/tmp",
    "ANSIBLE_NOCOLOR": "true",
    "ANSIBLE_NOCOWS": "true",
    "ANSIBLE_PIPELINING": "true",
    "ANSIBLE_PYTHON_INTERPRETER": "auto_silent",
    # The default is in the home directory, and modules warn whenever they create it.
    "ANSIBLE_REMOTE_TMP": "/tmp",
    "ANSIBLE_RETRY_FILES_ENABLED": "false",
    "ANSIBLE_STDOUT_CALLBACK": "default",
    # In seconds. The peer gives up earlier if it can't reach a node.
    "ANSIBLE_TIMEOUT": "120",
    # The names of clusters may have hyphens.
    "ANSIBLE_TRANSFORM_INVALID_GROUP_CHARS": "ignore",
}
# All commands on a host use one connection, which ends with the job. Its socket has a relative path, which can't get too long.
SHARED_CONNECTIONS = "-o ControlMaster=auto -o ControlPersist=yes -o ControlPath=.ansible/%C"
# With more hosts, each command has a connection of its own: the gateway accepts 128 at the same time.
SHARED_CONNECTIONS_MAX = 100
# In characters.
REASON_MAX = 2000


def run():
    # The peer keeps the standard input open, and never writes to it.
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    control = Control()
    job = control.receive()
    exit_code, reason = 0, None
    try:
        playbook = lay_out(job["playbook"], job["archives"])
        os.mkdir(".ansible")
        os.environ.update(job["environment"])
        os.environ.update(SETTINGS, HOME=os.getcwd(), TMPDIR=os.path.abspath(".ansible"))
        shares = len(job["hosts"]) <= SHARED_CONNECTIONS_MAX
        os.environ["ANSIBLE_SSH_ARGS"] = f"-F '{job['ssh_config']}' {SHARED_CONNECTIONS if shares else ''}"
        # The dependencies are pinned. Their warnings say nothing about the playbook.
        warnings.simplefilter("ignore")
        # Ansible reads its settings when it is imported.
        from . import playbook as runner

        runner.run(job, playbook, control)
    except Failure as error:
        exit_code, reason = error.code, error.message
    except Exception as error:
        traceback.print_exc()
        exit_code, reason = 1, f"{type(error).__name__}: {error}"
    sys.stdout.flush()
    if reason:
        reason = " ".join(reason.split())[:REASON_MAX]
    control.send({"end": {"succeeded": exit_code == 0, "exit_code": exit_code, "reason": reason}})
    os._exit(exit_code)
