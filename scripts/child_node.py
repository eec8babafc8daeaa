"""Runs assayd as a child process. It is the launcher of all Python code: evaluations, benchmarks and tests."""

import contextlib
import ctypes
import json
import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import time

PR_SET_PDEATHSIG = 1

# The stack of a panic, or a report of the race detector. See internal/testutil/crash.
CRASH = re.compile(r"goroutine \d+ [^\[\n]*\[running|WARNING: DATA RACE")

_port_locks = []


def end_with_parent():
    """As the preexec_fn of a child process, has Linux kill that child when this program ends."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def free_address():
    """Reserves a port until this program ends, so that nobody takes it while its server starts or restarts.

    The even port below it serves as the lock, as internal/localport/localport.go explains.
    """
    for port in random.SystemRandom().sample(range(10001, 16000, 2), 3000):
        with socket.socket() as probe, contextlib.suppress(OSError):
            _port_locks.append(socket.create_server(("127.0.0.1", port - 1)))
            if probe.connect_ex(("127.0.0.1", port)) != 0:
                return f"127.0.0.1:{port}"
    raise RuntimeError("no port from 10000 to 15999 can be reserved")


class ChildNode:
    """An assayd, which can be killed and started again. As a context manager, it runs for the length of the block.

    settings are key=value pairs, as for --set, and log is the path of the file to which the node's output is added.
    After a start, grpc and http are the addresses that the node has bound.
    """

    def __init__(self, program, data, log, settings):
        self.log = pathlib.Path(log)
        self.address_file = pathlib.Path(data) / "addresses.json"
        self.grpc = self.http = "127.0.0.1:0"
        settings = [f"node.data_dir={data}", f"listen.grpc={self.grpc}", f"listen.http={self.http}", *settings]
        self.command = [pathlib.Path(program), *(f"--set={setting}" for setting in settings)]
        self.process = None

    def launch(self):
        """Starts the process, and does not wait for it."""
        self.address_file.unlink(missing_ok=True)  # a node that was killed has left its own behind
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, preexec_fn=end_with_parent)

    def wait_until(self, condition, timeout=600):
        """Polls condition until it is true. Raises RuntimeError if the node ends first, or after timeout seconds."""
        deadline = time.monotonic() + timeout
        while not condition():
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"the node has ended or hangs. Its log ends with:\n{self.log.read_text()[-2000:]}")
            time.sleep(0.02)

    def listens(self):
        """Reports whether the launched node listens, and if so updates grpc and http."""
        with contextlib.suppress(OSError):
            bound = json.loads(self.address_file.read_text())
            self.grpc, self.http = bound["grpc"], bound["http"]
            return True
        return False

    def cpu_seconds(self):
        """Returns the CPU time that the node has used so far, including that of its child processes that have ended."""
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")  # utime, stime, cutime and cstime

    def check_log(self):
        """Raises RuntimeError if the node has logged a panic or a data race."""
        log = self.log.read_text(errors="replace")
        if CRASH.search(log):
            raise RuntimeError(f"the node's log has a panic or a data race:\n{log}")

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.check_log()

    def __enter__(self):
        self.launch()
        self.wait_until(self.listens)
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait()
        self.check_log()
