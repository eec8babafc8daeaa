"""Asks a node with KServe's clients. Arguments: gRPC address, HTTP address, the file that ask_triton.py wrote."""

import asyncio
import sys

import numpy as np
from kserve import InferenceGRPCClient, InferenceRESTClient, InferInput, InferRequest, RESTConfig

want = np.load(sys.argv[3])


def request(binary):
    tensor = InferInput("images", list(want["images"].shape), "UINT8")
    tensor.set_data_from_numpy(want["images"], binary_data=binary)
    return InferRequest("pcb-pair", [tensor])


def check(name, response):
    scores = response.get_output_by_name("scores").as_numpy()
    np.testing.assert_allclose(scores, want["scores"], atol=1e-4, strict=True)
    print(f"kserve, {name}: largest difference of a score {np.abs(scores - want['scores']).max():.1e}")


async def main():
    grpc, rest, url = (
        InferenceGRPCClient(sys.argv[1]),
        InferenceRESTClient(RESTConfig(protocol="v2")),
        f"http://{sys.argv[2]}",
    )
    assert await grpc.is_server_live() and await grpc.is_server_ready() and await grpc.is_model_ready("pcb-pair")
    assert (
        await rest.is_server_live(url)
        and await rest.is_server_ready(url)
        and await rest.is_model_ready(url, "pcb-pair")
    )
    for binary in (True, False):
        check(f"gRPC, binary {binary}", await grpc.infer(request(binary)))
        check(f"REST, binary {binary}", await rest.infer(url, request(binary), model_name="pcb-pair"))
    await grpc.close()
    await rest.close()


asyncio.run(main())
