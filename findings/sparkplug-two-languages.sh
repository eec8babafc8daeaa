#!/usr/bin/env bash
# version:  sparkplug-payload 1.0.3 (Eclipse Tahu, JavaScript), pysparkplug 0.6.1 (Python)
# expected: a Sparkplug B message that one language writes is read alike by the other
# seen:     JavaScript reads an Int16 of -5 as 65531, and no value at all in NDATA, which leaves the type out as
#           Sparkplug 3.0 says
# follows:  an offset of -5 becomes a gross error, and a dashboard stays empty. Send Int32, and its type with each
#           value.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py pysparkplug==0.6.1
npm install --silent --no-audit --no-fund --prefix . sparkplug-payload@1.0.3 >npm.log 2>&1
PYTHONPATH=py python3 - >messages <<'PY'
import pysparkplug as sparkplug

for kind in sparkplug.NBirth, sparkplug.NData:
    for size in "INT16", "INT32":
        offset = sparkplug.Metric(timestamp=1, name="offset", datatype=sparkplug.DataType[size], value=-5)
        print(kind.__name__, size, kind(timestamp=1, seq=0, metrics=(offset,)).encode().hex())
PY
cat >read.js <<'JS'
const { decodePayload } = require("sparkplug-payload").get("spBv1.0");
const lines = require("fs").readFileSync("messages", "utf8").trim().split("\n");
console.log("expected: -5 four times");
const seen = lines.map((line) => {
  const [kind, size, message] = line.split(" ");
  const { value } = decodePayload(Buffer.from(message, "hex")).metrics[0];
  console.log(`seen:     ${kind}, ${size}: ${value}`);
  return String(value);
});
if (seen.join() !== "65531,-5,null,null") {
  console.log("the behaviour has changed");
  process.exit(1);
}
JS
node read.js
