#!/usr/bin/env bash
# version:  paho-mqtt 2.2.0
# expected: a message whose publish returned "not connected" was not sent and will not be
# seen:     with QoS 1 the client keeps it and sends it after the next connect
# follows:  a program that tries again on this error reports a part twice. Count a publish with QoS 1 as taken,
#           whatever it returns.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py paho-mqtt==2.2.0
PYTHONPATH=py python3 - <<'PY'
import queue, socket, sys, threading
import paho.mqtt, paho.mqtt.client as mqtt

arrived, listener = queue.Queue(), socket.create_server(("127.0.0.1", 0))

def broker():  # as much of MQTT 3.1.1 as two short messages need
    stream = listener.accept()[0].makefile("rwb", buffering=0)
    while head := stream.read(2):
        kind, body = head[0] >> 4, stream.read(head[1]) if head[1] else b""
        if kind == 1:
            stream.write(b"\x20\x02\x00\x00")
        if kind == 3:  # topic of one letter, then the message's number, then its text
            stream.write(b"\x40\x02" + body[3:5])
            arrived.put(body[5:].decode())

threading.Thread(target=broker, daemon=True).start()
client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2)
first = client.publish("t", "part 1: FAIL", qos=1).rc
client.connect("127.0.0.1", listener.getsockname()[1])
client.loop_start()
second = client.publish("t", "part 1: FAIL", qos=1).rc  # what a program does after an error
seen = [arrived.get(timeout=60)]
try:
    seen.append(arrived.get(timeout=10))
except queue.Empty:
    pass
client.disconnect()
print("expected: one message, for the first publish failed")
print(f"seen:     paho-mqtt {paho.mqtt.__version__}: publish returned {first!r}, then {second!r}; arrived: {seen}")
if first != mqtt.MQTT_ERR_NO_CONN or len(seen) != 2:
    sys.exit("the behaviour has changed")
PY
