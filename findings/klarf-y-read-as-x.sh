#!/usr/bin/env bash
# version:  klarfrs 0.2.1
# expected: two readers of one KLARF 1.2 file find the same two defects at the same places of the die
# seen:     klarfrs takes y for x, and the die's column for y, and reads the summary below the list as more defects
# follows:  a review microscope looks where nothing is, and the density of defects is too high. klarf-reader 0.4.3 is
#           right.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-deps --target=py klarfrs==0.2.1 klarf-reader==0.4.3
cat >wafer.klarf <<'KLARF'
FileVersion 1 2;
FileTimestamp 12-23-26 05:00:00;
InspectionStationID "MAKER" "MODEL" "1";
SampleType WAFER;
ResultTimestamp 12-23-26 05:00:00;
LotID "LOT-8";
SampleSize 1 200;
SetupID "SETUP" 12-23-26 05:00:00;
StepID "ETCH";
SampleOrientationMarkType NOTCH;
OrientationMarkLocation DOWN;
DiePitch 1.0000000000e+004 1.0000000000e+004;
DieOrigin 0.0000000000e+000 0.0000000000e+000;
WaferID "01";
Slot 1;
SampleCenterLocation 5.0000000000e+003 5.0000000000e+003;
InspectionTest 1;
AreaPerTest 4.0000000000e+008;
DefectRecordSpec 12 DEFECTID XREL YREL XINDEX YINDEX XSIZE YSIZE DEFECTAREA DSIZE CLASSNUMBER TEST IMAGECOUNT ;
DefectList
 1 1100.0 2200.0 3 4 1.5 1.5 2.25 1.5 0 1 0
 2 3300.0 4400.0 5 6 2.5 2.5 6.25 2.5 0 1 0;
SummarySpec 5 TESTNO NDEFECT DEFDENSITY NDIE NDEFDIE ;
SummaryList
 1 2 5.0000000000e-001 4 2;
EndOfFile;
KLARF
PYTHONPATH=py python3 -W ignore - <<'PY'
import pathlib, sys
import klarfrs
from klarf_reader.klarf import Klarf

right = [(defect.x_rel, defect.y_rel) for defect in Klarf.load_from_file(filepath=pathlib.Path("wafer.klarf")).wafers[0].defects]
seen = [(defect.xrel, defect.yrel) for defect in klarfrs.parse_defects("wafer.klarf")]
print("expected:", right)
print("seen:     klarfrs 0.2.1:", seen)
if right != [(1100, 2200), (3300, 4400)] or seen[0] != (2200, 3) or len(seen) < 3:
    sys.exit("the behaviour has changed")
PY
