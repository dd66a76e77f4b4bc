"""Runs a playbook for a peer: one job, see `job`. With arguments, it installs what a project requires: see `requirements`."""

import os
import sys
from importlib import import_module

# Python put this directory first on the path, where its modules would hide others that have the same names.
sys.path[0] = os.path.dirname(sys.path[0])

import_module("rscaler_ansible.requirements" if sys.argv[1:] else "rscaler_ansible.job").run()
