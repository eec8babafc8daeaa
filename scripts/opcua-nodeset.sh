#!/usr/bin/env bash
# Compiles the nodeset of OPC 40100-1 into the library $ASSAY_OPEN62541/vision/libvision.a, unless that is up to date.
# The library has one function; see internal/line/opcua/vision/load.go.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

target=$ASSAY_OPEN62541/vision
tools=$ASSAY_OPEN62541/usr/share/open62541
stamp=$(sha256sum <scripts/opcua-nodeset.sh)
[ "$(cat "$target/stamp" 2>/dev/null)" != "$stamp" ] || exit 0

scripts/npm-file.sh node-opcua-nodesets 2.185.0 package/nodesets/Opc.Ua.MachineVision.NodeSet2.xml \
  3e67454155a9618e0981aa8b3ee248f7a9ee216f9f915b53eb26a69533c0cc62 "$target/nodeset.xml" "the types of OPC 40100-1"
work=$(mktemp -d "$target/part.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"

# The generator of data types wants their dictionary and their ids as files. Both are in the nodeset.
python3 - "$target/nodeset.xml" <<'PYTHON'
import base64, sys
from xml.etree import ElementTree

nodes = {node.get("NodeId"): node for node in ElementTree.parse(sys.argv[1]).getroot()}
with open("types.csv", "w") as ids:
    for node in nodes.values():
        if node.tag.endswith("}UADataType"):
            name = node.get("BrowseName").split(":")[1]
            print(name, node.get("NodeId").split("=")[-1], "DataType", sep=",", file=ids)
            for reference in node.iterfind(".//{*}Reference[@ReferenceType='HasEncoding']"):
                if nodes[reference.text].get("BrowseName") == "Default Binary":
                    print(name + "_Encoding_DefaultBinary", reference.text.split("=")[-1], "Object", sep=",", file=ids)
        value = base64.b64decode(node.findtext("{*}Value/{*}ByteString", ""))
        if b"<opc:TypeDictionary" in value:
            with open("types.bsd", "wb") as dictionary:
                dictionary.write(value)
PYTHON
export PYTHONDONTWRITEBYTECODE=1
python3 "$tools/generate_datatypes.py" --no-builtin --type-bsd=types.bsd --type-csv=types.csv \
  --import="TYPES#$tools/schema/Opc.Ua.Types.bsd" types_vision
python3 "$tools/nodeset_compiler/nodeset_compiler.py" --types-array=UA_TYPES --types-array=UA_TYPES_VISION \
  --existing "$tools/schema/Opc.Ua.NodeSet2.Services.xml" --xml "$target/nodeset.xml" nodeset_vision
cat >vision.c <<'C'
#include "types_vision_generated.c"
#include "nodeset_vision.c"

UA_StatusCode assay_load_vision(void *server, const char *uri, UA_UInt16 index) {
    if (UA_Server_addNamespace(server, uri) != index)
        return UA_STATUSCODE_BADCONFIGURATIONERROR;
    for (size_t i = 0; i < UA_TYPES_VISION_COUNT; i++) {
        UA_TYPES_VISION[i].typeId.namespaceIndex = index;
        UA_TYPES_VISION[i].binaryEncodingId.namespaceIndex = index;
    }
    return nodeset_vision(server);
}
C
# It runs once, at the start, so optimising it would only slow the build.
"${CC:-gcc}" -c -O0 -fPIC -w -I"$ASSAY_OPEN62541/usr/include"{,/open62541} vision.c
ar rcs libvision.a vision.o
mv libvision.a "$target/"
echo "$stamp" >"$target/stamp"
