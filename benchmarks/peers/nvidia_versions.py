"""Prints the versions of the NVIDIA libraries that a process has loaded: nvidia_versions.py PID"""

import ctypes
import sys
from pathlib import Path


def version_by_property(library: ctypes.CDLL, function: str) -> str:
    """Asks for the properties 0, 1 and 2, which are the major version, the minor version and the patch level."""
    parts = [ctypes.c_int() for _ in range(3)]
    for index, part in enumerate(parts):
        library[function](index, ctypes.byref(part))
    return ".".join(str(part.value) for part in parts)


def main(pid: str) -> None:
    paths = {Path(line.split(maxsplit=5)[-1]) for line in Path(f"/proc/{pid}/maps").read_text().splitlines()}
    by_name = {path.name.partition(".so")[0]: str(path) for path in paths}
    if path := by_name.get("libcudart"):
        version = ctypes.c_int()
        ctypes.CDLL(path).cudaRuntimeGetVersion(ctypes.byref(version))
        print(f"CUDA runtime {version.value // 1000}.{version.value % 1000 // 10}", flush=True)
    for title in ("cuBLAS", "cuDNN"):
        if path := by_name.get("lib" + title.lower()):
            print(title, version_by_property(ctypes.CDLL(path), title.lower() + "GetProperty"), flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
