"""What an image's bytes are."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol, cast

from ._proto import inspection_pb2 as pb
from ._proto import types_pb2 as types

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

# The raw pixels that a node takes: PFNC codes, and the bytes of one pixel.
# A test holds this to inspection.PixelFormatsByName, which the camera agent uses.
PIXELS = {
    "Mono8": (0x01080001, 1),
    "RGB8": (0x02180014, 3),
    "RGB8Packed": (0x02180014, 3),
    "BGR8": (0x02180015, 3),
    "BGR8Packed": (0x02180015, 3),
    "BayerGR8": (0x01080008, 1),
    "BayerRG8": (0x01080009, 1),
    "BayerGB8": (0x0108000A, 1),
    "BayerBG8": (0x0108000B, 1),
}


class Array(Protocol):
    """A numpy array. Before Python 3.12, numpy's types do not declare that it is a buffer."""

    @property
    def __array_interface__(self) -> Any: ...


def describe(image: ReadableBuffer | Array, pixels: str, size: tuple[int, int]) -> tuple[pb.FrameHeader, memoryview]:
    """Returns a header that says what the image is, and a view of the caller's buffer.

    A file's format is told by its first bytes. What cannot be an image goes to the node all the same, which records it
    as UNDETERMINED with the reason: the part was there. ValueError: pixels is missing or unknown.
    """
    view = memoryview(cast("ReadableBuffer", image))
    if not pixels:
        if view.ndim > 1:
            raise ValueError(f"an array of {view.shape} is raw pixels: name their order, such as pixels='BGR8'")
        start = view[:8].tobytes() if view.ndim else b""
        if start.startswith(b"\xff\xd8\xff"):
            return pb.FrameHeader(format=types.IMAGE_FORMAT_JPEG), view
        if start.startswith(b"\x89PNG\r\n\x1a\n"):
            return pb.FrameHeader(format=types.IMAGE_FORMAT_PNG), view
        return pb.FrameHeader(), view
    if pixels not in PIXELS:
        raise ValueError(f"pixels={pixels!r} is not taken: use {', '.join(PIXELS)}")
    code, depth = PIXELS[pixels]
    if view.ndim > 1:
        assert view.shape is not None
        size = (view.shape[1], view.shape[0])
    width, height = size
    header = pb.FrameHeader(
        format=types.IMAGE_FORMAT_RAW, pixel_format=code, width=width, height=height, stride=width * depth
    )
    return header, view
