#!/usr/bin/env python3
"""Reference images for the filter `antialias`, from Pillow and torchvision on small seeded images:

    apt-get install python3-pil python3-torchvision     # Debian 12: Pillow 9.4.0, torch 1.13.1, torchvision 0.14.1
    python3 triangle_reference.py > triangle_reference.json

Each case is an image, what Pillow's Image.resize(BILINEAR) makes of it, and what torchvision's resize of a tensor with
antialias=True does. letterbox: the same within a border of 114. crop: Resize and CenterCrop of torchvision. Bytes are
in base64, rows without gaps, colour as R, G, B.
"""

import base64
import json

import numpy as np
import PIL
import torch
import torchvision
from PIL import Image
from torchvision.transforms import InterpolationMode
from torchvision.transforms import functional as F


def image(rng, w, h, channels):
    """Noise, a ramp, and lines of one pixel: what filters differ in."""
    y, x = np.mgrid[:h, :w]
    a = np.stack([(x * (3 + c) + y * 5) % 256 for c in range(channels)], axis=-1)
    a = np.where(rng.random((h, w, 1)) < 0.3, rng.integers(0, 256, (h, w, channels)), a)
    a[:, w // 3] = 255
    a[h // 2] = 0
    return a.astype(np.uint8)


def by_pillow(a, size):
    """size is (width, height)."""
    out = np.asarray(Image.fromarray(a[..., 0] if a.shape[2] == 1 else a).resize(size, Image.Resampling.BILINEAR))
    return out.reshape(size[1], size[0], a.shape[2])


def by_torchvision(a, size):
    t = torch.from_numpy(a).permute(2, 0, 1)
    return F.resize(t, [size[1], size[0]], InterpolationMode.BILINEAR, antialias=True).permute(1, 2, 0).numpy()


def letterboxed(resize, a, size):
    h, w = a.shape[:2]
    r = min(size[0] / w, size[1] / h)
    inner = resize(a, (round(w * r), round(h * r)))
    out = np.full((size[1], size[0], a.shape[2]), 114, np.uint8)
    top, left = (size[1] - inner.shape[0]) // 2, (size[0] - inner.shape[1]) // 2
    out[top : top + inner.shape[0], left : left + inner.shape[1]] = inner
    return out


def cropped(resize, a, size):
    """Of square inputs, by torchvision's own arithmetic."""
    h, w = a.shape[:2]
    short = size[0]
    whole = (short, int(short * h / w)) if w <= h else (int(short * w / h), short)
    t = torch.from_numpy(resize(a, whole).copy()).permute(2, 0, 1)
    return F.center_crop(t, [size[1], size[0]]).permute(1, 2, 0).numpy()


def text(a):
    return base64.b64encode(np.ascontiguousarray(a).tobytes()).decode()


def main():
    ways = {"stretch": lambda resize, a, size: resize(a, size), "letterbox": letterboxed, "crop": cropped}
    rng = np.random.default_rng(20)
    cases = []
    for way, w, h, to_w, to_h, channels in [
        ("stretch", 75, 60, 10, 8, 1),  # 7.5 to 1
        ("stretch", 67, 41, 21, 11, 3),
        ("stretch", 40, 30, 20, 15, 3),  # 2 to 1
        ("stretch", 53, 47, 50, 45, 1),
        ("stretch", 400, 5, 3, 5, 1),  # one axis alone, 133 to 1
        ("stretch", 5, 200, 7, 4, 3),  # one grows, one shrinks
        ("stretch", 13, 9, 40, 31, 3),  # both grow
        ("stretch", 1, 1, 4, 3, 1),
        ("stretch", 33, 21, 1, 1, 3),
        ("stretch", 110, 30, 52, 14, 1),
        ("letterbox", 60, 35, 24, 24, 3),
        ("letterbox", 41, 83, 24, 30, 1),
        ("crop", 71, 37, 16, 16, 3),
        ("crop", 45, 77, 20, 20, 1),
    ]:
        a = image(rng, w, h, channels)
        size = (to_w, to_h)
        cases.append(
            {
                "resize": way,
                "width": w,
                "height": h,
                "to_width": to_w,
                "to_height": to_h,
                "channels": channels,
                "picture": text(a),
                "pillow": text(ways[way](by_pillow, a, size)),
                "torchvision": text(ways[way](by_torchvision, a, size)),
            }
        )
    versions = {"pillow": PIL.__version__, "torch": torch.__version__, "torchvision": torchvision.__version__}
    print(json.dumps({"versions": versions, "cases": cases}, indent=1))


main()
