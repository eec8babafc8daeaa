"""The videos of eval_belt.py: real belts with their faults, rendered belts, and an IP camera that plays one."""

import contextlib
import dataclasses
import json
import math
import pathlib
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator

import cv2
import numpy as np

Box = tuple[float, float, float, float]
CLIP_SIDE = 240
QUARTER_TURNS = {"right": 0, "down": 1, "left": 2, "up": 3}  # counterclockwise, after which the belt runs to the right


def encode(frame: np.ndarray, quality: int = 92) -> bytes:
    return cv2.imencode(".jpg", frame, [cv2.IMWRITE_JPEG_QUALITY, quality])[1].tobytes()


def write_video(path: pathlib.Path, frames: Iterable[bytes], rate: float, dropped: str = "0") -> pathlib.Path:
    """Writes JPEG files as a video. The frames n for which FFmpeg's expression dropped is true leave a gap in time."""
    command = ["ffmpeg", "-v", "error", "-y", "-f", "image2pipe", "-framerate", f"{rate:.3f}", "-c:v", "mjpeg"]
    command += ["-i", "-", "-c", "copy", "-bsf:v", "noise=amount=0:drop=" + dropped.replace(",", r"\,"), str(path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as ffmpeg:
        assert ffmpeg.stdin
        for frame in frames:
            ffmpeg.stdin.write(frame)
    if ffmpeg.returncode:
        raise RuntimeError(f"ffmpeg could not write {path}")
    return path


def write_labels(path: pathlib.Path, boxes: dict[int, list[Box]]) -> pathlib.Path:
    """Writes the boxes of some frames of a video in the COCO format."""
    pairs = [(frame, box) for frame, of_frame in boxes.items() for box in of_frame]
    coco = {
        "images": [{"id": frame, "file_name": f"frame_{frame:06}.jpg"} for frame in boxes],
        "categories": [{"id": 1, "name": "part"}],
        "annotations": [
            {"id": i, "image_id": frame, "category_id": 1, "bbox": [x1, y1, x2 - x1, y2 - y1]}
            for i, (frame, (x1, y1, x2, y2)) in enumerate(pairs, 1)
        ],
    }
    path.write_text(json.dumps(coco))
    return path


class RealBelt:
    """A real video with its labels. These are in the coordinates of a clip, which benchmarks/belts.md describes."""

    def __init__(self, name: str, video: pathlib.Path, labels: pathlib.Path) -> None:
        about, boxes, truth = (
            json.loads((labels / f"{n}.json").read_text())[name] for n in ("videos", "labels", "truth")
        )
        self.name = name
        self.direction = about["moves"]
        first, end = about.get("frames", (0, math.inf))
        step = about.get("step", 1)
        capture = cv2.VideoCapture(str(video))
        self.rate = round(capture.get(cv2.CAP_PROP_FPS) / step, 3)
        self.frames = []
        number = 0
        while number < end and (frame := capture.read()[1]) is not None:
            if number >= first and (number - first) % step == 0:
                self.frames.append(encode(frame))
                height, width = frame.shape[:2]
            number += 1
        self.box = [int(share * side) for share, side in zip(about["box"], [width, height] * 2, strict=True)]
        self.size = np.subtract(self.box[2:], self.box[:2])
        self.scale = min(CLIP_SIDE / self.size.max(), 1)
        turns = QUARTER_TURNS[self.direction]
        self.length = self.size[turns % 2] * self.scale
        self.labels = {int(n): [self.to_frame(box) for box in of] for n, of in boxes.items()}
        self.parts, self.cut_off = truth["parts"], truth["cut_off"]
        self.half_frames, self.half_px = truth["half"]
        # The distance in px of the clip that a part travels in a frame, and the frames in which it crosses the box.
        self.speed = self.fit_speed(boxes)
        self.crossing = self.length / self.speed

    def fit_speed(self, boxes: dict[str, list[Box]]) -> float:
        """Returns the speed that best carries the labelled boxes to the crossings of the truth."""
        rows = [(int(n), (x1 + x2) / 2, (y1 + y2) / 2, x2 - x1) for n, of in boxes.items() for x1, y1, x2, y2 in of]
        whole = [row for row in rows if row[3] / 2 + 1 < row[1] < self.length - row[3] / 2 - 1]
        frame, x, y, length = np.transpose(whole)

        def misfit(speed: float) -> float:
            crossings = np.column_stack([frame + (self.length / 2 - x) / speed, y])
            distances = abs(crossings[:, None] - self.parts) / [self.half_frames, self.half_px]
            return np.minimum(distances.max(axis=2).min(axis=1), 1).sum()

        return min(np.median(length) / (2 * self.half_frames) * np.geomspace(0.5, 2, 141), key=misfit)

    def to_clip(self, x: float, y: float) -> tuple[float, float]:
        x, y = (x - self.box[0]) * self.scale, (y - self.box[1]) * self.scale
        width, height = self.size * self.scale
        for _ in range(QUARTER_TURNS[self.direction]):
            x, y, width, height = y, width - x, height, width
        return x, y

    def to_frame(self, box: Box) -> Box:
        origin = np.array(self.to_clip(0, 0))
        axes = np.column_stack([self.to_clip(1, 0) - origin, self.to_clip(0, 1) - origin])
        corners = np.linalg.solve(axes, (np.reshape(box, (2, 2)) - origin).T).T
        return (*corners.min(axis=0).tolist(), *corners.max(axis=0).tolist())


@dataclasses.dataclass
class RenderedPart:
    start: float  # the x of its centre in frame 0
    lane: float
    seed: int
    is_defective: bool


class RenderedBelt:
    """Round biscuits on a grey belt that runs to the right."""

    rate = 30
    direction = "right"

    def __init__(self, size: tuple[int, int], side: int, step: float, parts: list[RenderedPart]) -> None:
        self.width, self.height = size
        self.box = [0, 0, *size]
        self.side, self.step, self.parts = side, step, parts
        random = np.random.default_rng(0)
        self.belt = cv2.GaussianBlur(random.normal(70, 25, (self.height, 900, 1)), (0, 0), 1.5).astype(np.uint8)
        self.noise = random.integers(0, 5, (self.height + 64, self.width, 3), dtype=np.uint8)
        self.sprites: dict[int, tuple[np.ndarray, np.ndarray]] = {}

    @classmethod
    def mixed(cls, count: int, defective: float, seed: int) -> "RenderedBelt":
        """Returns a belt with rows of one to three parts, which almost touch."""
        random = np.random.default_rng(seed)
        bad = set(random.choice(count, round(count * defective), replace=False).tolist())
        parts: list[RenderedPart] = []
        start = -50.0
        while len(parts) < count:
            top = random.uniform(50, 120)
            for place in range(min(int(random.integers(1, 4)), count - len(parts))):
                x = start + random.uniform(-4, 4)
                parts.append(RenderedPart(x, top + 83 * place, seed * 100_000 + len(parts), len(parts) in bad))
            start -= random.uniform(92, 130)
        return cls((480, 340), 80, 16, parts)

    @classmethod
    def two_lanes(cls, seconds: int) -> "RenderedBelt":
        """Returns a belt in 1280 x 720 with five parts of 120 px a second. Its second half of frames can be looped."""
        count = 5 * seconds
        parts = [RenderedPart(-100 - 90 * i, 250 + 220 * (i % 2), i % count, False) for i in range(2 * count + 2)]
        return cls((1280, 720), 120, 15, parts)

    def frame_count(self) -> int:
        return math.ceil((self.width - self.parts[-1].start) / self.step)

    def boxes(self, frame: int) -> list[Box]:
        half = self.side / 2
        centres = [(part.start + self.step * frame, part.lane) for part in self.parts]
        boxes = [(max(x - half, 0), y - half, min(x + half, self.width), y + half) for x, y in centres]
        return [box for box in boxes if box[2] - box[0] > self.side / 8]

    def sprite(self, part: RenderedPart) -> tuple[np.ndarray, np.ndarray]:
        """Returns a part's pixels and their opacity."""
        random = np.random.default_rng(part.seed)
        side = self.side
        y, x = np.mgrid[:side, :side] - (side - 1) / 2
        radius = np.hypot(x, y) / (side / 2)
        grain = cv2.GaussianBlur(random.normal(0, 14, (side, side)), (0, 0), 1)
        pixels = (np.array([110, 175, 220]) * random.uniform(0.96, 1.04) * (1 - 0.2 * radius**4)[..., None]) + grain[
            ..., None
        ]
        pixels = np.clip(pixels, 0, 255).astype(np.uint8)
        turn = random.uniform(0, math.tau)

        def point(share: float, angle: float) -> tuple[int, int]:
            return round(side / 2 * (1 + share * math.cos(angle))), round(side / 2 * (1 + share * math.sin(angle)))

        for hole in range(6):
            cv2.circle(pixels, point(0.5, turn + hole * math.tau / 6), side // 30, (70, 120, 160), -1, cv2.LINE_AA)
        if part.is_defective and part.seed % 2:  # a burnt spot
            cv2.circle(pixels, point(random.uniform(0, 0.6), turn), side // 8, (25, 30, 45), -1, cv2.LINE_AA)
        elif part.is_defective:  # a crack
            cv2.line(pixels, point(0.85, turn), point(0.6, turn + 2.6), (30, 45, 60), side // 20, cv2.LINE_AA)
        return pixels, np.clip((0.98 - radius) * side / 2, 0, 1)[..., None]

    def frames(self, first: int = 0, end: int | None = None) -> Iterator[bytes]:
        starts = np.array([part.start for part in self.parts])
        side = self.side
        for frame in range(first, end or self.frame_count()):
            travel = round(self.step * frame)
            belt = np.take(self.belt, np.arange(-side, self.width + side) - travel, axis=1, mode="wrap")
            image = cv2.cvtColor(belt, cv2.COLOR_GRAY2BGR)
            shown = np.flatnonzero(abs(starts + travel - self.width / 2) < (self.width + side) / 2 - 1).tolist()
            self.sprites = {i: self.sprites.get(i) or self.sprite(self.parts[i]) for i in shown}
            for i, (pixels, opacity) in self.sprites.items():
                left, top = round(starts[i] + travel + side / 2), round(self.parts[i].lane - side / 2)
                under = image[top : top + side, left : left + side]
                under[:] = pixels * opacity + under * (1 - opacity)
            yield encode(cv2.add(image[:, side:-side], self.noise[frame % 64 :][: self.height]), 85)


def rtp_packets(jpeg: bytes, size: tuple[int, int]) -> list[bytes]:
    """Cuts a JPEG file of OpenCV into the payloads of RFC 2435, with its quantisation tables."""
    tables = b""
    at = 2
    while True:
        marker, length = struct.unpack_from(">HH", jpeg, at)
        if marker == 0xFFDB:
            tables += jpeg[at + 5 : at + 2 + length]
        at += 2 + length
        if marker == 0xFFDA:
            break
    scan = jpeg[at:]
    payloads = []
    for offset in range(0, len(scan), 1200):
        header = struct.pack(">IBBBB", offset, 1, 255, size[0] // 8, size[1] // 8)
        if offset == 0:
            header += struct.pack(">HH", 0, len(tables)) + tables
        payloads.append(header + scan[offset : offset + 1200])
    return payloads


@contextlib.contextmanager
def ip_camera(frames: list[bytes], size: tuple[int, int], rate: int) -> Iterator[str]:
    """Plays JPEG files in a loop to one client at a time, by RTSP over TCP on a loopback port. Yields the URL."""
    packets = [rtp_packets(frame, size) for frame in frames]
    writing = threading.Lock()

    def play(connection: socket.socket) -> None:
        began = time.monotonic()
        sequence = frame = 0
        with contextlib.suppress(OSError):
            while True:
                time.sleep(max(began + frame / rate - time.monotonic(), 0))
                payloads = packets[frame % len(packets)]
                data = bytearray()
                for payload in payloads:
                    kind = 26 | 0x80 * (payload is payloads[-1])
                    data += struct.pack(">cBH", b"$", 0, 12 + len(payload))
                    data += struct.pack(">BBHII", 0x80, kind, sequence % 65536, frame * 90_000 // rate, 1) + payload
                    sequence += 1
                with writing:
                    connection.sendall(data)
                frame += 1

    def accept(server: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:  # An agent that has fallen behind connects again.
                serve(server.accept()[0])

    def serve(connection: socket.socket) -> None:
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as requests:
            while first := requests.read(1):
                if first == b"$":  # a report of RTCP
                    requests.read(struct.unpack(">BH", requests.read(3))[1])
                    continue
                method = (first + requests.readline()).split()[0]
                headers = dict(line.decode().strip().split(": ", 1) for line in iter(requests.readline, b"\r\n"))
                body = "v=0\r\ns=belt\r\nm=video 0 RTP/AVP 26\r\na=control:video\r\n" if method == b"DESCRIBE" else ""
                reply = f"RTSP/1.0 200 OK\r\nCSeq: {headers['CSeq']}\r\nSession: 1\r\nContent-Type: application/sdp\r\n"
                reply += f"Transport: RTP/AVP/TCP;unicast;interleaved=0-1\r\nContent-Length: {len(body)}\r\n\r\n{body}"
                with writing:
                    connection.sendall(reply.encode())
                if method == b"PLAY":
                    threading.Thread(target=play, args=[connection], daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=accept, args=[server], daemon=True).start()
        yield f"rtsp://127.0.0.1:{server.getsockname()[1]}/belt"
