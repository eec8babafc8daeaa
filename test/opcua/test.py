"""`make test SUITE=opcua`: test.py [REQUESTS [KILLS]]

Four stations run at once: each client has one by methods, and one by variables. The gateway and the node are killed in
turn, at whatever step the stations are.
"""

import asyncio
import collections
import json
import logging
import os
import re
import secrets
import signal
import sys
import time

from lane import RECIPE, Lane
from plant import ROOT, Failure, Plant, check, until

from clients import PASS, SLOT_TEXTS, VERDICTS, Asyncua, Bad, NodeOpcua

STATIONS = {
    "asyncua-methods": (Asyncua, True),
    "asyncua-variables": (Asyncua, False),
    "node-methods": (NodeOpcua, True),
    "node-variables": (NodeOpcua, False),
}
FIRST = next(iter(STATIONS))
# A kill may cost each station the parts around it, and an unseen part its neighbour.
LOST_PER_KILL, LOST_SHARE = 3, 0.02


async def refused(what, attempt, *statuses):
    try:
        answer = await attempt
    except Bad as error:
        status = next((s for s in statuses if s in str(error)), None)
        check(status, f"{what} fails with {error}, want one of {statuses}")
        return status
    raise Failure(f"{what} is not refused: {answer}")


async def check_refusals(plant, login):
    viewer = ("vera", secrets.token_urlsafe(18))
    plant.assay("users", "add", viewer[0], "--role", "viewer", stdin=viewer[1] + "\n")
    denied = "BadUserAccessDenied"
    for kind in (Asyncua, NodeOpcua):
        plant.create_certificate(kind.name)
        guesser = kind(plant, FIRST, (viewer[0], "not her password"))
        stranger = kind(plant, FIRST, login, certificate=kind.name)
        reader = kind(plant, FIRST, viewer)
        plc = kind(plant, FIRST, login)
        await asyncio.gather(reader.connect_when_served(), plc.connect_when_served())
        for what, attempt, *statuses in [
            ("a wrong password", guesser.connect(), denied),
            ("an unknown certificate", stranger.connect(), "BadSecurityChecksFailed", "rejected by server"),
            ("a viewer's Request", reader.call("Request", "SN-1"), denied),
            ("a viewer's SelectProduct", reader.call("SelectProduct", "tiny", 0, "L"), denied),
            ("a viewer's write", reader.write({"Part/Number": 1}), denied, "BadNotWritable"),
            ("DeleteNodes", plc.delete("Ready"), denied),
        ]:
            print(f"{kind.name:<11} {what:<25} {await refused(what, attempt, *statuses)}")
        listed = plant.run("assay-opcua", "certs", "--pki", plant.folder / "pki")
        check(re.search(f"^rejected .*CN={kind.name}", listed, re.M), f"the gateway lists the certificates {listed}")
        after = await reader.read("LastRequest", "Recipe", "Ready")
        check(not any(after[:2]), f"the refused calls have left {after}")
        await asyncio.gather(*(client.close() for client in (guesser, stranger, reader, plc)))


async def check_result_ready(lane):
    """The part is requested by our own method, and is a result of the VisionSystem all the same."""
    events = []
    await lane.client.subscribe_vision(events.append)

    async def failed_part():
        await lane.next_part()
        return next((e for e in events if e[2][1] == "FAIL"), None)

    result_id, serial, (ok, _, _, defects, *_) = await until("a ResultReady event says FAIL", failed_part)
    part = lane.parts.get(serial)
    check(result_id and part and ok is False and defects == part.defects, f"ResultReady has {events} for {part}")
    print(f"node-opcua decodes ResultReady: {serial} is FAIL, defects: {defects}")


async def passing_serial(lane, client):
    for answer in reversed(lane.answers):
        if answer.ok and (await client.call("MayPass", answer.serial))[0]:
            return answer.serial


async def is_bad(client, path):
    try:
        await client.read(path)
    except Bad as error:
        return "BadNoCommunication" in str(error)


async def check_without_node(observer, serial):
    await refused("MayPass without a node", observer.call("MayPass", serial), "BadNoCommunication")
    await refused("GetResult without a node", observer.call("GetResult", serial), "BadNoCommunication")
    await until("the values are bad", lambda: is_bad(observer, "Ready"))
    for path in ["Heartbeat", "Armed", "Recipe", "Parts", "Slot0/Result", *SLOT_TEXTS]:
        check(await is_bad(observer, path), f"{path} is not bad without a node")


