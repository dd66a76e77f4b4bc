"""Settings in which rscaler prefers another default than Ansible. They count only if `ansible.cfg` does not have them."""

import configparser
import locale
import os

from rscaler_gateway import Failure

# The environment variable, its value, and the names of the same setting in `ansible.cfg`.
DEFAULTS = [
    ("ANSIBLE_CALLBACK_RESULT_FORMAT", "yaml", ["defaults.callback_result_format"]),
    ("ANSIBLE_DEPRECATION_WARNINGS", "false", ["defaults.deprecation_warnings"]),
    # Each takes a process of about 60 MB.
    ("ANSIBLE_FORKS", "10", ["defaults.forks"]),
    ("ANSIBLE_NOCOWS", "true", ["defaults.nocows"]),
    ("ANSIBLE_PIPELINING", "true", ["defaults.pipelining", "connection.pipelining", "ssh_connection.pipelining"]),
    ("ANSIBLE_PYTHON_INTERPRETER", "auto_silent", ["defaults.interpreter_python"]),
    # In seconds. The peer gives up earlier if it can't reach a node.
    ("ANSIBLE_TIMEOUT", "120", ["defaults.timeout", "ssh_connection.timeout"]),
    # The names of clusters may have hyphens.
    ("ANSIBLE_TRANSFORM_INVALID_GROUP_CHARS", "ignore", ["defaults.force_valid_group_names"]),
]
DEFAULTS_WITHOUT_PROJECT = [
    # An archive may have `ansible_collections` at its top.
    ("ANSIBLE_COLLECTIONS_PATH", "collections:.", ["defaults.collections_path"]),
    # The default is in the home directory, and modules warn whenever they create it.
    ("ANSIBLE_REMOTE_TMP", "/tmp", ["defaults.remote_tmp"]),
]
# These have no meaning here, whatever `ansible.cfg` says.
FIXED = {
    # The peer logs in.
    "ANSIBLE_ASK_PASS": "false",
    "ANSIBLE_SSH_AGENT": "none",
    # It is asked when something is decrypted.
    "ANSIBLE_ASK_VAULT_PASS": "false",
    # The output goes to no terminal.
    "ANSIBLE_FORCE_COLOR": "false",
    "ANSIBLE_NOCOLOR": "true",
}


def set_defaults(is_project: bool) -> None:
    """Prepares the environment for Ansible, which is to start in the working directory."""
    config = read_config()
    for variable, value, names in DEFAULTS + ([] if is_project else DEFAULTS_WITHOUT_PROJECT):
        if not any(config.has_option(*name.split(".")) for name in names):
            os.environ.setdefault(variable, value)
    os.environ.update(FIXED)
    use_utf8()


def read_config() -> configparser.ConfigParser:
    """Reads `ansible.cfg` in the way that Ansible does."""
    config = configparser.ConfigParser(inline_comment_prefixes=(";",), interpolation=None)
    try:
        config.read(os.environ.get("ANSIBLE_CONFIG", "ansible.cfg"), encoding="utf-8")
    except (configparser.Error, UnicodeError) as error:
        raise Failure(f"ansible.cfg can't be read: {error}", 5) from error
    return config


def use_utf8() -> None:
    """Ansible refuses any other locale, and a peer may have been started with any."""
    try:
        locale.setlocale(locale.LC_ALL, "")
        if locale.getencoding() == "UTF-8":
            return
    except locale.Error:
        pass
    os.environ["LC_ALL"] = "C.UTF-8"
