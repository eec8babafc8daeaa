#!/usr/bin/env bash
# Tests the OpenAPI description against a real node from bin/. A Python client that is generated from the served
# description does what an MES does. Then schemathesis looks for 5xx and for responses outside the description.
# Arguments go to schemathesis, such as --include-path-regex ^/v1/settings.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
. scripts/node.sh

python=$(scripts/venv.sh openapi-python-client==0.29.1 schemathesis==4.32.5)
PATH=$(dirname "$python"):$PATH
boards=8

work=$(mktemp -d)
node_pid=
stop() {
  [ -z "$node_pid" ] || { kill "$node_pid" && wait "$node_pid"; } || true
  rm -rf "$work"
}
trap stop EXIT

bin/assay render "$work/set" --boards "$boards" --products 1 >/dev/null
start_node "$work/data" "$work/node.log" bin/assayd --set listen.grpc=127.0.0.1:0 --set listen.http=127.0.0.1:0 \
  --set "node.data_dir=$work/data" --set "recipes.dir=$work/set/recipes"
url=http://$node_http
bin/assay --addr "$node_grpc" status --wait 5m >/dev/null

bin/assay --addr "$node_grpc" stream --recipe rendered-detect --reference test-p00 \
  --line line-1 --station station-1 "$work"/set/images/*.jpg >/dev/null
bin/assay --addr "unix:$work/data/control.sock" keys create tester --role admin \
  --out "$work/tester.assay" >/dev/null 2>&1
key=$("$python" -c 'import json, sys; print(json.load(sys.stdin)["key"])' <"$work/tester.assay")

echo "== A generated client"
openapi-python-client generate --url "$url/openapi.yaml" --config test/openapi/python-client.yaml \
  --meta none --fail-on-warning --output-path "$work/assay_client"
PYTHONPATH=$work "$python" test/openapi/mes_client.py "$url" "$key" "$boards" | tee "$work/client.log"
RESULT_ID=$(tail -n 1 "$work/client.log")
export RESULT_ID

# The event stream is left out, because it has no end. The timeout is long, because one call measures a model.
checks=not_a_server_error,status_code_conformance,content_type_conformance
checks+=,response_headers_conformance,response_schema_conformance
cd "$work"
for values in existing generated; do
  echo "== schemathesis with $values values"
  schemathesis --no-color --config-file "$ASSAY_ROOT/test/openapi/$values.toml" run "$url/openapi.yaml" \
    --header "Authorization: Bearer $key" --checks "$checks" --exclude-operation-id watchResults \
    --phases examples,coverage,fuzzing --max-examples 25 --seed 46 --generation-database none --request-timeout 300 "$@"
done
