"""pytriton, as its guide has it: a function bound to Triton, once for each core, with Triton's own dynamic batches."""

import numpy as np
import steel
from pytriton.decorators import batch
from pytriton.model_config import DynamicBatcher, ModelConfig, Tensor
from pytriton.triton import Triton, TritonConfig


def instance():
    network = steel.session()

    @batch
    def classify(image):
        return [np.array(steel.classify(network, [steel.decode(jpeg) for jpeg in image[:, 0]]), np.int32)[:, None]]

    return classify


if __name__ == "__main__":
    config = TritonConfig(
        http_port=steel.PORT, grpc_port=steel.PORT + 1, metrics_port=steel.PORT + 2, http_address="127.0.0.1"
    )
    with Triton(config=config) as triton:
        triton.bind(
            model_name="steel",
            infer_func=[instance() for _ in range(steel.WORKERS)],
            inputs=[Tensor(name="image", dtype=bytes, shape=(1,))],
            outputs=[Tensor(name="class", dtype=np.int32, shape=(1,))],
            config=ModelConfig(
                max_batch_size=steel.BATCH, batcher=DynamicBatcher(max_queue_delay_microseconds=1000 * steel.WAIT_MS)
            ),
        )
        triton.serve()
