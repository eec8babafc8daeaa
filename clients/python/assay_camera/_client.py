"""The camera's side of inspection.proto: one stream to one node, and the frames that no node has recorded yet."""

from __future__ import annotations

import itertools
import logging
import os
import threading
import time
from typing import TYPE_CHECKING, Callable, Iterator, Mapping

import grpc

from ._credential import Credential, Path
from ._fields import sendable
from ._image import Array, describe
from ._proto import inspection_pb2 as pb
from ._proto import types_pb2 as types
from ._verdict import NAMES, Verdict, from_answer
from ._wire import Image

if TYPE_CHECKING:
    from types import TracebackType

    from _typeshed import ReadableBuffer

log = logging.getLogger("assay_camera")

# All times are in seconds.
BUDGET = 2.0  # for a verdict, until a node has told the recipe's
MARGIN = 0.005  # taken off a frame's budget for the way to the node and back
HELLO_TIMEOUT = 3.0  # how long a node may take to answer Hello
WATCHDOG_INTERVAL = 0.25  # between two checks that the node is alive
MAX_QUIET = 4  # a node that was silent for so many times what it promised hangs
BACKOFF = (0.05, 5.0)  # between two connections that failed
RESEND_BACKOFF = (0.2, 10.0)  # until a frame that was not recorded is sent again
FAILOVER_INTERVAL = 1.0  # between two searches for another node, while this one cannot serve the camera
QUICK_SEARCHES = 15  # for a holder; after these the database is probably away, and the search slows down
SLOW_SEARCH_INTERVAL = 5.0
MAX_BORROW = 0.01  # how long a frame may wait to be sent before the caller's buffer is copied
WARNING_INTERVAL = 60.0  # between two warnings of the node in the log
NOTE_RESEND_INTERVAL = 5.0  # until a note that was not acknowledged is sent again

# The proxy of the environment is the office's way to the Internet: frames go straight to the node. A pool of its own,
# for a new stream must not take the connection of one that hangs.
OPTIONS = [
    ("grpc.enable_http_proxy", 0),
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.max_send_message_length", -1),
    ("grpc.max_receive_message_length", -1),
]


class NotConnected(ConnectionError):
    """No node has answered."""


class UnknownRecipe(LookupError):
    """The node does not have the camera's recipe: nothing would be judged."""


class _Frame:
    """A frame from its capture until it is recorded."""

    def __init__(self, header: pb.FrameHeader, image: Image, taken: float, deadline: float) -> None:
        self.header, self.image, self.taken, self.deadline = header, image, taken, deadline
        self.attempt = 1  # deliveries that ended without an answer, plus one
        self.pause = RESEND_BACKOFF[0]  # after the next answer that was not recorded
        self.not_before = 0.0
        self.sent = False  # on the stream of now, and without an answer
        self.verdict: Verdict | None = None
        self.decided = threading.Event()


def _stamp(sent: pb.SendTime, now: float) -> None:
    sent.monotonic.FromNanoseconds(int(now * 1e9))
    sent.wall.GetCurrentTime()


def _in_doubt(welcome: pb.Welcome) -> bool:
    """Whether another node holds the camera's armed station, or may do so."""
    return welcome.HasField("holder") and not welcome.holder.confirmed


def _inspect(channel: grpc.Channel) -> grpc.StreamStreamMultiCallable[bytes, pb.InspectResponse]:
    """The call that takes serialised InspectRequest messages."""
    return channel.stream_stream(
        "/assay.v1.InspectionService/Inspect",
        response_deserializer=pb.InspectResponse.FromString,
    )


class _Link:
    """One stream to one node."""

    def __init__(self, address: str, chosen: bool) -> None:
        self.address = address
        self.chosen = chosen  # the stream before was left for it
        self.welcome: pb.Welcome | None = None
        self.credits = 0
        self.quiet = 0  # looks since the node said anything
        self.over = False
        self.left_for = ""  # address of the node to go on with, because this one cannot serve the camera
        self.searched = False  # the other nodes were asked once whether they can
        self.searches = 0  # since the last welcome
        self.own_addresses = {address}  # of its node, as far as searches have found them
        self.notes_sent: dict[tuple[str, int], float] = {}
        self.cancel: Callable[[], object] = lambda: None


