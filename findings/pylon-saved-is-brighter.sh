#!/usr/bin/env bash
# version:  pypylon 26.10 with its camera emulator
# expected: a 10-bit frame that pylon saves as PNG or TIFF has the values that the program got from the camera
# seen:     the file's values are 64 times as large (16 times for 12 bits), while pylon's own conversion to Mono16
#           leaves them as they are
# follows:  a model trained on saved pictures sees black ones when it runs on the camera. Divide by 64, or by 16.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py \
  pypylon==26.10 numpy==2.4.6 pillow==13.0.0
PYLON_CAMEMU=1 PYTHONPATH=py python3 - <<'PY'
import sys
import numpy
from PIL import Image
from pypylon import pylon

camera = pylon.InstantCamera(pylon.TlFactory.GetInstance().CreateFirstDevice())
camera.Open()
converter = pylon.ImageFormatConverter()
converter.OutputPixelFormat = pylon.PixelType_Mono16
print("expected: the same maximum four times")
seen = []
for bits in 10, 12:
    camera.PixelFormat.Value = f"Mono{bits}"
    with camera.GrabOne(5000) as grab:
        frame, wide = grab.Array, converter.Convert(grab).Array
        pylon.ImagePersistence.Save(pylon.ImageFileFormat_Png, "saved.png", grab)
        pylon.ImagePersistence.Save(pylon.ImageFileFormat_Tiff, "saved.tif", grab)
    png, tiff = (numpy.asarray(Image.open(name)).astype(int) for name in ("saved.png", "saved.tif"))
    times = 1 << 16 - bits
    seen += [(wide == frame).all(), (png == frame.astype(int) * times).all(), (tiff == png).all(), frame.max() > 0]
    print(f"seen:     Mono{bits}: frame {frame.max()}, as Mono16 {wide.max()}, PNG {png.max()}, TIFF {tiff.max()}")
if not all(seen):
    sys.exit("the behaviour has changed")
PY
