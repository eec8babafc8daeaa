#!/usr/bin/env bash
# Tests the OpenAPI description against a real node from bin/. A Python client that is generated from the served
# description does what an MES does. Then schemathesis looks for 5xx and for responses outside the description.
# Arguments go to schemathesis, such as --include-path-regex ^/v1/settings.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

python=$(scripts/venv.sh openapi-python-client==0.29.1 schemathesis==4.32.5)
PATH=$(dirname "$python"):$PATH
boards=8

work=$(mktemp -d)
node=
stop() {
  [ -z "$node" ] || { kill "$node" && wait "$node"; } || true
  rm -rf "$work"
}
trap stop EXIT

bin/assay render "$work/set" --boards "$boards" --products 1 >/dev/null
touch "$work/node.log"
bin/assayd --set listen.grpc=127.0.0.1:0 --set listen.http=127.0.0.1:0 \
  --set "node.data_dir=$work/data" --set "recipes.dir=$work/set/recipes" 2>"$work/node.log" &
node=$!

# await COMMAND...: repeats it until it succeeds, for as long as the node runs and five minutes at most.
await() {
  local deadline=$((SECONDS + 300))
  until "$@" >/dev/null 2>&1; do
    if ! kill -0 "$node" || ((SECONDS > deadline)); then
      cat "$work/node.log" >&2
      echo "test-openapi: the node did not get ready; its log is above." >&2
      exit 1
    fi
    sleep 0.2
  done
}
await grep -q 'msg="node is up"' "$work/node.log"
address() { sed -nE "/msg=\"node is up\"/s/.* $1=(\S+).*/\1/p" "$work/node.log"; }
url=http://$(address http)
await curl -fsS "$url/readyz"

bin/assay --addr "$(address grpc)" stream --recipe rendered-detect --reference test-p00 \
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
