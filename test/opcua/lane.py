"""A station with its PLC and camera. It knows each part's true state, and keeps every answer that it gets."""

import asyncio
import dataclasses
import itertools
import random

import assay_camera
from plant import LINE, check, until

from clients import FAIL, OK, PASS, READY, UNDETERMINED, Bad

RECIPE = """\
name: tiny
number: 7
model: tiny
budget: 20s
classes:
  "*": {reject_at: 0.5}
"""
SIDE, CELL = 64, 32  # px; the model finds each bright cell
UNSEEN_EVERY = 250


def paint(defects, draw):
    """Returns a grey image with that many bright cells. The noise makes it unlike any other."""
    noise = bytes(40 + draw.randrange(50) for _ in range(CELL))
    rows = [b"\xe6" * CELL if cell < defects else noise for cell in range(4)]
    return (rows[0] + rows[1]) * CELL + (rows[2] + rows[3]) * CELL


@dataclasses.dataclass
class Part:
    serial: str
    defects: int
    number: int = 0  # 0: the answer to its request was lost
    seen: bool = False  # the camera has taken its image

    @property
    def truth(self):
        return UNDETERMINED if not self.seen else FAIL if self.defects else PASS


@dataclasses.dataclass
class Answer:
    source: str
    serial: str
    number: int
    ok: bool
    verdict: int = UNDETERMINED
    defects: int = 0


class Lane:
    def __init__(self, plant, station, client, by_method):
        self.plant = plant
        self.station = station
        self.client = client
        self.by_method = by_method  # else it only writes variables
        self.draw = random.Random(station)
        self.numbers = itertools.count(1)
        self.parts = {}
        self.answers = []
        self.armed = 0  # requests
        self.gateway_start = 0  # the one that has its session

    def on_text(self, text):
        if text[1]:
            self.answers.append(Answer("notification", text[1], int(text[0]), text[2] == "OK"))

    def on_event(self, fields):
        number, serial, verdict, ok, defects = fields
        self.answers.append(Answer("event", serial, number, ok, verdict, defects))

    async def connect(self):
        """Waits until the station is served. A session must outlive a node, so only a new gateway gets a new one."""

        async def served():
            if self.gateway_start != (start := self.plant.gateway.starts):
                await self.client.connect()
                await self.client.read("Term")
                await self.client.subscribe(self.on_text, self.on_event)
                self.gateway_start = start
            return await self.client.read("Term")

        await until(f"{self.station} is served", served, Bad, pause=0.1)

    async def start(self):
        await self.connect()
        status, detail = await self.client.call("SelectProduct", "", 7, self.station)
        check(status == READY, f"{self.station}: the selection has the status {status}: {detail}")
        self.camera = assay_camera.Camera(
            [], credential=self.plant.camera_credential, line=LINE, station=self.station, camera="c", recipe=""
        )

    async def run(self, requests):
        while self.armed < requests:
            await until(f"{self.station} arms a request", self.next_part)

    async def next_part(self):
        """A part whose handshake breaks is rejected, and the belt goes on."""
        before = self.armed
        try:
            if await self.client.read("Ready") == [True]:
                part = Part(f"{self.station}-{len(self.parts)}", self.draw.choice([0, 0, 0, 0, 1, 2, 3, 4]))
                self.parts[part.serial] = part
                await self.inspect(part)
        except Bad:
            await self.connect()
        return self.armed > before

    async def inspect(self, part):
        (term,) = await self.client.read("Term")
        if self.by_method:
            (part.number,) = await self.client.call("Request", part.serial)
        else:
            part.number = next(self.numbers)
            await self.client.write({"Part/Number": part.number, "Part/Serial": part.serial})
        if await self.follow(part, term, "armed", "decided") != "armed":
            return
        self.armed += 1
        if self.armed % UNSEEN_EVERY != UNSEEN_EVERY // 5:
            part.seen = True
            image = paint(part.defects, self.draw)
            await asyncio.to_thread(self.camera.inspect, image, pixels="Mono8", size=(SIDE, SIDE))
        elif self.by_method:
            await self.client.call("Withdraw", part.serial)
        else:
            await self.client.write({"Part/Withdraw": part.number})
        await self.follow(part, term, "decided")
        may_pass, _, _ = await self.client.call("MayPass", part.serial)
        self.answers.append(Answer("MayPass", part.serial, part.number, may_pass))

    async def follow(self, part, term, *phases):
        """Polls a request until it is in one of the phases, or has ended with the node's term."""
        slot = f"Slot{part.number % 8}"

        async def reached():
            now, armed, result, text = await self.client.read("Term", "Armed", f"{slot}/Result", f"{slot}/Text")
            if now != term:
                return "lost"
            if result[0] == part.number:
                check(text[:2] == [str(part.number), part.serial], f"{part} has the slot {result} {text}")
                self.answers.append(Answer("slot", text[1], result[0], bool(result[2] & OK), result[1], result[3]))
                return "decided"
            return armed == part.number and "armed" in phases and "armed"

        return await until(f"{part} is {' or '.join(phases)}", reached, pause=0.002)

    async def ask_again(self, recorded):
        """Asks for each part, and compares the answer with the node's record. Returns how many were judged."""
        judged = 0
        for part in self.parts.values():
            (_, verdict, flags, defects, *_), text = await self.client.call("GetResult", part.serial)
            self.answers.append(Answer("GetResult", text[1], part.number, bool(flags & OK), verdict, defects))
            check(text[1] == part.serial, f"GetResult answers {text} for {part}")
            check(verdict == recorded.get(part.serial, UNDETERMINED), f"{part}: {verdict} is not what the node has")
            check(bool(flags & OK) == (verdict == PASS), f"{part} has the verdict {verdict} and the flags {flags}")
            judged += verdict != UNDETERMINED
        return judged

    def check_answers(self):
        for answer in self.answers:
            part = self.parts.get(answer.serial)
            check(part and part.number in (0, answer.number), f"{answer} is under another's serial or number: {part}")
            check(not answer.ok or part.truth == PASS, f"a false yes: {answer} for {part}")
            if answer.verdict != UNDETERMINED:
                own = (answer.verdict, answer.defects) == (part.truth, part.defects)
                check(own, f"{answer} is not from the image of {part}")
