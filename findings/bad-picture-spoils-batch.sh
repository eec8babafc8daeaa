#!/usr/bin/env bash
# version:  mosec 0.9.8, LitServe 0.2.19
# expected: a picture that cannot be decoded is refused alone: each is decoded by a call of its own, before the batch is
# judged seen:     the good pictures that are in the batch with it are refused too, in the same words: 422, "bad
# picture" follows:  a client drops good pictures instead of sending them again. Raise nothing there: return None, and
# answer for it at the end.
set -euo pipefail
dir=$(mktemp -d); pids=(); trap 'kill -- "${pids[@]/#/-}" 2>/dev/null || true; wait; rm -rf "$dir"' EXIT; cd "$dir"

python3 -m venv py
py/bin/pip install -q --disable-pip-version-check mosec==0.9.8 litserve==0.2.19
cat >with_mosec.py <<'PY'
from mosec import Server, ValidationError, Worker
class Judge(Worker):
    def deserialize(self, data):
        if b"broken" in data:
            raise ValidationError("bad picture")
        return data
    def forward(self, batch):
        return ["PASS" for _ in batch]
server = Server()
server.append_worker(Judge, max_batch_size=4, max_wait_time=1000)
server.run()
PY
cat >with_litserve.py <<'PY'
import sys, fastapi, litserve
class Judge(litserve.LitAPI):
    def decode_request(self, request):
        if request["picture"] == "broken":
            raise fastapi.HTTPException(422, "bad picture")
        return request
    def predict(self, batch):
        return ["PASS" for _ in batch]
if __name__ == "__main__":
    litserve.LitServer(Judge(max_batch_size=4, batch_timeout=1), accelerator="cpu").run(port=int(sys.argv[2]), generate_client_file=False)
PY
send() { # URL PICTURE...: sends them all at once, and prints each one's status
  local url=$1 calls=(); shift
  for picture in "$@"; do
    curl -s -o /dev/null -w '%{http_code} ' -H 'Content-Type: application/json' -d "{\"picture\": \"$picture\"}" "$url" & calls+=($!)
  done
  wait "${calls[@]}"
}
answers() { # SERVER PATH: what four pictures get, one of which is broken
  local port; port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
  setsid py/bin/python "$1.py" --port "$port" >"$1.log" 2>&1 & pids+=($!)
  until [ "$(send "http://127.0.0.1:$port$2" good)" = "200 " ]; do kill -0 "${pids[-1]}"; sleep 0.2; done
  send "http://127.0.0.1:$port$2" good good broken good
}
answers with_mosec /inference >mosec; answers with_litserve /predict >litserve
echo "expected: 422 for the broken picture, 200 for the three good ones"
echo "seen:     mosec 0.9.8: $(cat mosec); LitServe 0.2.19: $(cat litserve)"
[ "$(cat mosec litserve)" = "422 422 422 422 422 422 422 422 " ] || { echo "the behaviour has changed" >&2; exit 1; }
