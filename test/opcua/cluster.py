"""A step of `make test SUITE=opcua`: one session follows a station while each of two nodes is killed as its holder."""

import asyncio
import contextlib
import json
import logging
import os
import pathlib
import pwd
import re
import secrets
import shutil
import signal
import subprocess
import tempfile
import time

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from lane import RECIPE, Lane, Part
from plant import ROOT, Plant, check, free_address, until

from clients import Asyncua, Bad

STATION = "station-1"
ALARM, ALARM_BIT, ALARM_COUNT = "consecutive_defects", 1, 3


async def start_database(plant, folder):
    """Returns a new PostgreSQL server, and the nodes' settings for it."""
    initdb = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None) or shutil.which("initdb")
    check(initdb, "no PostgreSQL server is installed: run `scripts/setup.sh postgres`")
    password = folder / "password"
    password.touch(0o600)
    password.write_text(secrets.token_hex())
    options = {"cwd": folder}
    if os.geteuid() == 0:  # PostgreSQL refuses root
        nobody = pwd.getpwnam("nobody")
        options.update(user=nobody.pw_uid, group=nobody.pw_gid)
        for path in (folder, password):
            os.chown(path, nobody.pw_uid, nobody.pw_gid)
    create = ["-Ddata", "-Uassay", "--pwfile=password", "--auth=scram-sha-256", "-EUTF8", "--locale=C", "--no-sync"]
    subprocess.run([initdb, *create], stdout=subprocess.DEVNULL, check=True, **options)
    host, port = free_address().split(":")
    command = [pathlib.Path(initdb).with_name("postgres"), "-Ddata", "-h", host, "-p", port, "-k", folder]
    server = await plant.start("postgres", command, "ready to accept connections", **options)
    return server, [f"record.url=postgres://assay@{host}:{port}/postgres", f"record.password_file={password}"]


async def start_nodes(plant, database):
    """Returns the holder, and the other node. The gateway asks the latter first."""
    (plant.folder / "recipes").mkdir()
    (plant.folder / "recipes/tiny.yaml").write_text(RECIPE)
    key = ec.generate_private_key(ec.SECP256R1())
    ca = plant.folder / "ca.key"
    ca.touch(0o600)
    ca.write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    shared = [
        *database,
        f"tls.ca_key_file={ca}",
        f"models.dir={ROOT}/benchmarks/models",
        "arming.timeout=20s",
        "arming.settle=100ms",
        f"alarms.rules=[{{kind: {ALARM}, count: {ALARM_COUNT}}}]",
        "alarms.clear_after=0s",
    ]
    addresses = {name: free_address() for name in "ab"}

    def settings(name):
        return [*shared, f"node.name={name}", f"listen.grpc={addresses[name]}", f"listen.cluster={free_address()}"]

    await plant.start_node([STATION], *settings("a"))
    nodes = {"a": plant.node, "b": await plant.add_node("assayd-b", plant.folder / "b", [STATION], *settings("b"))}

    async def holders():
        return re.findall(r"the holder of a station has changed.* holder=([ab]) ", plant.node.log.read_text())

    await plant.start_gateway()  # a station has no holder until somebody asks for it
    holder, other = "ab" if (await until("a node holds the station", holders))[-1] == "a" else "ba"
    plant.gateway.kill()
    file = plant.folder / "opcua.assay"
    credential = json.loads(file.read_text())
    credential["addresses"] = [addresses[other], addresses[holder]]
    file.write_text(json.dumps(credential))
    await plant.gateway.start()
    return nodes[holder], nodes[other]


def new_part(lane, defects):
    part = Part(f"SN-{len(lane.parts)}", defects)
    lane.parts[part.serial] = part
    return part


async def inspect(lane, defects):
    """Returns a part once it was judged. Those that a failover costs are rejected."""

    async def judged():
        if await lane.client.read("Ready") == [True]:
            await lane.inspect(part := new_part(lane, defects))
            own = [answer for answer in lane.answers if answer.serial == part.serial]
            told = {a.source for a in own if a.ok == (not defects) and (a.verdict or a.source == "MayPass")}
            return {"slot", "MayPass"} <= told and part

    return await until(f"a part with {defects} defects is judged", judged, Bad)


async def check_alarm(lane, alarms):
    async def reported(active):
        await inspect(lane, defects=int(active))
        (bits,) = await lane.client.read("AlarmBits")
        events = [event for event in alarms if event.Kind == ALARM]
        return events and events[-1].Active == bool(bits & ALARM_BIT) == active and events[-1]

    raised = await until("the alarm is raised", lambda: reported(True))
    cleared = await until("the alarm is cleared", lambda: reported(False))
    check(raised.AlarmId == cleared.AlarmId, f"{raised} was raised, and {cleared} was cleared")
    print(f"alarm events: {raised.Message.Text} / {cleared.Message.Text}")


async def ask_meanwhile(lane, parts):
    while True:
        for part in parts:
            with contextlib.suppress(Bad):
                answer = await lane.client.call("MayPass", part.serial)
                check(not answer[0], f"a false yes for {part}")
        await asyncio.sleep(0.01)


async def check_failover(lane, holder):
    bad, good = await inspect(lane, 1), await inspect(lane, 0)
    unseen = new_part(lane, 0)
    (unseen.number,) = await lane.client.call("Request", unseen.serial)
    before = await lane.client.read("Term")
    asking = asyncio.create_task(ask_meanwhile(lane, [bad, unseen]))
    holder.kill()
    killed = time.monotonic()
    await inspect(lane, 0)
    print(f"killed {holder.log.stem}: a good part passes again after {time.monotonic() - killed:.1f} s")
    check(await lane.client.read("Term") != before, "the killed node was not the holder")
    await inspect(lane, 1)
    answer = await lane.client.call("MayPass", good.serial)
    check(answer[:2] == [False, "IN_DOUBT"], f"{good} has {answer}, while the node that measured it is off")
    await holder.start()

    async def passes():
        return (await lane.client.call("MayPass", good.serial))[0]

    await until("that part passes again", passes, Bad)
    asking.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await asking


async def main(plant, database):
    first, second = await start_nodes(plant, database)
    lane = Lane(plant, STATION, Asyncua(plant, STATION, plant.create_key("plc")), by_method=True)
    await lane.start()
    alarms = []
    await lane.client.subscribe_alarms(alarms.append)
    await check_alarm(lane, alarms)
    await check_failover(lane, first)
    await check_failover(lane, second)
    await check_alarm(lane, alarms)
    lane.check_answers()
    await lane.client.close()
    await asyncio.to_thread(lane.camera.close, 60)
    print(f"ok: {len(lane.answers)} answers in a cluster, and no false yes")


async def run():
    with tempfile.TemporaryDirectory(prefix="assay-postgres-") as folder, Plant() as plant:
        server, database = await start_database(plant, pathlib.Path(folder))
        try:
            await main(plant, database)
        finally:
            server.process.send_signal(signal.SIGQUIT)  # after SIGKILL its children and shared memory would stay
            server.process.wait()


if __name__ == "__main__":
    logging.getLogger("assay_camera").setLevel(logging.ERROR)  # it reports each killed node
    asyncio.run(run())
