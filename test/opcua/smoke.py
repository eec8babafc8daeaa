"""Checks what only the real library can show of assay-opcua: logins, rights, writes, methods, events and limits."""

import asyncio
import os
import signal
import types
from unittest import mock

import asyncua
from asyncua import ua
from asyncua.crypto import security_policies, uacrypto
from cryptography.hazmat.primitives import serialization
from plant import CLIENT_URI, PATIENCE, Failure, Plant, check, until

from clients import Asyncua, Bad, as_bad, variant

STATION = "station-1"
MAX_SESSIONS = 100
PASSWORD = "correct horse"
UTF8_NAME = b"\x0c\x05PLC_1"
PRINTABLE_NAME = b"\x13\x05PLC_1"


async def refused(status, attempt):
    try:
        await attempt
    except Bad as error:
        check(status in str(error), f"got {error}, want {status}")
    else:
        raise Failure(f"got no error, want {status}")


async def fails(attempt):
    try:
        await attempt
    except Bad:
        return True


async def check_logins(plant, login):
    await refused("BadUserAccessDenied", Asyncua(plant, STATION, (login[0], "wrong")).connect())
    for policy in (
        security_policies.SecurityPolicyAes128Sha256RsaOaep,
        security_policies.SecurityPolicyAes256Sha256RsaPss,
    ):
        known = Asyncua(plant, STATION, login)
        client = asyncua.Client(plant.url, timeout=PATIENCE)
        client.application_uri = CLIENT_URI
        client.set_user(login[0])
        client.set_password("wrong")
        await client.set_security(policy, known.certificate, known.key)
        await refused("BadUserAccessDenied", connect(client))
    await refused("", connect(asyncua.Client(plant.url, timeout=PATIENCE)))  # without security

    plant.create_certificate("PLC_1")
    stranger = Asyncua(plant, STATION, login, "PLC_1")
    key = await uacrypto.load_private_key(stranger.key)
    with mock.patch.object(uacrypto, "der_from_x509", lambda certificate: with_printable_name(certificate, key)):
        await refused("", stranger.connect())
        (rejected,) = (plant.folder / "pki/rejected").iterdir()
        check(PRINTABLE_NAME in rejected.read_bytes(), "the rejected certificate is not the one that was sent")
        plant.run("assay-opcua", "trust", "--pki", plant.folder / "pki", rejected.name[:8])
        await stranger.connect_when_served()
    await stranger.close()


def with_printable_name(certificate, key):
    """Returns DER in which PLC_1 is a PrintableString, as some makers write it. asyncua would not load such a file."""
    der = certificate.public_bytes(serialization.Encoding.DER) if certificate else b""
    if UTF8_NAME not in der:
        return der
    signed = certificate.tbs_certificate_bytes.replace(UTF8_NAME, PRINTABLE_NAME)
    return der.replace(UTF8_NAME, PRINTABLE_NAME).replace(certificate.signature, uacrypto.sign_sha256(key, signed))


async def connect(client):
    with as_bad():
        await client.connect()


async def check_rights(plant, plc):
    await refused("BadUserAccessDenied", plc.delete("Ready"))
    await refused("Bad", plc.write({"Lot": "mine"}))
    for name, line in (("anna", "line-1"), ("ben", "line-2")):
        plant.assay("users", "add", name, "--role", "viewer", "--line", line, stdin=PASSWORD + "\n")
    anna = Asyncua(plant, STATION, ("anna", PASSWORD))
    await anna.connect_when_served()
    await refused("BadUserAccessDenied", anna.call("Request", "SN0"))
    await refused("BadUserAccessDenied", anna.write({"Part/Serial": "SN0"}))
    plant.assay("users", "remove", "anna")
    await until("a removed user has lost the session", lambda: fails(anna.read("Term")))
    await anna.close()

    ben = Asyncua(plant, STATION, ("ben", PASSWORD))
    await ben.connect()
    await refused("BadUserAccessDenied", ben.read("Term"))
    await refused("BadUserAccessDenied", ben.call("MayPass", "SN1"))
    await ben.close()