class Camera:
    """A camera with one or more nodes, tried in their order. It connects by itself, again and again; see connect().

    addresses: host:port of each node; empty: those in the credential. credential: the file that an admin made for this
    camera with `assay keys create`; None: the nodes run on this machine. line, station, camera: who is calling; no two
    cameras may share all three.
    recipe: of frames that name none; empty: that of the station's job order, which a PLC can select.
    max_kept: how many frames are kept in memory until a node has recorded them.
    settable: your program applies camera_settings() to the camera. settings_view: the view whose settings it needs.
    files: the images are read from files, so the node does not check their camera settings.
    """

    def __init__(
        self,
        addresses: list[str],
        *,
        line: str,
        station: str,
        camera: str,
        recipe: str = "",
        max_kept: int = 64,
        credential: Path | None = None,
        settable: bool = False,
        settings_view: str = "",
        files: bool = False,
    ) -> None:
        self._credential = Credential(credential) if credential is not None else None
        if not addresses and self._credential:
            addresses = self._credential.addresses
        if not addresses:
            raise ValueError("addresses is empty: give host:port of a node, or a credential")
        self._hello = pb.Hello(
            line=line, station=station, camera=camera, recipe=recipe, session=_ulid(), client="assay_camera.py"
        )
        self._hello.settable = settable
        self._hello.settings_view = settings_view
        self._hello.files = files
        self._configured, self._max_kept = list(addresses), max_kept
        self._addresses = self._configured  # and the other nodes that one of them named
        self._changed = threading.Condition()  # guards all below
        self._terms: dict[str, pb.RecipeSummary] = {}  # by recipe; none until a node has answered
        self._seq = itertools.count(1)
        self._kept: dict[int, _Frame] = {}  # by seq, the oldest first
        # By "announced" or "dropped" and seq, until recorded.
        self._notes: dict[tuple[str, int], tuple[pb.InspectRequest, float]] = {}  # each with its frame's taken
        self._link: _Link | None = None
        self._unreached = ""  # the last address that was chosen and gave no welcome
        self._error = "no node has answered yet"
        self._next_warning = 0.0
        self._closed = False
        tasks = (self._run, self._watch, self._leave)
        self._threads = [threading.Thread(target=f, name="assay-camera", daemon=True) for f in tasks]
        for thread in self._threads:
            thread.start()

    def camera_settings(self) -> str:
        """Returns what the current recipe states for this camera, such as "exposure_us=800 gain=3".

        A setting that is not stated must return to the camera's own value. Write the settings, read them back, and
        pass the same text to inspect() with each image that was taken afterwards.
        """
        with self._changed:
            terms = self._terms.get(self._hello.recipe)
            return terms.camera_settings if terms else ""

    def inspect(
        self,
        image: ReadableBuffer | Array,
        *,
        serial: str = "",
        budget: float | None = None,
        age: float = 0.0,
        captured_at: float | None = None,
        exposure: float = 0.0,
        view: str = "",
        reference: str = "",
        run_id: str = "",
        lot: str = "",
        work_order: str = "",
        product: str = "",
        fields: Mapping[str, object] | None = None,
        recipe: str = "",
        encoder: int | None = None,
        sensor: str = "",
        camera_settings: str = "",
        camera_serial: str = "",
        simulated: bool = False,
        pixels: str = "",
        size: tuple[int, int] = (0, 0),
    ) -> Verdict:
        """Sends an image and returns the verdict by the deadline, whatever happens to node and network.

        image: the bytes of a JPEG or PNG file; or raw pixels of 8 bits a channel, whose order `pixels` names (Mono8,
        RGB8, BGR8 as in OpenCV, BayerRG8, ...), as an array of height x width or as bytes with size=(width, height).
        budget: seconds until the verdict must be there; None: the recipe's. reference: key of the template to compare
        with; empty: the view. simulated: a trial, recorded apart from production.
        fields: up to 16 of the plant's own texts, such as {"cavity": 3}. The node drops a faulty one, and says why in
        the verdict's `warning`.
        age: seconds since the image was taken. captured_at: when that was by the camera's own clock, in seconds since
        1970, such as a file's st_mtime. State one of them for an image that has waited: it must not count as a new
        measurement.
        exposure: the exposure time in seconds. State it only if age counts from the end of the exposure: an armed
        station then detects an image that was triggered after the next request.
        sensor: any text that changes with the sensor's region or binning. A calibration holds only for the same text.
        camera_settings: the result of camera_settings() that the camera had when it took the image.
        camera_serial: the camera's serial number, by which the node notices that the camera was replaced.

        It may be called by several threads at once, one for each part on its way. ValueError: `pixels` is wrong.
        RuntimeError: the camera was closed.
        """
        captured = time.monotonic()
        header, data = describe(image, pixels, size)
        header.MergeFrom(
            pb.FrameHeader(
                serial=serial, view=view, reference=reference, run_id=run_id, lot=lot, work_order=work_order,
                product=product, recipe=recipe, encoder=encoder, simulated=simulated, sensor=sensor,
                camera_settings=camera_settings, camera_serial=camera_serial,
            )
        )  # fmt: skip
        if fields:
            header.fields.update(sendable(fields))
        if exposure > 0:
            header.exposure.FromNanoseconds(int(exposure * 1e9))
        taken = captured - age
        if captured_at is None:
            captured_at = time.time() - (time.monotonic() - taken)
        header.captured_at.FromNanoseconds(int(captured_at * 1e9))
        with self._changed:
            if self._closed:
                raise RuntimeError("the camera was closed")
            if budget is None:
                terms = self._terms.get(recipe or self._hello.recipe)
                budget = (terms.budget.ToNanoseconds() / 1e9 if terms else 0) or BUDGET
            header.seq = next(self._seq)
            frame = _Frame(header, Image(data), taken, captured + budget)
            if len(self._kept) >= self._max_kept:
                frame.image.own()
            if self._changed.wait_for(lambda: len(self._kept) < self._max_kept, frame.deadline - time.monotonic()):
                self._kept[header.seq] = frame
                self._changed.notify_all()
                # Sending copies the pixels anyway, so a frame that is sent at once needs no other copy.
                self._changed.wait_for(lambda: frame.image.owned, min(MAX_BORROW, frame.deadline - time.monotonic()))
                frame.image.own()
            else:
                self._drop(frame, "DROP_NEWEST", f"{self._max_kept} earlier frames are not recorded yet")
        frame.decided.wait(max(0.0, frame.deadline - time.monotonic()))
        with self._changed:
            if frame.verdict is not None:  # Do not test its truth, because only PASS is true.
                return frame.verdict
            return self._fall_back(frame, "DEADLINE", "no answer came in time")

    def close(self, timeout: float = 10.0) -> int:
        """Waits until all is recorded, for `timeout` seconds at most. Returns how many frames and notes are not: they
        are lost."""
        with self._changed:
            drained = self._changed.wait_for(lambda: not self._kept and not self._notes, timeout)
            self._closed, link = True, self._link
            self._changed.notify_all()
        if drained and link and link.welcome:  # the node ends the stream when it hears that nothing more comes
            self._threads[0].join(HELLO_TIMEOUT)
        if link:
            link.cancel()
        for thread in self._threads:
            thread.join(HELLO_TIMEOUT)
        return len(self._kept) + len(self._notes)

    def __enter__(self) -> Camera:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if left := self.close():
            log.error("%d frames or notes are not recorded and are lost: see whether the node runs", left)

    def _wait(self, timeout: float) -> None:
        """Waits for a node's welcome. See connect()."""
        recipe = self._hello.recipe
        with self._changed:
            if not self._changed.wait_for(lambda: bool(self._link and self._link.welcome), timeout):
                raise NotConnected(
                    f"no node takes frames at {', '.join(self._addresses)}: start one, or give another address (its "
                    f"gRPC port, not that of its page): {self._error}"
                )
            if recipe and recipe not in self._terms:
                has = ", ".join(filter(None, self._terms)) or "none"
                raise UnknownRecipe(f"the node has no recipe {recipe!r}; it has: {has}")

    # What follows is called with _changed held.

    def _fall_back(self, frame: _Frame, reason: str, detail: str) -> Verdict:
        """No answer came: the ejector gets the recipe's fallback, and then the node hears what the ejector was told."""
        header = frame.header
        terms = self._terms.get(header.recipe or self._hello.recipe)
        fallback = terms.fallback if terms and terms.fallback != types.VERDICT_PASS else types.VERDICT_UNDETERMINED
        said = pb.Announced(seq=header.seq, verdict=fallback, reason=reason, simulated=header.simulated)
        said.at.GetCurrentTime()
        self._notes["announced", header.seq] = pb.InspectRequest(announced=said), frame.taken
        return self._decide(frame, Verdict(NAMES.get(fallback, "UNDETERMINED"), "camera", header.seq, reason, detail))

    def _decide(self, frame: _Frame, verdict: Verdict) -> Verdict:
        """The first verdict is the frame's: the ejector has acted on it."""
        if frame.verdict is None:
            frame.verdict = verdict
            frame.decided.set()
        self._changed.notify_all()
        return frame.verdict

    def _drop(self, frame: _Frame, reason: str, why: str) -> None:
        """Gives a frame up. The node hears of it, so that it does not vanish."""
        header = frame.header
        self._kept.pop(header.seq, None)
        gap = pb.Dropped(
            first_seq=header.seq,
            last_seq=header.seq,
            reason=reason,
            detail=why.encode()[:512].decode(errors="ignore"),
            simulated=header.simulated,
            serial=header.serial,
            run_id=header.run_id,
            recipe=header.recipe or self._hello.recipe,
            header=header,
        )
        gap.at.GetCurrentTime()
        self._notes["dropped", header.seq] = pb.InspectRequest(dropped=gap), frame.taken
        if frame.verdict is None:
            self._fall_back(frame, reason, why)

    def _next(self, link: _Link) -> bytes | None:
        """The next thing to send, or None: notes first, then the oldest frame whose part still waits, then the late
        ones."""
        now = time.monotonic()
        if link.welcome is None or link.over or self._closed:
            return None
        for key, (note, taken) in self._notes.items():
            if now - link.notes_sent.get(key, -NOTE_RESEND_INTERVAL) >= NOTE_RESEND_INTERVAL:
                link.notes_sent[key] = now
                report = getattr(note, key[0])
                report.age.FromNanoseconds(max(1, int((now - taken) * 1e9)))
                if key[0] == "dropped":
                    report.header.age.CopyFrom(report.age)
                _stamp(report.sent, now)
                return note.SerializeToString()
        if link.left_for or not (link.searched or self._judges(link.welcome)):  # another node may take the frames
            return None
        ready = [f for f in self._kept.values() if not f.sent and f.not_before <= now] if link.credits else []
        ready.sort(key=lambda f: f.verdict is not None)
        for frame in ready:
            frame.header.attempt = frame.attempt
            frame.header.age.FromNanoseconds(max(1, int((now - frame.taken) * 1e9)))
            _stamp(frame.header.sent, now)
            left = frame.deadline - now
            if frame.verdict is None and left > 0:
                frame.header.budget.FromNanoseconds(int((left - min(MARGIN, left / 4)) * 1e9))
            else:  # the ejector has its verdict; the model's is still evidence, and gets the recipe's whole budget
                frame.header.ClearField("budget")
            request = frame.image.request(frame.header)
            if (size := len(request)) > link.welcome.max_message_bytes:
                self._drop(
                    frame, "TOO_LARGE", f"a frame of {size} bytes: the node takes {link.welcome.max_message_bytes}"
                )
                return self._next(link)
            frame.sent, link.credits = True, link.credits - 1
            return request
        return None

    def _judges(self, welcome: pb.Welcome) -> bool:
        """Whether a node has the camera's recipe ready. Any node will do if each frame names its own."""
        if self._hello.recipe:
            return any(r.name == self._hello.recipe and r.ready for r in welcome.recipes)
        return welcome.assigned.recipe.ready or not welcome.assigned.HasField("recipe")

    def _to_leave(self) -> _Link | None:
        """The stream, if its node cannot record or judge, or may not hold the armed station."""
        link = self._link
        if not link or not link.welcome or link.left_for:
            return None
        return link if _in_doubt(link.welcome) or link.welcome.cannot_record or not self._judges(link.welcome) else None

    def _answered(self, answer: pb.Answer) -> None:
        frame = self._kept.get(answer.seq)
        if frame is None:
            return
        verdict = from_answer(answer)
        if answer.warning and time.monotonic() >= self._next_warning:
            self._next_warning = time.monotonic() + WARNING_INTERVAL
            log.warning("frame %d: %s", answer.seq, answer.warning)
        if verdict.good and not answer.recorded:  # no node that keeps its promises says so
            self._fall_back(frame, "NOT_RECORDED", "the node said PASS without a record")
        self._decide(frame, verdict)
        frame.sent = False
        if answer.recorded:
            del self._kept[answer.seq]
        elif answer.judgement.reason == "INVALID":  # sending it again would not help
            log.error("frame %d: %s", answer.seq, answer.judgement.detail)
            self._drop(frame, "INVALID", answer.judgement.detail)
        else:
            frame.not_before = time.monotonic() + frame.pause
            frame.pause = min(2 * frame.pause, RESEND_BACKOFF[1])

    def _receive(self, link: _Link, message: pb.InspectResponse) -> None:
        link.quiet = 0
        kind = message.WhichOneof("message")
        if kind == "welcome":
            holder = message.welcome.holder.address
            if link.welcome is None and not link.chosen and holder not in ("", self._unreached):
                link.left_for = holder  # before any frame goes to the wrong node
                link.cancel()
            if link.left_for:
                return
            link.searches = 0
            if link.welcome is None:  # a later one tells of changes, and leaves the credits alone
                link.credits = message.welcome.credits
            link.welcome = message.welcome
            if message.welcome.peers or not _in_doubt(message.welcome):  # a holder that is cut off loses its peers
                self._addresses = self._configured + [a for a in message.welcome.peers if a not in self._configured]
            self._terms = {terms.name: terms for terms in message.welcome.recipes}
            if message.welcome.assigned.HasField("recipe"):
                self._terms[""] = message.welcome.assigned.recipe
        elif kind == "assigned" and link.welcome:
            link.welcome.assigned.CopyFrom(message.assigned)
            self._terms[""] = message.assigned.recipe
        elif kind == "answer":
            link.credits += 1
            self._answered(message.answer)
        elif kind == "credit":
            link.credits += message.credit.frames
        elif kind == "recorded":
            for seq in message.recorded.announced:
                self._notes.pop(("announced", seq), None)
            for seq in message.recorded.dropped:
                self._notes.pop(("dropped", seq), None)
        self._changed.notify_all()

    # What follows runs in threads of its own.

    def _run(self) -> None:
        """Keeps a stream to one of the nodes open, to the next one when it breaks."""
        pause, chosen = BACKOFF[0], ""
        for turn in itertools.count():
            link = _Link(chosen or self._addresses[turn % len(self._addresses)], bool(chosen))
            with self._changed:
                if self._closed:
                    return
                self._link = link
            try:
                with self._channel(link.address) as channel:
                    stream = _inspect(channel)(self._requests(link))
                    link.cancel = stream.cancel
                    for message in stream:
                        pause = BACKOFF[0]
                        with self._changed:
                            self._receive(link, message)
            except grpc.RpcError as e:
                silent = e.code() == grpc.StatusCode.CANCELLED
                self._error = (
                    "it takes the connection and says nothing" if silent else f"{e.code().name}: {e.details()}"
                )
                log.warning("%s: %s", link.address, f"moving to {link.left_for}" if link.left_for else self._error)
            with self._changed:
                if link.chosen:
                    self._unreached = "" if link.welcome else link.address
                link.over, self._link, chosen = True, None, link.left_for
                for frame in self._kept.values():
                    if frame.sent:  # and no answer to it will come
                        frame.attempt, frame.sent = frame.attempt + 1, False
                self._changed.notify_all()
                self._changed.wait_for(lambda: self._closed, pause)
            pause = min(2 * pause, BACKOFF[1])

    def _channel(self, address: str) -> grpc.Channel:
        if self._credential:
            return self._credential.channel(address, OPTIONS)
        return grpc.insecure_channel(address, OPTIONS)

    def _watch(self) -> None:
        """Ends a stream whose node hangs. It counts checks instead of time, so that a pause of this PC is no
        timeout."""
        with self._changed:
            while not self._changed.wait_for(lambda: self._closed, WATCHDOG_INTERVAL):
                if (link := self._link) is None:
                    continue
                timeout = HELLO_TIMEOUT
                if link.welcome:
                    timeout = MAX_QUIET * link.welcome.heartbeat_interval.ToNanoseconds() / 1e9
                link.quiet += 1
                if 0 < timeout < link.quiet * WATCHDOG_INTERVAL:
                    link.cancel()

    def _leave(self) -> None:
        """Ends a stream whose node cannot serve the camera, once another node is found that can."""
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._closed or self._to_leave())
                if self._closed or (link := self._to_leave()) is None:
                    return
                welcome = link.welcome or pb.Welcome()
                must_hold = self._judges(welcome) and not welcome.cannot_record
                others = [a for a in dict.fromkeys([welcome.holder.address, *self._addresses]) if a]
            asked = (a for a in others if a not in link.own_addresses and not self._closed and link.welcome is welcome)
            found = next((a for a in asked if self._healthy(a, must_hold, link)), "")
            self._end_search(link, found, must_hold)

    def _end_search(self, link: _Link, found: str, for_holder: bool) -> None:
        """Moves to the node that was found, and waits until the next search is due."""
        with self._changed:
            link.left_for, link.searched = found, True
            link.searches += 1
            self._changed.notify_all()
            if found:
                link.cancel()
            slow = for_holder and link.searches > QUICK_SEARCHES
            pause = SLOW_SEARCH_INTERVAL if slow else FAILOVER_INTERVAL
            self._changed.wait_for(lambda: self._closed or link.searches == 0, pause)

    def _healthy(self, address: str, must_hold: bool, link: _Link) -> bool:
        """Asks a node whether it would judge and record, and perhaps whether it holds the station. The next search
        tries the holder that it names, but never the link's node: without its database, that takes frames only by a
        camera's newest connection."""
        own_node = link.welcome.node if link.welcome else ""
        hello = pb.InspectRequest(hello=self._hello)
        _stamp(hello.hello.sent, time.monotonic())
        try:
            with self._channel(address) as channel:
                for message in _inspect(channel)(iter([hello.SerializeToString()]), timeout=HELLO_TIMEOUT):
                    welcome = message.welcome
                    if must_hold and welcome.node == own_node:
                        link.own_addresses.add(address)
                    with self._changed:
                        if welcome.holder.node != own_node and welcome.holder.address not in ("", *self._addresses):
                            self._addresses = [*self._addresses, welcome.holder.address]
                    records = not (welcome.cannot_record or welcome.database_unreachable)
                    return self._judges(welcome) and records and (welcome.holder.confirmed or not must_hold)
        except grpc.RpcError as e:
            log.debug("%s: %s", address, e)
        return False

    def _requests(self, link: _Link) -> Iterator[bytes]:
        hello = pb.InspectRequest(hello=self._hello)
        _stamp(hello.hello.sent, time.monotonic())
        yield hello.SerializeToString()
        while True:
            with self._changed:
                while (message := self._next(link)) is None:  # gRPC may ask once more after the stream has ended
                    if self._closed or link.over:
                        return
                    self._changed.wait(WATCHDOG_INTERVAL)
            yield message


def connect(
    *addresses: str,
    line: str,
    station: str,
    camera: str,
    recipe: str = "",
    max_kept: int = 64,
    credential: Path | None = None,
    settable: bool = False,
    settings_view: str = "",
    files: bool = False,
    timeout: float = 10.0,
) -> Camera:
    """Returns a Camera once a node has answered, and only where it knows the recipe. To be used in a `with` statement.

    The arguments are Camera's; timeout is in seconds. NotConnected: no node answered in time. UnknownRecipe: the node
    does not have it.
    """
    connected = Camera(
        list(addresses),
        line=line,
        station=station,
        camera=camera,
        recipe=recipe,
        max_kept=max_kept,
        credential=credential,
        settable=settable,
        settings_view=settings_view,
        files=files,
    )
    try:
        connected._wait(timeout)
    except (NotConnected, UnknownRecipe):
        connected.close(0)
        raise
    return connected


def _ulid() -> str:
    """48 bits of milliseconds and 80 random bits, in Crockford's base 32."""
    n = int(time.time() * 1000) << 80 | int.from_bytes(os.urandom(10), "big")
    return "".join("0123456789ABCDEFGHJKMNPQRSTVWXYZ"[n >> shift & 31] for shift in range(125, -1, -5))
