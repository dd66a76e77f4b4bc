"""Stands in for the person at the terminal of `fab`, whose keys go to the command that runs on a host.

SSH does not tell whether a command waits for input. So if its output stops at something that looks like a question, a person is
asked, until the command goes on. A command that is silent without a question gets the end of its input.
"""

from __future__ import annotations

import io
import re
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

# All in seconds. How long a command must be silent after a question.
ASK_AFTER = 1.0
# How long a command must be silent without a question. Then its input ends.
END_AFTER = 5.0
# If the script may still answer something itself, the input can't be ended. Then a person is asked after this time.
ASK_ANYWAY_AFTER = 30.0
# A terminal keeps each end of input until a program reads it, and has little room.
ENDS_MAX = 100
END_OF_INPUT = b"\x04"
TAIL_BYTES = 400
QUESTION = re.compile(
    # An unfinished line, such as `Name: ` or `Press Enter to go on`.
    r"([?:]|[>\])$#] |\(END\)|--More--[^\n]{0,9}|\?[^\n]{1,30}|\b(?i:enter|return|any key)\b[^\n]{0,30})[ \t]*\Z"
    # A whole line, such as `Go on? (y/n)`.
    r"|(\?|(?i:y(es)?/no?)[\])]:?)\s*\Z"
)
# A line that is drawn again and again, such as `50% [Waiting for headers] `.
PROGRESS = re.compile(r"(\r[^\r\n]*\d%[^\r\n]*|\r)\Z")
SECRET = re.compile(r"pass(word|phrase|code)|secret|token", re.IGNORECASE)
ESCAPES = re.compile(r"\x1b[\[(][0-9;?]*[A-Za-z]|[\x00-\x08\x0e-\x1f]")


def is_question(output: str) -> bool:
    return bool(QUESTION.search(output)) and not PROGRESS.search(output)


class Keyboard(io.TextIOBase):
    """The script's own `sys.stdin`. Each line is an answer of a person."""

    def __init__(self, ask: Callable[..., Any]) -> None:
        self.ask = ask
        self.typed = ""

    def readline(self, size: int = -1, /) -> str:  # type: ignore[override]
        self.typed = self.typed or self.ask("The script reads a line of input") + "\n"
        size = len(self.typed) if size < 0 else size
        line, self.typed = self.typed[:size], self.typed[size:]
        return line

    def read(self, size: int | None = -1, /) -> str:
        """Nobody can type the end of the input, so all of it is empty."""
        return "" if size is None or size < 0 else self.readline(size)


class Typist:
    """Watches one channel of Paramiko. Create it before the command starts, and `serve` it in a thread."""

    def __init__(self, channel: Any, ask: Callable[..., str | None], label: str, expects_answer: Callable[[bool], bool]) -> None:
        """`expects_answer` says whether the script may still answer by itself, given whether it has done so before."""
        self.channel, self.ask, self.label, self.expects_answer = channel, ask, label, expects_answer
        self.lock = threading.Lock()
        self.tail = b""
        self.since = time.monotonic()
        self.has_answered = False
        # Fabric answers this itself, and asks for the password if it must.
        self.sudo_prompt: str | None = None
        for buffer in channel.in_buffer, channel.in_stderr_buffer:
            buffer.feed = self.hearing(buffer.feed)
        self.send, channel.sendall = channel.sendall, self.pass_answer

    def hearing(self, feed: Callable[[bytes], None]) -> Callable[[bytes], None]:
        def hear(data: bytes) -> None:
            with self.lock:
                self.tail, self.since = (self.tail + data)[-TAIL_BYTES:], time.monotonic()
            feed(data)

        return hear

    def pass_answer(self, data: str | bytes) -> None:
        self.has_answered = True
        self.type(data)

    def type(self, data: str | bytes) -> None:
        with self.lock:
            self.tail, self.since = b"", time.monotonic()
        self.send(data)

    def serve(self, has_terminal: bool, is_over: Callable[[], bool] = lambda: False) -> None:
        """Returns when the command has ended, or can get no more input."""
        patience, ends = ASK_AFTER, 0
        while not self.channel.status_event.wait(ASK_AFTER / 2) and not is_over():
            with self.lock:
                since, text = self.since, ESCAPES.sub("", self.tail.decode(errors="replace"))
            silence = time.monotonic() - since
            if self.sudo_prompt and text.endswith(self.sudo_prompt):
                continue
            if is_question(text):
                if silence < patience:
                    continue
                question = text.strip().splitlines()[-1].strip()
            elif self.expects_answer(self.has_answered):
                if silence < max(patience, ASK_ANYWAY_AFTER):
                    continue
                question = f"{self.label} is silent. If it waits for input, give it a line"
            elif silence < END_AFTER or ends >= ENDS_MAX:
                continue
            else:
                question = None

            def goes_on(since: float = since) -> bool:
                return self.since != since or self.channel.status_event.is_set() or is_over()

            answer = question and self.ask(question, secret=bool(SECRET.search(question)), is_obsolete=goes_on)
            try:
                if answer is not None:
                    self.type(answer + "\n")
                elif goes_on():
                    # It was no question. Output such as `step 3: ` must not keep calling people.
                    patience *= 2
                elif has_terminal:
                    ends += 1
                    self.type(END_OF_INPUT)
                else:
                    ends += 1
                    self.channel.shutdown_write()
                    self.channel.status_event.wait()
            except OSError:
                # The command has just ended.
                break
        if ends and self.channel.exit_status > 0:
            print(f"{self.label} was silent without a question, so it got the end of its input", file=sys.stderr)
