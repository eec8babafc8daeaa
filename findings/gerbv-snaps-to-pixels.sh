#!/usr/bin/env bash
# version:  gerbv 2.9.6
# expected: with --antialias, copper that is 1.5 px wide gets grey edges and keeps its width
# seen:     at 10 px/mm a track and a region of 0.15 mm are both 0.20 mm wide: the geometry is rounded to whole pixels
# follows:  copper in a rendered template can be a pixel off. Do not measure widths in it.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

# gerbv, and those of its libraries that this machine lacks.
mkdir partial
apt-get -qq -y --download-only --reinstall --no-install-recommends -o Debug::NoLocking=1 -o Dir::Cache::archives="$dir" \
  install 'gerbv=2.9.6-*' 2>/dev/null
for deb in *.deb; do dpkg-deb -x "$deb" root; done
python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --target=py pillow==11.0.0
render() {
  printf '%s\n' '%FSLAX43Y43*%' '%MOMM*%' '%ADD10C,0.15*%' 'D10*' 'G01*' "${@:2}" 'M02*' >"$1.gbr"
  LC_ALL=C LD_LIBRARY_PATH=root/usr/lib:root/usr/lib/x86_64-linux-gnu root/usr/bin/gerbv --export=png --output="$1.png" \
    --dpi=254 --antialias --border=0 --foreground='#ffffffff' --background='#000000' --origin=0x0 --window_inch=1x1 "$1.gbr"
}
render track 'X0Y5000D02*' 'X20000D01*'
render region 'G36*' 'X0Y4925D02*' 'X20000D01*' 'Y5075D01*' 'X0D01*' 'Y4925D01*' 'G37*'
PYTHONPATH=py python3 - <<'PY'
import sys
from PIL import Image

def width(name):
    column = Image.open(name + ".png").convert("L").crop((100, 0, 101, 254))
    return f"{sum(column.tobytes()) / 255 / 10:.2f}"

print("expected: track and region 0.15 mm wide")
print(f"seen:     gerbv 2.9.6: track {width('track')} mm, region {width('region')} mm")
if (width("track"), width("region")) != ("0.20", "0.20"):
    sys.exit("the behaviour has changed")
PY