async def kill_in_turn(plant, lanes, login, requests, kills):
    observer = Asyncua(plant, FIRST, login)
    for turn in range(1, 2 * kills + 1):
        if turn % 2 == 0:
            await observer.connect_when_served()
            serial = await until("a part may pass", lambda: passing_serial(lanes[0], observer), Bad)
        # Each lane has its own timeout.
        while sum(lane.armed for lane in lanes) < requests * turn // (2 * kills + 1):
            await asyncio.sleep(0.01)
        program = plant.gateway if turn % 2 else plant.node
        check(program.process.poll() is None, f"{program.command[0].name} has ended by itself")
        program.kill()
        print(f"killed {program.command[0].name} after {sum(lane.armed for lane in lanes)} requests")
        if program is plant.node:
            await check_without_node(observer, serial)
        await program.start()
    await observer.close()


async def check_frozen_node(plant, lane, login):
    """The sockets of a frozen node stay open, so a call to it waits."""
    asker, other = Asyncua(plant, FIRST, login), Asyncua(plant, FIRST, login)
    await asyncio.gather(asker.connect_when_served(), other.connect_when_served())
    serial = await until("a part may pass", lambda: passing_serial(lane, asker), Bad)
    plant.node.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, plant.node.process.pid, os.WSTOPPED)
    question = asyncio.create_task(asker.call("MayPass", serial))
    await until("the values are bad", lambda: is_bad(other, "Ready"))
    check(not question.done(), "the other client was not served while MayPass waited")
    status = await refused("MayPass at a frozen node", question, "BadNoCommunication")
    print(f"With a frozen node, another client is served while MayPass waits. It ends with {status}.")
    await asyncio.gather(asker.close(), other.close())


def read_record(plant):
    """Returns the node's verdict for each serial."""
    parts = [json.loads(line) for line in plant.assay("parts", "--all", "--json").splitlines()]
    return {p["serial"]: VERDICTS.index(p["verdict"].removeprefix("VERDICT_")) for p in parts if p.get("serial")}


async def check_lanes(plant, lanes, kills):
    await asyncio.gather(*(lane.connect() for lane in lanes))
    for lane in lanes:
        check(await asyncio.to_thread(lane.camera.close, 60) == 0, f"frames of {lane.station} are not recorded")
    recorded = read_record(plant)
    judged = await asyncio.gather(*(lane.ask_again(recorded) for lane in lanes))
    print(f"\n{'station':<18} requests  armed  judged  PASS  slot reads  notifications  events")
    for lane, count in zip(lanes, judged):
        lane.check_answers()
        got = collections.Counter(answer.source for answer in lane.answers)
        passed = sum(recorded.get(serial) == PASS for serial in lane.parts)
        print(
            f"{lane.station:<18} {len(lane.parts):8} {lane.armed:6} {count:7} {passed:5}"
            f" {got['slot']:11} {got['notification']:14} {got['event']:7}"
        )
        least = lane.armed * (1 - LOST_SHARE) - 2 * kills * LOST_PER_KILL
        check(min(count, got["slot"], got["notification"], got["event"]) >= least, f"each count should be {least:.0f}")
    answers = sum(len(lane.answers) for lane in lanes)
    print(f"{answers} answers: no false yes, and none under another's serial. The clients know every verdict.")


async def main(plant, requests=3000, kills=5):
    (plant.folder / "recipes").mkdir()
    (plant.folder / "recipes/tiny.yaml").write_text(RECIPE)
    await plant.start_node(STATIONS, f"models.dir={ROOT}/benchmarks/models", "arming.timeout=3s", "arming.settle=100ms")
    await plant.start_gateway()
    login = plant.create_key("plc")
    await check_refusals(plant, login)
    lanes = [Lane(plant, name, kind(plant, name, login), by_method) for name, (kind, by_method) in STATIONS.items()]
    await asyncio.gather(*(lane.start() for lane in lanes))
    await check_result_ready(lanes[list(STATIONS).index("node-methods")])
    running = [lane.run(requests // len(lanes)) for lane in lanes]
    await asyncio.gather(kill_in_turn(plant, lanes, login, requests, kills), *running)
    await check_lanes(plant, lanes, kills)
    await check_frozen_node(plant, lanes[0], login)
    await asyncio.gather(*(lane.client.close() for lane in lanes))


if __name__ == "__main__":
    logging.getLogger("assay_camera").setLevel(logging.ERROR)  # it reports each killed node
    began = time.monotonic()
    try:
        with Plant() as test_plant:
            asyncio.run(main(test_plant, *map(int, sys.argv[1:])))
    except Failure as failure:
        print(f"test-opcua: {failure}", file=sys.stderr)
        os._exit(1)  # the clients that are still open would bury this line under their own errors
    print(f"test-opcua: passed in {time.monotonic() - began:.0f} s")
