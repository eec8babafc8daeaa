"""LitServe, as its guide has it: a LitAPI, a worker process for each core, batches where max_batch_size is above 1."""

from typing import Annotated

import litserve
import steel
from fastapi import Body


class Steel(litserve.LitAPI):
    def setup(self, device):
        self.network = steel.session()

    def decode_request(self, request: Annotated[bytes, Body(media_type="image/jpeg")]):
        return steel.decode(request)

    def batch(self, inputs):
        return inputs

    def unbatch(self, output):
        return output

    def predict(self, x):
        return steel.classify(self.network, x) if steel.BATCH > 1 else steel.classify(self.network, [x])[0]

    def encode_response(self, output):
        return {"class": output}


if __name__ == "__main__":
    api = Steel(max_batch_size=steel.BATCH, batch_timeout=steel.WAIT_MS / 1000 if steel.BATCH > 1 else 0)
    server = litserve.LitServer(api, accelerator="cpu", workers_per_device=steel.WORKERS)
    server.run(host="127.0.0.1", port=steel.PORT, log_level="warning", generate_client_file=False)
