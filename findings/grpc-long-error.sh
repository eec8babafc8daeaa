#!/usr/bin/env bash
# version:  grpcio 1.86.1
# expected: a client gets the code with which the server refused, however long the text beside it
# seen:     the server's code up to 8 KiB of text, RESOURCE_EXHAUSTED from 16 KiB on, in between one of the two by
#           chance. A byte
#           outside ASCII counts three times
# follows:  a refusal for good looks like an overload, and the client tries again. Cut the text, at the server, to 2
#           KiB.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py grpcio==1.86.1
PYTHONPATH=py python3 - <<'PY'
import collections, sys
from concurrent import futures
import grpc

class Refuses(grpc.GenericRpcHandler):
    def service(self, call):
        return grpc.unary_unary_rpc_method_handler(
            lambda text, context: context.abort(grpc.StatusCode.FAILED_PRECONDITION, text.decode()))

server = grpc.server(futures.ThreadPoolExecutor(2), handlers=[Refuses()])
port = server.add_insecure_port("127.0.0.1:0")
server.start()
call = grpc.insecure_channel(f"127.0.0.1:{port}").unary_unary("/inspection/Inspect")

def codes(text):
    seen = collections.Counter()
    for _ in range(100):
        try:
            call(text.encode())
        except grpc.RpcError as refusal:
            seen[refusal.code().name] += 1
    return dict(seen)

print("expected: FAILED_PRECONDITION 100 times, or another code 100 times")
short, middle, long, umlauts = codes("x" * 7000), codes("x" * 12000), codes("x" * 17000), codes("ä" * 2800)
for name, seen in ("7000 letters", short), ("12000 letters", middle), ("17000 letters", long), ("2800 times ä", umlauts):
    print(f"seen:     grpcio {grpc.__version__}, {name}: {seen}")
server.stop(None)
if set(short) != {"FAILED_PRECONDITION"} or len(middle) != 2 or set(long) != {"RESOURCE_EXHAUSTED"} or long != umlauts:
    sys.exit("the behaviour has changed")
PY
