// Package plc lets a PLC arm stations and read verdicts, by Modbus TCP or by lines of text. Both interfaces drive the
// handshake of package arming. docs/mes.md has the register map and the commands. The package sees no frame.
package plc
