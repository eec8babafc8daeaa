"""Serialises a frame with a single copy of its pixels. The protobuf library would copy them four times."""

from __future__ import annotations

from ._proto import inspection_pb2 as pb

_LENGTH_DELIMITED = 2  # protobuf's wire type for bytes and for nested messages


def _varint(n: int) -> bytes:
    out = bytearray()
    while n >= 0x80:
        out.append(n & 0x7F | 0x80)
        n >>= 7
    out.append(n)
    return bytes(out)


def _field_start(number: int, length: int) -> bytes:
    """The tag and the length that precede the contents of a field."""
    return _varint(number << 3 | _LENGTH_DELIMITED) + _varint(length)


class Image:
    """An image's bytes. They are borrowed from the caller's buffer until own() or request() has copied them."""

    def __init__(self, view: memoryview) -> None:
        self._view = view
        self.owned = False
        if not view.c_contiguous:
            self.own()

    def own(self) -> None:
        """Copies borrowed bytes, so that the caller may use its buffer again."""
        if not self.owned:
            self._view, self.owned = memoryview(self._view.tobytes()), True

    def request(self, header: pb.FrameHeader) -> bytes:
        """Returns the serialised InspectRequest. The image then refers to the end of that message, for a resend."""
        size = self._view.nbytes
        frame = pb.Frame(header=header).SerializeToString() + _field_start(pb.Frame.IMAGE_FIELD_NUMBER, size)
        start = _field_start(pb.InspectRequest.FRAME_FIELD_NUMBER, len(frame) + size) + frame
        message = b"".join((start, self._view))
        self._view, self.owned = memoryview(message)[len(start) :], True
        return message
