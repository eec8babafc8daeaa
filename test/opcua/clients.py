"""Two OPC UA clients with one interface: asyncua, and node-opcua through node_opcua.mjs.

A client has one session at one station. A path is a NodeId's name below the station. A value to send is a str, or an
int for a UInt16.
"""

import asyncio
import contextlib
import itertools
import json
import logging
import os
import types

import asyncua
from asyncua import ua
from asyncua.crypto.security_policies import SecurityPolicyBasic256Sha256
from plant import CLIENT_URI, LINE, PATIENCE, ROOT, end_with_parent, until

VERDICTS = ["UNDETERMINED", "PASS", "REVIEW", "FAIL"]
UNDETERMINED, PASS, REVIEW, FAIL = range(4)
OK = 1  # a slot's flag
READY, UNKNOWN_RECIPE = 2, 10  # of a selection
SLOT_TEXTS = [f"Slot{i}/Text" for i in range(8)]
EVENT_FIELDS = ["Number", "Serial", "Verdict", "OK", "Defects"]

logging.getLogger("asyncua").setLevel(logging.CRITICAL + 1)  # it logs each error that it also raises


class Bad(Exception):
    """A bad status code, or a lost connection."""


class Client:
    def __init__(self, plant, station, login, certificate="trusted"):
        self.url = plant.url
        self.folder = plant.folder
        self.object = f"ns=2;s={LINE}/{station}"
        self.user, self.password = login
        self.certificate = str(plant.folder / f"{certificate}.pem")
        self.key = str(plant.folder / f"{certificate}-key.pem")

    async def connect_when_served(self):
        async def served():
            await self.connect()
            return await self.read("Term")

        await until(f"{self.object} is served", served, Bad, pause=0.2)


@contextlib.contextmanager
def as_bad():
    try:
        yield
    except (ua.UaError, OSError, asyncio.TimeoutError) as error:
        raise Bad(f"{type(error).__name__}: {error}") from error


def variant(value):
    if isinstance(value, ua.Variant):
        return value
    return ua.Variant(value, ua.VariantType.String if isinstance(value, str) else ua.VariantType.UInt16)


class Asyncua(Client):
    name = "asyncua"
    session = None

    async def connect(self):
        await self.close()
        self.session = asyncua.Client(self.url, timeout=PATIENCE / 2, watchdog_intervall=PATIENCE / 2)
        self.session.application_uri = CLIENT_URI
        self.session.set_user(self.user)
        self.session.set_password(self.password)
        with as_bad():
            await self.session.set_security(SecurityPolicyBasic256Sha256, self.certificate, self.key)
            await self.session.connect()

    async def close(self):
        if self.session:
            with contextlib.suppress(Bad), as_bad():
                await self.session.disconnect()

    def node(self, path):
        return self.session.get_node(f"{self.object}/{path}")

    async def call(self, method, *arguments):
        request = ua.CallMethodRequest(
            ua.NodeId.from_string(self.object), self.node(method).nodeid, [variant(a) for a in arguments]
        )
        with as_bad():
            (result,) = await self.session.uaclient.call([request])
            result.StatusCode.check()
        return [output.Value for output in result.OutputArguments or []]

    async def read(self, *paths):
        with as_bad():
            values = await self.session.read_attributes([self.node(path) for path in paths])
            for value in values:
                value.StatusCode.check()
        return [value.Value.Value for value in values]

    async def write(self, values):
        """Writes a mapping of paths to values in one Write."""
        with as_bad():
            await self.session.write_values([self.node(p) for p in values], [variant(v) for v in values.values()])

    async def delete(self, path):
        with as_bad():
            _, (status,) = await self.session.delete_nodes([self.node(path)])
            status.check()

    async def subscribe(self, on_text, on_event=None):
        """on_text gets each good value of a slot's Text, and on_event the EVENT_FIELDS of each result event."""
        handler = types.SimpleNamespace(
            datachange_notification=lambda _, text, data: (
                data.monitored_item.Value.StatusCode.is_good() and on_text(text)
            ),
            event_notification=lambda event: on_event([getattr(event, name) for name in EVENT_FIELDS]),
            status_change_notification=lambda _: None,
        )
        with as_bad():
            subscription = await self.session.create_subscription(5, handler)
            slots = [self.node(path) for path in SLOT_TEXTS]
            await subscription.subscribe_data_change(slots, queuesize=100, sampling_interval=0)
            if on_event:
                kind = self.session.get_node("ns=2;s=ResultEventType")
                await subscription.subscribe_events(self.session.get_node(self.object), kind, queuesize=100)

    async def subscribe_alarms(self, on_alarm):
        handler = types.SimpleNamespace(event_notification=on_alarm, status_change_notification=lambda _: None)
        subscription = await self.session.create_subscription(5, handler)
        kind = self.session.get_node("ns=2;s=AlarmEventType")
        await subscription.subscribe_events(self.session.get_node(self.object), kind, queuesize=100)


class NodeOpcua(Client):
    name = "node-opcua"
    process = None

    async def start(self):
        self.process = await asyncio.create_subprocess_exec(
            *["node", ROOT / "test/opcua/node_opcua.mjs"],
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            env={**os.environ, "XDG_CONFIG_HOME": str(self.folder / f"node-opcua-{id(self)}")},  # it keeps a PKI there
            preexec_fn=end_with_parent,
        )
        self.ids = itertools.count(1)
        self.waiting = {}
        self.listeners = {}
        self.reader = asyncio.create_task(self.receive())

    async def receive(self):
        async for line in self.process.stdout:
            if not line.startswith(b'{"'):  # the library's own warnings
                continue
            message = json.loads(line)
            if "id" not in message:
                self.listeners[message["kind"]](message["value"])
            elif not (answer := self.waiting.pop(message["id"])).done():
                answer.set_result(message)

    async def ask(self, command, *arguments):
        number = next(self.ids)
        answer = self.waiting[number] = asyncio.get_running_loop().create_future()
        self.process.stdin.write(json.dumps([number, command, arguments]).encode() + b"\n")
        message = await asyncio.wait_for(answer, PATIENCE)
        if "error" in message:
            raise Bad(message["error"])
        return message.get("value")

    async def connect(self):
        if not self.process:
            await self.start()
        await self.ask("connect", self.url, self.object, CLIENT_URI, self.certificate, self.key)
        await self.ask("logIn", self.user, self.password)

    async def close(self):
        if self.process:
            self.process.stdin.close()
            await self.reader
            await self.process.wait()

    async def call(self, method, *arguments):
        return await self.ask("call", method, *arguments)

    async def read(self, *paths):
        return await self.ask("read", *paths)

    async def write(self, values):
        await self.ask("write", values)

    async def delete(self, path):
        await self.ask("remove", path)

    async def subscribe(self, on_text, on_event):
        self.listeners.update(text=on_text, event=on_event)
        await self.ask("subscribe", SLOT_TEXTS, EVENT_FIELDS)

    async def subscribe_vision(self, on_result):
        """on_result gets ResultId, PartId and ResultContent of each ResultReady event of OPC 40100-1."""
        self.listeners.update(ResultReady=on_result)
        await self.ask("subscribeVision")
