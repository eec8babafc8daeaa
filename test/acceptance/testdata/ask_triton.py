"""Asks a node with tritonclient, and compares with ONNX Runtime. Arguments: gRPC address, HTTP address, file to
write."""

import sys

import numpy as np
import onnxruntime
import tritonclient.grpc
import tritonclient.http
from PIL import Image
from tritonclient.utils import InferenceServerException

MODEL = "../../models/pcb-pair/1"
images = np.array(
    [[Image.open(f"{MODEL}/golden/board-{i}{kind}.png").convert("L") for kind in ("", "-reference")] for i in (1, 2)]
)
want = dict(
    zip(
        ["scores", "boxes"],
        onnxruntime.InferenceSession(f"{MODEL}/model.onnx").run(["scores", "boxes"], {"images": images}),
    )
)
assert want["scores"].max() > 0.5
np.savez(sys.argv[3], images=images, **want)


def refused(call, text):
    try:
        call()
    except InferenceServerException as e:
        assert text in str(e), e
    else:
        raise AssertionError(f"no error with {text!r}")


for name, api, address, form in [
    ("gRPC", tritonclient.grpc, sys.argv[1], {}),
    ("HTTP, binary", tritonclient.http, sys.argv[2], {}),
    ("HTTP, JSON", tritonclient.http, sys.argv[2], {"binary_data": False}),
]:
    client = api.InferenceServerClient(address)

    def infer(array, model="pcb-pair", api=api, form=form, client=client, **more):
        tensor = api.InferInput("images", list(array.shape), "UINT8")
        tensor.set_data_from_numpy(array, **form)
        return client.infer(model, [tensor], **more)

    assert client.is_server_live() and client.is_server_ready() and client.is_model_ready("pcb-pair", "1")
    assert "assay" in str(client.get_server_metadata()) and "UINT8" in str(client.get_model_metadata("pcb-pair"))
    config = (
        client.get_model_config("pcb-pair", as_json=True)["config"]
        if name == "gRPC"
        else client.get_model_config("pcb-pair")
    )
    assert config["max_batch_size"] == 8 and config["input"][0]["data_type"] == "TYPE_UINT8", config
    assert list(map(int, config["input"][0]["dims"])) == [2, 640, 640], config
    assert all(
        tuple(map(int, o["dims"])) == want[o["name"]].shape[1:] and o["data_type"] == "TYPE_FP32"
        for o in config["output"]
    )

    got = infer(images, outputs=[api.InferRequestedOutput(output, **form) for output in want])
    for output, values in want.items():
        np.testing.assert_allclose(got.as_numpy(output), values, rtol=1e-4, atol=1e-4, strict=True)
    print(
        f"tritonclient, {name}: largest difference of a score "
        f"{np.abs(got.as_numpy('scores') - want['scores']).max():.1e}"
    )
    refused(lambda: infer(images[:1], "steel"), "models.serve")
    refused(lambda: infer(images[:1, :1]), "send UINT8 [-1 2 640 640]")
    if not form:
        assert len(infer(np.tile(images, (4, 1, 1, 1))).as_numpy("scores")) == 8  # more than gRPC's default of 4 MiB
        refused(
            lambda: infer(np.tile(images, (12, 1, 1, 1))),
            "RESOURCE_EXHAUSTED" if name == "gRPC" else "limits.frame_bytes",
        )
