#!/usr/bin/env bash
# version:  aqdefreader 1.3.0
# expected: a value in a DFQ file belongs to the characteristic whose number it has, wherever it stands in the file
# seen:     if two parts are described before their values, the first part has no value, and the second part has both
# follows:  a product's measurements appear under another product, without limits and without a warning. A writer
#           avoids this by putting each part's values right after its description.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-compile --no-warn-conflicts --target=py \
  aqdefreader==1.3.0 numpy pandas chardet # it does not declare its dependencies
PYTHONPATH=py python3 - <<'PY'
import sys
from aqdefreader import DfqFile

def values(lines):
    parts = DfqFile(["K0100 2", *lines]).get_parts()
    return {p.get_part_no(): [float(m.value) for c in p.get_characteristics() for m in c.get_measurements()] for p in parts}

ring = ["K1001/1 ring", "K2001/1 diameter"]
pin = ["K1001/2 pin", "K2001/2 width"]
right = values([*ring, "K0001/1 24.01", *pin, "K0001/2 3.02"])
seen = values([*ring, *pin, "K0001/1 24.01", "K0001/2 3.02"])
print("expected:", right)
print("seen:    ", seen)
if right != {"ring": [24.01], "pin": [3.02]} or seen != {"ring": [], "pin": [3.02, 24.01]}:
    sys.exit("the behaviour has changed")
PY
