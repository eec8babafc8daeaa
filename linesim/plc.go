package linesim

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/simonvetter/modbus"
)

// The register map, as a PLC programmer copies it from the guide.
const (
	serialWords = 32 // holding registers, followed by the request number
	inAlarms    = 2
	inArmed     = 3
	inSlots     = 16
	slots       = 8
	slotWords   = 4 // number, verdict, flags, defects
	flagOK      = 1
)

// scanPause is the pause between two reads of the input registers.
const scanPause = time.Millisecond

// PLC is a Modbus TCP client of unit 1. It handles one part at a time.
type PLC struct {
	client  *modbus.ModbusClient
	trigger Trigger
	number  uint16
}

// DialPLC connects to a node's plc.modbus.listen. Close must be called.
func DialPLC(addr string, trigger Trigger) (*PLC, error) {
	client, err := modbus.NewClient(&modbus.ClientConfiguration{URL: "tcp://" + addr, Timeout: time.Minute})
	if err == nil {
		err = client.Open()
	}
	if err != nil {
		return nil, fmt.Errorf("connect the PLC: %w", err)
	}
	return &PLC{client: client, trigger: trigger}, nil
}

// Inspect requests a part, triggers the cameras once the station is armed, and reads the part's slot.
func (p *PLC) Inspect(ctx context.Context, serial string) (Outcome, error) {
	p.number = max(p.number+1, 1)
	request := make([]byte, 2*serialWords)
	copy(request, serial)
	if err := p.client.WriteRawBytes(0, binary.BigEndian.AppendUint16(request, p.number)); err != nil {
		return Outcome{}, fmt.Errorf("request part %s: %w", serial, err)
	}
	if _, err := p.await(ctx, inArmed, p.number); err != nil {
		return Outcome{}, err
	}
	if err := p.trigger(ctx, serial); err != nil {
		return Outcome{}, err
	}
	slot := inSlots + slotWords*int(p.number%slots)
	in, err := p.await(ctx, slot, p.number)
	return Outcome{Good: err == nil && in[slot+2] == flagOK, At: time.Now()}, err
}

// AwaitAlarms waits until the alarm register has exactly these bits.
func (p *PLC) AwaitAlarms(ctx context.Context, bits uint16) error {
	_, err := p.await(ctx, inAlarms, bits)
	return err
}

// await returns all input registers as soon as one of them has a value.
func (p *PLC) await(ctx context.Context, register int, want uint16) ([]uint16, error) {
	for {
		in, err := p.client.ReadRegisters(0, inSlots+slots*slotWords, modbus.INPUT_REGISTER)
		if err != nil || in[register] == want {
			return in, err
		}
		select {
		case <-time.After(scanPause):
		case <-ctx.Done():
			return nil, fmt.Errorf("input register %d is %d, not %d: %w", register, in[register], want, ctx.Err())
		}
	}
}

// Close closes the connection.
func (p *PLC) Close() error { return p.client.Close() }
