#!/usr/bin/env bash
# version:  uModbus 1.0.4 (Python), github.com/goburrow/modbus v0.1.0 (Go)
# expected: after one answer that came too late, the next request is answered as before
# seen:     uModbus takes the late answer for that of the next request, and so on for ever: each register has the
#           value of the one before.
#           goburrow/modbus notices it, and refuses every answer from then on
# follows:  one slow moment of a PLC gives each part the data of another, or stops the line. Connect anew after each
#           time-out.
set -euo pipefail
dir=$(mktemp -d); trap 'kill "${plc:-}" 2>/dev/null; chmod -R u+w "$dir"; rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py umodbus==1.0.4
export GOFLAGS=-mod=mod
go mod init finding 2>/dev/null
go get github.com/goburrow/modbus@v0.1.0 github.com/goburrow/serial@v0.1.0 2>/dev/null
cat >main.go <<'GO'
package main

import (
	"fmt"
	"os"
	"time"

	"github.com/goburrow/modbus"
)

func main() {
	handler := modbus.NewTCPClientHandler(os.Args[1])
	handler.Timeout = 2 * time.Second
	client := modbus.NewClient(handler)
	refused := 0
	for _, register := range []uint16{10, 20, 30, 40} {
		value, err := client.ReadHoldingRegisters(register, 1)
		fmt.Println("seen:     goburrow/modbus v0.1.0: register", register, "value", value, "error:", err)
		if err != nil {
			refused++
		}
		time.Sleep(2 * time.Second)
	}
	if refused != 4 {
		fmt.Println("the behaviour has changed")
		os.Exit(1)
	}
}
GO
go build -o client .

# A PLC whose register N holds N. Its first answer on each connection takes 3 s.
cat >plc.py <<'PY'
import socketserver, struct, time

class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        late = 3
        while head := self.read(7):
            number, _, length, unit = struct.unpack(">HHHB", head)
            register = struct.unpack(">BHH", self.read(length - 1))[1]
            time.sleep(late)
            late = 0
            self.wfile.write(struct.pack(">HHHBBBH", number, 0, 5, unit, 3, 2, register))

    def read(self, n):
        try:
            return self.rfile.read(n)
        except ConnectionResetError:  # the client is gone
            return b""

class PLC(socketserver.ThreadingTCPServer):
    daemon_threads = True

with PLC(("127.0.0.1", 0), Connection) as plc:
    print(plc.server_address[1], flush=True)
    plc.serve_forever()
PY
python3 plc.py >port & plc=$!
until [ -s port ]; do sleep 0.1; done

echo "expected: a time-out for register 10, then 20, 30 and 40"
PYTHONPATH=py python3 - "$(cat port)" <<'PY'
import socket, sys, time
from umodbus.client import tcp

plc = socket.create_connection(("127.0.0.1", int(sys.argv[1])), timeout=2)
seen = []
for register in 10, 20, 30, 40:
    try:
        seen += tcp.send_message(tcp.read_holding_registers(1, register, 1), plc)
    except TimeoutError:
        seen.append("time-out")
    print(f"seen:     uModbus 1.0.4: register {register}, value {seen[-1]}")
    time.sleep(2)
if seen != ["time-out", 10, 20, 30]:
    sys.exit("the behaviour has changed")
PY
./client "127.0.0.1:$(cat port)"
