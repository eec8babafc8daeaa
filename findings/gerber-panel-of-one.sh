#!/usr/bin/env bash
# version:  gerbonara 1.5.0, and 1.6.3 for newer Pythons
# expected: a Gerber file that steps and repeats one pad 3 by 2 times is read as six pads
# seen:     one pad, without a warning: the command is understood, but what it should repeat is not collected
# follows:  the reference picture of a panel shows its first board alone. Unroll the repeats before, or draw with gerbv.
#           pygerber 2.4.3 reads this panel, but is no remedy: it misdraws ordinary regions without a warning.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py gerbonara==1.5.0 pygerber==2.4.3
cat >panel.gbr <<'GERBER'
%FSLAX46Y46*%
%MOMM*%
%ADD10C,1*%
%SRX3Y2I20J30*%
D10*
X0Y0D03*
%SR*%
M02*
GERBER
PYTHONPATH=py python3 -W always::SyntaxWarning - <<'PY'
import sys
import gerbonara
from pygerber.gerberx3.api.v2 import GerberFile

pads = gerbonara.GerberFile.open("panel.gbr").objects
panel = GerberFile.from_file("panel.gbr").parse().get_info()
width = float(panel.width_mm)
print("expected: 6 pads of 1 mm, 20 mm apart: 41 mm from edge to edge")
print(f"seen:     gerbonara 1.5.0: {len(pads)} pad; pygerber 2.4.3: {width:g} mm from edge to edge")
if len(pads) != 1 or width != 41:
    sys.exit("the behaviour has changed")
PY
