"""The plant's own fields of a frame."""

from __future__ import annotations

import re
from typing import Mapping

# The node drops what exceeds its limits, and says why. The client only cuts a text or a list at just beyond the limit,
# because a header of megabytes would end the stream.
MAX_FIELDS = 16
MAX_VALUE = 128

SURROGATE = re.compile("[\ud800-\udfff]")
SUBSTITUTE = "\x1a"  # tells the node that a character has no encoding


def sendable(fields: Mapping[str, object]) -> dict[str, str]:
    """Converts fields to texts that protobuf can send. A faulty field must not keep a part from being inspected."""
    texts = sorted((_text(name), _text(value)) for name, value in fields.items() if value is not None)
    return dict([(name, value) for name, value in texts if value][: MAX_FIELDS + 1])


def _text(value: object) -> str:
    text = value.decode(errors="surrogateescape") if isinstance(value, bytes) else str(value)
    text = text.rstrip("\0 \t\r\n")
    if len(text) > MAX_VALUE:
        text = text[:MAX_VALUE] + "…"
    return SURROGATE.sub(SUBSTITUTE, text)