async def check_handshake(plc):
    seen = types.SimpleNamespace(texts=asyncio.Queue(), events=asyncio.Queue())
    await plc.subscribe(lambda text: text[0] and seen.texts.put_nowait(text), seen.events.put_nowait)
    await refused("BadInvalidArgument", plc.call("Request", 7))
    (number,) = await plc.call("Request", "SN1")
    await plc.call("Withdraw", "SN1")
    text = await asyncio.wait_for(seen.texts.get(), PATIENCE)
    check(text[:3] == [str(number), "SN1", "NG"], f"the slot of request {number} is {text}")
    event = await asyncio.wait_for(seen.events.get(), PATIENCE)
    check(event[:4] == [number, "SN1", 0, False], f"the event of request {number} is {event}")
    check((await plc.call("MayPass", "SN1"))[0] is False, "a withdrawn part may pass")

    await plc.write({"Query/Number": 5, "Query/Serial": "SN1"})

    async def answered():
        (answer,) = await plc.read("Query/Text")
        return answer[:3] == ["5", "SN1", "NG"]

    await until("the question is answered", answered, Bad)


async def check_writes(plant, login):
    """A number takes the data of its own Write, wherever it stands, and each value gets its own status."""
    plc = Asyncua(plant, STATION, login)
    await plc.connect()

    async def write(*items):
        paths, values, want = zip(*items, strict=True)
        got = await plc.session.write_values(
            [plc.node(p) for p in paths], [variant(v) for v in values], raise_on_partial_error=False
        )
        check(tuple(status.name for status in got) == want, f"{items}: got {[status.name for status in got]}")

    async def request(number, serial, *data):
        async def decided():
            (text,) = await plc.read(f"Slot{number}/Text")
            return text[0] == str(number) and text

        await write(("Part/Withdraw", number, "Good"), ("Part/Number", number, "Good"), *data)
        text = await until(f"request {number} is withdrawn", decided)
        check(text[1] == serial, f"the slot of {serial} is {text}")

    await write(("Part/Number", 0, "Good"))
    await write(("Missing", 1, "BadNodeIdUnknown"), ("Part/Number", 1, "BadInvalidState"))
    await request(1, "A", ("Part/Serial", "A", "Good"))
    await request(2, "B", ("Missing", 1, "BadNodeIdUnknown"), ("Part/Serial", "B", "Good"))
    check(await plc.read("Part/Serial") == ["B"], "the serial is not kept")
    await request(3, "B")
    await write(("Part/Number", 4, "BadInvalidState"), ("Part/Serial", 7, "BadTypeMismatch"))
    for path, kind in (("Part/Number", ua.VariantType.Int16), ("Query/Number", ua.VariantType.UInt32)):
        await write((path, ua.Variant(4, kind), "BadTypeMismatch"))
        (why,) = await plc.read("LastError")
        check(why.startswith(path) and "uint16" in why, f"after a write of {kind.name}, LastError is {why!r}")
    twice = [("Part/Serial", serial, "BadInvalidArgument") for serial in "CD"]
    await write(twice[0], ("Part/Number", 4, "BadInvalidState"), twice[1])
    await write(("Selection/RecipeNumber", 1, "Good"), ("Selection/Number", 1, "BadInvalidState"))
    await write(("Selection/Number", 1, "Good"), ("Selection/Lot", "", "Good"))
    await plc.close()


async def check_expiry(plant):
    async def named():
        return '"CN=PLC_1" (thumbprint' in plant.assay("status", may_fail=True)

    await until("the status warns of a certificate that ends within 30 days", named)


async def check_session_limit(plant):
    """A dashboard leaves its sessions behind. It has the PLC's user and address."""

    async def poll(log_in=True):
        client = asyncua.Client(plant.url, timeout=PATIENCE, watchdog_intervall=10 * PATIENCE)
        await client.connect_socket()
        await client.send_hello()
        await client.open_secure_channel()
        await client.create_session()
        if log_in:
            await client.activate_session()
        return client

    async def opened():
        client = Asyncua(plant, STATION, ("", ""))
        client.session = await poll()
        await until("the station is served", lambda: client.read("Term"), Bad)
        return client

    async def named():
        status = plant.assay("status", may_fail=True)  # without a recipe, the node is not ready
        return f"{MAX_SESSIONS} sessions of anonymous at 127.0.0.1" in status

    plc = await opened()
    await plc.write({"Part/Serial": "kept"})
    reader = await opened()
    for _ in range(MAX_SESSIONS):
        (await poll()).disconnect_socket()
    await reader.read("Term")  # sessions without a connection go first
    leaked = [await poll(log_in=False) for _ in range(2 * MAX_SESSIONS)]
    await refused("", reader.read("Term"))
    await (await opened()).close()
    check(await plc.read("Part/Serial") == ["kept"], "the PLC has lost its inputs")
    await until("the status names the caller", named)
    for client in (*leaked, plc.session):
        client.disconnect_socket()


