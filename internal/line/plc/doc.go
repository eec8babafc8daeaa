// Package plc is the handshake between a station and its PLC: request numbers, result slots and the selection of a
// product. Modbus TCP, lines of text and gRPC are its faces. Package arming matches its requests with images.
// docs/reference/plc.md has the register map and the commands. The package sees no frame.
package plc
