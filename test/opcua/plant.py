"""A node and assay-opcua as child processes, with the keys and certificates that a plant would have."""

import asyncio
import datetime
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = pathlib.Path(os.environ.get("ASSAY_PROGRAMS", ROOT / "bin"))
LINE = "line-1"
PATIENCE = 120  # seconds for any one step
CLIENT_URI = "urn:assay:test-client"

sys.path.append(str(ROOT / "scripts"))
from child_node import ChildNode, end_with_parent, free_address  # noqa: E402


class Failure(Exception):
    """A check has failed."""


def check(condition, message):
    if not condition:
        raise Failure(message)


async def until(what, attempt, tolerate=(), pause=0.02):
    """Awaits attempt() until it returns a true value, and returns that."""
    deadline = time.monotonic() + PATIENCE
    last = None
    while time.monotonic() < deadline:
        try:
            if value := await attempt():
                return value
        except tolerate as error:
            last = error
        await asyncio.sleep(pause)
    raise Failure(f"timed out waiting until {what}; the last error: {last}")


class Program:
    """A server other than a node, which can be killed and started again."""

    def __init__(self, log, command, up, **options):
        self.log = log
        self.command = command
        self.options = options  # of subprocess.Popen
        self.up = up  # what it logs once it listens
        self.starts = 0
        self.process = None

    async def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                self.command, stdout=log, stderr=log, preexec_fn=end_with_parent, **self.options
            )
        self.starts += 1

        async def listens():
            check(self.process.poll() is None, f"{self.command[0].name} has ended")
            return self.log.read_text().count(self.up) == self.starts

        await until(f"{self.command[0].name} listens", listens)

    def kill(self):
        self.process.kill()
        self.process.wait()


class Node(ChildNode):
    """A node that is started as a Program is. Other tasks go on while it starts."""

    async def start(self):
        # Not in another thread: Linux would kill the node when that thread ends.
        self.launch()

        async def listens():
            check(self.process.poll() is None, "assayd has ended")
            return self.listens()

        await until("assayd listens", listens)


class Plant:
    """On leaving, it ends its programs. After an error it prints the ends of their logs."""

    def __init__(self, data=None):
        self.temporary = tempfile.TemporaryDirectory(prefix="assay-opcua.")
        self.folder = pathlib.Path(self.temporary.name)
        self.data = data or self.folder / "data"  # the node's
        self.url = "opc.tcp://" + free_address()
        self.node = None
        self.gateway = None
        self.programs = []

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        for program in reversed(self.programs):
            program.kill()
            if error:
                print(f"--- {program.log.name}", *program.log.read_text().splitlines()[-25:], sep="\n", file=sys.stderr)
        self.temporary.cleanup()

    def run(self, name, *arguments, stdin="", may_fail=False):
        done = subprocess.run([PROGRAMS / name, *arguments], input=stdin, capture_output=True, text=True)
        check(may_fail or done.returncode == 0, f"{name} {arguments}: {done.stderr}")
        return done.stdout

    def assay(self, *arguments, **options):
        return self.run("assay", f"--addr=unix://{self.data}/control.sock", *arguments, **options)

    async def start(self, name, command, up, **options):
        self.programs.append(program := Program(self.folder / f"{name}.log", command, up, **options))
        await program.start()
        return program

    async def add_node(self, name, data, stations, *settings):
        """The node's one recipe is in the plant's folder `recipes`."""
        settings = [
            f"recipes.dir={self.folder}/recipes",
            f"listen.grpc={free_address()}",
            "access.require=always",
            "inference.measure=0",
            "images.min_free=0",
            "arming.stations=" + ",".join(f"{LINE}/{station}" for station in stations),
            *settings,
        ]
        node = Node(PROGRAMS / "assayd", data, self.folder / f"{name}.log", settings)
        self.programs.append(node)
        await node.start()

        async def active():  # a new recipe cannot be selected before
            return 'msg="recipe is active"' in node.log.read_text()

        if any(self.folder.glob("recipes/*.yaml")):
            await until("the recipe is active", active)
        return node

    async def start_node(self, stations, *settings):
        """Starts the node that `assay` talks to."""
        self.node = await self.add_node("assayd", self.data, stations, *settings)
        self.camera_credential = self.folder / "camera.assay"
        self.assay("keys", "create", "camera", "--role", "camera", "--out", self.camera_credential)

    async def start_gateway(self):
        """Clients with the certificate `trusted` may then connect."""
        self.create_key("opcua")
        pki = ["--pki", self.folder / "pki"]
        listen = ["--listen", self.url.removeprefix("opc.tcp://")]
        arguments = ["serve", "--as", self.folder / "opcua.assay", *listen, *pki]
        self.gateway = await self.start("assay-opcua", [PROGRAMS / "assay-opcua", *arguments], 'msg="serving OPC UA"')
        self.run("assay-opcua", "trust", *pki, self.create_certificate("trusted"))

    def create_key(self, name):
        """Returns the user name and the password of a new key with the role mes."""
        file = self.folder / f"{name}.assay"
        self.assay("keys", "create", name, "--role", "mes", "--out", file)
        return name, json.loads(file.read_text())["key"]

    def create_certificate(self, name):
        """Writes NAME.pem and NAME-key.pem, a self-signed application certificate, and returns the former's path."""
        key = rsa.generate_private_key(65537, 2048)
        subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        now = datetime.datetime.now(datetime.timezone.utc)
        day = datetime.timedelta(days=1)
        names = [x509.UniformResourceIdentifier(CLIENT_URI), x509.DNSName(socket.gethostname())]
        certificate = (
            x509.CertificateBuilder(subject, subject, key.public_key(), x509.random_serial_number())
            .not_valid_before(now - day)
            .not_valid_after(now + 30 * day)
            .add_extension(x509.SubjectAlternativeName(names), critical=False)
            .add_extension(x509.KeyUsage(True, True, True, True, False, True, False, False, False), critical=True)
            .add_extension(x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.CLIENT_AUTH]), critical=False)
            .sign(key, hashes.SHA256())
        )
        pem = serialization.Encoding.PEM
        path = self.folder / f"{name}.pem"
        path.write_bytes(certificate.public_bytes(pem))
        private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        path.with_name(f"{name}-key.pem").write_bytes(private)
        return path
