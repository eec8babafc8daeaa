"""BentoML, as its guide has it: a service class, a worker process for each core, adaptive batches where BATCH is above
1."""

from pathlib import Path
from typing import Annotated

import bentoml
import steel
from bentoml.validators import ContentType

Jpeg = Annotated[Path, ContentType("image/jpeg")]


@bentoml.service(workers=steel.WORKERS, logging={"access": {"enabled": False}}, metrics={"enabled": False})
class Steel:
    def __init__(self):
        self.network = steel.session()

    if steel.BATCH > 1:

        @bentoml.api(batchable=True, max_batch_size=steel.BATCH, max_latency_ms=1000)
        def classify(self, images: list[Jpeg], /) -> list[int]:
            return steel.classify(self.network, [steel.decode(p.read_bytes()) for p in images])
    else:

        @bentoml.api
        def classify(self, image: Jpeg, /) -> int:
            return steel.classify(self.network, [steel.decode(image.read_bytes())])[0]