def freeze(process):
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)  # until then, a thread may still answer


async def check_call_across_logins(plant, plc):
    """A session logs in again when it moves to a new connection. No earlier call may say yes there."""
    freeze(plant.node.process)
    earlier = asyncio.create_task(plc.call("MayPass", "SN1"))
    for _ in range(3):  # by then the call has started
        await plc.session.get_node("i=2258").read_value()
    await plc.session.activate_session(plc.user, plc.password)
    plant.node.process.send_signal(signal.SIGCONT)
    await refused("BadNoCommunication", earlier)


async def check_cancelled_calls(plant, plc):
    """The node's late answer to a call that was cancelled is not that of a later call."""
    send = plc.session.uaclient.protocol.send_request
    server_time = plc.session.get_node("i=2258")
    method = ua.CallMethodRequest(ua.NodeId.from_string(plc.object), plc.node("GetResult").nodeid, [variant("old")])
    freeze(plant.node.process)
    later = []
    for _ in range(10):
        call, cancel = ua.CallRequest(), ua.CancelRequest()
        call.Parameters.MethodsToCall = [method]
        cancelled = asyncio.gather(send(call, PATIENCE), return_exceptions=True)
        for _ in range(3):  # by then the call has started
            await server_time.read_value()
        cancel.Parameters.RequestHandle = call.RequestHeader.RequestHandle
        await send(cancel, PATIENCE)
        await cancelled
        later.append(asyncio.create_task(plc.call("GetResult", "new")))
    await server_time.read_value()
    plant.node.process.send_signal(signal.SIGCONT)
    for answer in await asyncio.gather(*later, return_exceptions=True):
        timed_out = isinstance(answer, Bad) and "BadNoCommunication" in str(answer)  # on a slow machine
        check(timed_out or answer[1][1] == "new", f"GetResult(new) says {answer}")


async def check_frozen_node(plant, plc, login):
    """A method and a login wait for the node. Neither holds up a read."""
    freeze(plant.node.process)
    late = Asyncua(plant, STATION, login)
    waiting = asyncio.gather(plc.call("MayPass", "SN1"), late.connect(), return_exceptions=True)
    for _ in range(100):
        await plc.session.get_node("i=2258").read_value()  # the server's time
    plant.node.kill()
    await until("the values are bad", lambda: fails(plc.read("Slot0/Result")))
    await refused("BadNoCommunication", plc.read("Ready"))
    answers = [str(answer) for answer in await waiting]
    check("BadNoCommunication" in answers[0] and "BadServerNotConnected" in answers[1], f"without a node: {answers}")


async def main():
    os.environ["ASSAY_OPCUA_NODE_TIMEOUT"] = f"{PATIENCE}s"  # a busy machine must not look like a frozen node
    with Plant() as plant:
        (plant.folder / "recipes").mkdir(exist_ok=True)
        await plant.start_node([STATION], "arming.timeout=1m")
        await plant.start_gateway()
        login = plant.create_key("plc")
        plc = Asyncua(plant, STATION, login)
        await plc.connect_when_served()
        await check_handshake(plc)
        await check_writes(plant, login)
        await check_logins(plant, login)
        await check_rights(plant, plc)
        await check_cancelled_calls(plant, plc)
        await check_call_across_logins(plant, plc)
        await check_frozen_node(plant, plc, login)
        await plc.close()
        plant.gateway.process.terminate()
        check(plant.gateway.process.wait(PATIENCE) == 0, "assay-opcua does not end in order")

        plant.gateway.command.append("--insecure-loopback")
        await plant.node.start()
        await plant.gateway.start()
        await check_expiry(plant)
        await check_session_limit(plant)
    print("ok: assay-opcua with asyncua")


if __name__ == "__main__":
    asyncio.run(main())
