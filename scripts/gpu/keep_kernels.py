"""Overwrites the kernels for other cards in a CUDA library with zeros: keep_kernels.py FILE 90

The kernels are stored compressed, so they would otherwise make up nearly all of an archive. The library keeps its size
and its layout, and then runs only on cards of the given compute capability.
"""

import mmap
import struct
import sys
from collections.abc import Iterator

# A fat binary begins with a magic number, a version, the size of this header, and the size of its entries.
FAT_BINARY = struct.Struct("<IHHQ")
SIGNATURE = FAT_BINARY.pack(0xBA55ED50, 1, FAT_BINARY.size, 0)[:8]
# An entry's header has its own size, the size of the code that follows, and that code's compute capability.
ENTRY = struct.Struct("<4xIQ12xI")


def kernels(library: mmap.mmap) -> Iterator[tuple[int, slice]]:
    """Yields the compute capability and the position of each piece of device code."""
    start = library.find(SIGNATURE, 0)
    while start >= 0:
        position = start + FAT_BINARY.size
        end = position + FAT_BINARY.unpack_from(library, start)[-1]
        while position < end:
            header_size, code_size, capability = ENTRY.unpack_from(library, position)
            code = slice(position + header_size, position + header_size + code_size)
            yield capability, code
            position = code.stop
        start = library.find(SIGNATURE, end)


def main(path: str, wanted: int) -> None:
    with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as library:
        found = list(kernels(library))
        capabilities = sorted({capability for capability, _ in found})
        if wanted not in capabilities:
            sys.exit(f"{path} has no kernels for {wanted}: choose one of {capabilities}")
        for capability, code in found:
            if capability != wanted:
                library[code] = bytes(code.stop - code.start)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
