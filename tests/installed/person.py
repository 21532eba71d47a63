"""Runs a command line in a terminal, and answers the questions of `repair`. The arguments are the password and the line."""

import os
import pty
import sys

ANSWERS = {"[y/N] ": "y", "Name [default]: ": "", "Password (none to give up): ": sys.argv[1]}


def answer(terminal: int) -> bytes:
    text = os.read(terminal, 65536)
    for question, reply in ANSWERS.items():
        if text.endswith(question.encode()):
            os.write(terminal, f"{reply}\n".encode())
    return text


sys.exit(os.waitstatus_to_exitcode(pty.spawn(["bash", "-c", sys.argv[2]], answer)))
