"""Gives Ansible the passwords of vaults. A person is asked only when something is decrypted for which there is none."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from ansible import constants
from ansible.cli import CLI
from ansible.errors import AnsibleError
from ansible.parsing.vault import VaultSecret
from ansible.utils.display import Display
from ansible.utils.path import unfrackpath

SET_UP = CLI.setup_vault_secrets
# Begins the text of a question that a worker sends to the main process, which remembers the answer for all workers.
QUESTION = "\0vault\0"

may_ask = True
answers: dict[str, bytes] = {}


def adapt(password: str | None) -> None:
    def set_up(loader: Any, vault_ids: list[str], **options: Any) -> Any:
        # `ansible.cfg` often names files with passwords, which are rightly not a part of the project.
        missing = [entry for entry in vault_ids if not exists(CLI.split_vault_id(entry)[1])]
        names = [CLI.split_vault_id(entry)[0] or constants.DEFAULT_VAULT_IDENTITY for entry in missing]
        if not exists(constants.DEFAULT_VAULT_PASSWORD_FILE):
            constants.DEFAULT_VAULT_PASSWORD_FILE = None
        secrets = SET_UP(loader, [entry for entry in vault_ids if entry not in missing], **options)
        if password is not None:
            secret = VaultSecret(password.strip("\r\n").encode())
            secrets.extend((name, secret) for name in names or [constants.DEFAULT_VAULT_IDENTITY])
        elif names or not secrets:
            secrets.extend((name, AskedSecret(name)) for name in names or [constants.DEFAULT_VAULT_IDENTITY])
        return secrets

    CLI.setup_vault_secrets = staticmethod(set_up)


def exists(path: str | None) -> bool:
    return bool(path) and os.path.exists(unfrackpath(path, follow=False))


@contextmanager
def without_questions() -> Iterator[None]:
    global may_ask
    may_ask = False
    try:
        yield
    finally:
        may_ask = True


def answer(text: str, ask: Callable[[str], str]) -> bytes:
    """The answer to a question that begins with `QUESTION`."""
    if text not in answers:
        answers[text] = ask(text.removeprefix(QUESTION)).encode()
    return answers[text]


class AskedSecret(VaultSecret):  # type: ignore[misc]  # The linter does not have Ansible.
    def __init__(self, name: str) -> None:
        super().__init__()
        self.question = QUESTION + "Vault password" + ("" if name == constants.DEFAULT_VAULT_IDENTITY else f" ({name})")

    @property
    def bytes(self) -> Any:
        if self.question in answers:
            return answers[self.question]
        if not may_ask:
            raise AnsibleError("the password is not known yet")
        return Display().prompt_until(self.question, private=True)
