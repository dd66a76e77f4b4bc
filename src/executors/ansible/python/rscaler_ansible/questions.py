"""Makes Ansible ask people through the peer, since it has no terminal."""

import sys
from types import SimpleNamespace

from ansible.cli import CLI
from ansible.errors import AnsiblePromptNoninteractive
from ansible.utils.display import Display

from . import vault

PROMPT_UNTIL = Display.prompt_until
PROMPT_VARIABLE = Display.do_var_prompt


def use(ask):
    def prompt_variable(display, name, private, prompt, encrypt, confirm, salt_size, salt, default, unsafe):
        """`vars_prompt` of a play. The default value is not a part of the text."""
        shown = None if default is None else str(default)
        display.prompt = lambda text, private: ask(text.strip().removesuffix(":"), shown, private) or shown or ""
        return PROMPT_VARIABLE(display, name, private, prompt, encrypt, confirm, salt_size, salt, None, unsafe)

    def prompt_until(display, text, private=False, seconds=None, **options):
        """The module `pause`. Its worker process sends the question to this one."""
        if display._final_q:
            return PROMPT_UNTIL(display, text, private, seconds, **options)
        if text.startswith(vault.QUESTION):
            return vault.answer(text, lambda text: ask(text, secret=True))
        if seconds is not None:
            # The module then waits itself.
            raise AnsiblePromptNoninteractive()
        task, _, text = text.partition("\n")
        text = text.removesuffix(":").removesuffix(" (output is hidden)")
        if text.startswith("Press enter to continue"):
            text = f"{task.strip('[]')}: continue?"
        return ask(text, secret=private).encode()

    # Ansible asks only if this is a terminal.
    sys.__stdin__ = SimpleNamespace(isatty=lambda: True)
    Display.do_var_prompt = prompt_variable
    Display.prompt_until = prompt_until
    # `become_ask_pass` in `ansible.cfg`.
    CLI._get_secret = staticmethod(lambda text: ask(text.strip().removesuffix(":"), secret=True))
