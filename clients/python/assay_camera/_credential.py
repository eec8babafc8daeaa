"""What proves to a node who calls: the file that `assay keys create` prints."""

from __future__ import annotations

import json
import os
from typing import Union

import grpc

Path = Union[str, "os.PathLike[str]"]


class Credential:
    """A credential file: addresses, key, and the certificates by which the node is known.

    ValueError: the file is no credential.
    """

    def __init__(self, path: Path) -> None:
        with open(path, "rb") as file:  # given bytes, json reads a byte-order mark and UTF-16, as Windows writes them
            try:
                content = json.load(file)
                self.addresses: list[str] = list(content["addresses"])
                self._key: str = content["key"]
            except (ValueError, KeyError, TypeError):
                raise ValueError(f"{os.fspath(path)} is no credential: it is what 'assay keys create' prints") from None
        self._ca: str = content.get("ca", "")
        self._plain: bool = content.get("plain", False)

    def channel(self, address: str, options: list[tuple[str, int]]) -> grpc.Channel:
        """A channel over TLS that sends the key with each call. Where the address speaks no TLS it is of this machine,
        and no key is needed."""
        if self._plain:
            return grpc.insecure_channel(address, options)
        tls = grpc.ssl_channel_credentials(self._ca.encode())
        return grpc.secure_channel(
            address, grpc.composite_channel_credentials(tls, grpc.access_token_call_credentials(self._key)), options
        )
