#!/usr/bin/env bash
# version:  python-ipc-cfx 0.0.2
# expected: an inspection whose optional lists are left out is read with empty lists
# seen:     a passed inspection gets a measurement whose value is not the expected one, and a failed inspection gets a
#           defect that nobody has reported
# follows:  an MES counts failed measurements on good units. Always write Measurements and DefectsFound, even if they
#           are empty.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py python-ipc-cfx==0.0.2
PYTHONPATH=py python3 - <<'PY'
import sys

from cfx.Production.TestAndInspection.UnitsInspected import UnitsInspected


def read(result, **lists):
    unit = {"UnitIdentifier": "SN-1", "OverallResult": result, "Inspections": [{"Result": result, **lists}]}
    inspection = UnitsInspected(InspectedUnits=[unit]).inspected_units[0].inspections[0]
    failed = sum(m.value != m.expected_value for m in inspection.measurements)
    given = "empty lists" if lists else "no lists"
    print(f"seen:     {result}, {given}: {failed} failed measurements, {len(inspection.defects_found)} defects")
    return failed, len(inspection.defects_found)


print("expected: no failed measurement and no defect, four times")
seen = [read(result, **lists) for lists in ({}, {"Measurements": [], "DefectsFound": []}) for result in ("Passed", "Failed")]
if seen != [(1, 0), (0, 1), (0, 0), (0, 0)]:
    sys.exit("the behaviour has changed")
PY
