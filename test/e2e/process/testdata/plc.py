"""A PLC's Modbus client, driven by plc_test.go: one command per line in, all input registers as JSON out."""

import itertools
import json
import socket
import struct
import sys

from pymodbus.client import ModbusTcpClient

host, port = sys.argv[1].split(":")
client = ModbusTcpClient(host, port=int(port), timeout=300, retries=0)
# Functions 4, 3 and 23 take turns. The last one also writes the heartbeat.
readers = itertools.cycle(
    [
        lambda: client.read_input_registers(0, count=48, device_id=7),
        lambda: client.read_holding_registers(100, count=48, device_id=7),
        lambda: client.readwrite_registers(read_address=100, read_count=48, write_address=33, values=[0], device_id=7),
    ]
)


def checked(response):
    if response.isError():
        sys.exit(f"exception from the node: {response}")
    return response


for line in sys.stdin:
    command, *args = line.split()
    if command == "cut":  # by RST; the next command connects again
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.close()
        print("[]", flush=True)
        continue
    if command == "request":
        serial = client.convert_to_registers(args[1].ljust(64, "\0"), client.DATATYPE.STRING)
        checked(client.write_registers(0, serial, device_id=7))
        checked(client.write_register(32, int(args[0]), device_id=7))
    if command == "select":
        texts = client.convert_to_registers(args[1].ljust(60, "\0") + args[2].ljust(60, "\0"), client.DATATYPE.STRING)
        checked(client.write_registers(36, [*texts, 0, int(args[0])], device_id=7))
    if command == "withdraw":
        checked(client.write_register(34, int(args[0]), device_id=7))
    print(json.dumps(checked(next(readers)()).registers), flush=True)
