"""mosec on a GPU, with the variables of model.py and two more.

DECODERS processes decode the frames in a stage of their own. Without them, each of the WORKERS decodes its own frames.
TILES lists the corners of the tiles of a raw grey frame, as in "0,0;608,0;". The tiles of one frame form one batch.
"""

import json
import os

import cv2
import model
import numpy as np
from mosec import Server, Worker

DECODERS = int(os.environ.get("DECODERS", 0))
TILES = [tuple(map(int, corner.split(","))) for corner in os.environ.get("TILES", "").split(";") if corner]

Planes = list[np.ndarray]


def decode(body: bytes) -> Planes:
    """Returns a frame's planes of bytes, in the order in which the network takes them. A grey frame has one plane."""
    if TILES:
        return [np.frombuffer(body, np.uint8).reshape(model.SPEC.frame_height, model.SPEC.frame_width)]
    planes = list(cv2.split(model.decode(body)))
    return planes[::-1] if model.SPEC.color == "rgb" else planes


class Decoder(Worker):
    def deserialize(self, data: bytes) -> bytes:
        return data

    def forward(self, data: bytes) -> Planes:
        return decode(data)


class Inspector(Worker):
    def __init__(self) -> None:
        self.network = model.Network(len(TILES) or model.BATCH)
        for _ in range(2):  # The first run plans the convolutions, and the second one the memory.
            self.predict([])
        print("a session is warm", flush=True)  # The benchmark counts these lines.

    def deserialize(self, data: bytes) -> Planes:
        return decode(data)

    def forward(self, data: list) -> list:
        if TILES:
            return self.predict_tiles(data[0])
        return self.predict(data) if model.BATCH > 1 else self.predict([data])[0]

    def serialize(self, data: list[float]) -> bytes:
        return json.dumps(data).encode()

    def predict(self, images: list[Planes]) -> list[list[float]]:
        """Always runs a full batch, because the CUDA provider plans its convolutions again whenever a shape changes."""
        for slot, planes in zip(self.network.planes, images, strict=False):
            for plane, values in zip(slot, planes, strict=False):
                if model.SPEC.scale == 1:
                    plane[:] = values
                else:
                    np.multiply(values, np.float32(model.SPEC.scale), out=plane)
            if len(planes) < len(slot):
                slot[1:] = slot[0]
        (outputs,) = self.network.run([model.SPEC.output], self.network.tensor)
        return [self.network.candidates(output) for output in outputs[: len(images)]]

    def predict_tiles(self, frame: np.ndarray) -> list[float]:
        """Moves the candidates of each tile to their place in the frame. Unlike a node, it does not merge them."""
        answers = self.predict([[frame[y : y + model.HEIGHT, x : x + model.WIDTH]] for x, y in TILES])
        moved = [np.reshape(answers[i], (-1, 6)) + np.array([0, 0, x, y, x, y]) for i, (x, y) in enumerate(TILES)]
        return np.concatenate(moved).ravel().tolist()


if __name__ == "__main__":
    server = Server()
    if DECODERS:
        server.append_worker(Decoder, num=DECODERS)
    server.append_worker(Inspector, num=model.WORKERS, max_batch_size=model.BATCH, max_wait_time=model.WAIT_MS)
    server.run()
