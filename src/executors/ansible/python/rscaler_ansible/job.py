"""Runs one job: a playbook, once for all its hosts.

The peer sends it as
    {"directory": "/dir/work/tree", "playbook": "/dir/work/tree/site.yml", "is_inline": false, "is_project": true,
     "inventory": ["/dir/work/tree/hosts"], "archives": ["roles.tar.gz"], "ssh_config": "/dir/ssh_config",
     "installed": "/cache/1f0e", "bundled": "/cache/77ab",
     "nodes": [{"name": "web01", "cluster": "web", "labels": {"role": "front"}, "hostname": "10.0.0.11", "port": 22,
                "user": "deploy", "is_target": true, "sudo_password": null}],
     "is_test": false, "check": false, "diff": true, "tags": ["web"], "skip_tags": [], "variables": {"version": "2.5"},
     "literals": {"version": "2.6"}, "environment": {"RSCALER_RUN": "7"}, "vault_password": null, "forks": 20,
     "batch": 0, "max_failures": 100, "batches": ["web01", "web02"], "has_target": true, "names_login": false, "is_job": false,
     "results": {"values": {"release": "r42"}, "missing": {"port": "why"}, "by_node": {"port": {"web01": "81"}}}}

Ansible starts in `directory`, which is a copy for this job. `literals` are variables in which `{{ }}` is not evaluated.
Without a target, all nodes are targets. `names_login` says that the action has chosen the user. `is_job` says that the
run is of an object of kind `job`. If that goes batch by batch, `batches` has the nodes of all, and the targets are the present one.
"""

import os
import sys
import traceback
import warnings

from rscaler_gateway import Control, Failure

from . import programs, settings
from .project import lay_out

# In characters.
REASON_MAX = 2000


def run():
    # The peer keeps the standard input open, and never writes to it.
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    control = Control()
    job = control.receive()
    exit_code, reason = 0, None
    try:
        os.chdir(job["directory"])
        job["playbook"] = lay_out(job["playbook"], job["archives"], job["is_inline"])
        os.environ.update(job["environment"])
        programs.install()
        settings.set_defaults(job["is_project"])
        # The dependencies are pinned. Their warnings say nothing about the playbook.
        warnings.simplefilter("ignore")
        # Ansible reads its settings when it is imported.
        from . import playbook

        playbook.run(job, control)
    except Failure as error:
        exit_code, reason = error.code, error.message
    except SystemExit as error:
        # Ansible has refused to start. It prints the reason itself, unless that is the code.
        exit_code, reason = (error.code, "Ansible can't start: see the output") if isinstance(error.code, int) else (1, error.code)
    except Exception as error:
        traceback.print_exc()
        exit_code, reason = 1, f"{type(error).__name__}: {error}"
    sys.stdout.flush()
    if reason:
        reason = " ".join(reason.split())[:REASON_MAX]
    control.send({"end": {"succeeded": exit_code == 0, "exit_code": exit_code, "reason": reason}})
    os._exit(exit_code)
