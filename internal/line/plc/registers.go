package plc

import (
	"math"

	"github.com/assay-vision/assay/inspection"
)

// Addresses of the holding registers, which the PLC writes.
const (
	HoldingSerial    = 0 // 32 registers
	HoldingRequest   = 32
	HoldingHeartbeat = 33
	HoldingWithdraw  = 34
	HoldingCount     = 35
)

const serialRegisters = HoldingRequest - HoldingSerial

// HoldingInputs is where the input registers can be read as holding registers, by clients without function 4.
const HoldingInputs = 100

// Addresses of the input registers, which the node writes.
const (
	InputHeartbeat = 0
	InputReady     = 1
	InputAlarms    = 2
	InputArmed     = 3
	InputParts     = 4 // 32 bits, high word first
	InputNG        = 6 // 32 bits, high word first
	InputEcho      = 8
	InputSlots     = 16
	InputCount     = InputSlots + Slots*SlotSize
)

// Request n is answered in slot n mod Slots. A slot holds number, verdict, flags and defect count.
const (
	Slots    = 8
	SlotSize = 4
)

// The flags of a slot.
const (
	FlagOK = 1 << iota
	FlagNG
	FlagError
)

// partRequest is one request of the PLC. Requests are compared by pointer, because numbers are reused.
type partRequest struct {
	number        uint16
	order         uint64
	serial        string
	protocolError string // the PLC's mistake; if set, the slot never shows OK
	state         inspection.ArmState

	warning string // about the serial's format; it does not reject the part
}

// registers is the memory of one station: a pure state machine that turns writes into requests, and their states into
// input registers.
type registers struct {
	format      StringFormat
	formatCheck formatCheck

	holding     [HoldingCount]uint16
	serialKnown bool // the serial was written since the node started, and by the PLC that is in control
	slots       [Slots]*partRequest
	last, armed *partRequest
	requests    uint64
	parts, ng   uint32
}

// write stores holding registers, which must be in range. It returns the request that they make, or nil.
func (r *registers) write(address int, values []uint16) *partRequest {
	copy(r.holding[address:], values)
	r.serialKnown = r.serialKnown || address == HoldingSerial
	if address > HoldingRequest || address+len(values) <= HoldingRequest {
		return nil
	}
	raw := r.serialBytes()
	serial, serialErr := r.format.decode(raw)
	p := &partRequest{
		number: r.holding[HoldingRequest],
		order:  r.requests,
		serial: serial,
	}
	switch {
	case p.number == 0:
		for i := range r.slots {
			r.replace(i, nil)
		}
		r.last = nil
		r.armed = nil
		return nil
	case r.last != nil && r.last.number == p.number && r.last.serial == p.serial: // a retry, or a cyclic write
		return nil
	}
	slot := int(p.number % Slots)
	switch old := r.slots[slot]; {
	case old != nil && old.number == p.number: // either part may be the one at the gate
		p.protocolError = "the number was used for two parts: change serial and number together, " +
			"and write 0 after a restart"
	case !r.serialKnown:
		p.protocolError = "no serial was written: write registers 0 to 32 in one request, " +
			"with zeros for a part without a serial"
	case serialErr != nil:
		p.protocolError = serialErr.Error()
	}
	p.warning = r.formatCheck.observe(r.format, raw)
	if r.armed != nil && r.armed.number == p.number {
		r.armed = nil
	}
	r.replace(slot, p)
	r.last = p
	r.requests++
	return p
}

// serialBytes returns the serial registers in the order of the string, or zeros if their content is unknown.
func (r *registers) serialBytes() []byte {
	if !r.serialKnown {
		return make([]byte, 2*serialRegisters)
	}
	return r.format.unpack(r.holding[HoldingSerial:HoldingRequest])
}

func (r *registers) replace(slot int, p *partRequest) {
	if old := r.slots[slot]; old != nil { // if it has no verdict, it counts as NG
		r.update(old, inspection.ArmState{Phase: inspection.ArmDecided}, false)
	}
	r.slots[slot] = p
}

// byNumber returns the request with a number, or nil if no slot has it.
func (r *registers) byNumber(number uint16) *partRequest {
	if p := r.slots[number%Slots]; p != nil && p.number == number {
		return p
	}
	return nil
}

// holds reports whether a request still has its slot.
func (r *registers) holds(p *partRequest) bool { return r.slots[p.number%Slots] == p }

// update takes the new state of a request. armed says whether the station is or was armed for it.
func (r *registers) update(p *partRequest, state inspection.ArmState, armed bool) {
	if !r.holds(p) {
		return
	}
	if armed && (r.armed == nil || r.armed.order < p.order) {
		r.armed = p
	}
	if p.protocolError != "" {
		state = inspection.ArmState{Phase: state.Phase}
	}
	if state.Phase == inspection.ArmDecided && p.state.Phase != inspection.ArmDecided {
		r.parts++
		if !state.OK {
			r.ng++
		}
	}
	p.state = state
}

// inputs returns the input registers, without heartbeat, ready and alarms.
func (r *registers) inputs() (in [InputCount]uint16) {
	if r.armed != nil {
		in[InputArmed] = r.armed.number
	}
	in[InputParts] = uint16(r.parts >> 16)
	in[InputParts+1] = uint16(r.parts)
	in[InputNG] = uint16(r.ng >> 16)
	in[InputNG+1] = uint16(r.ng)
	in[InputEcho] = r.holding[HoldingHeartbeat]
	for i, p := range r.slots {
		if p != nil && p.state.Phase == inspection.ArmDecided {
			s := p.state
			copy(
				in[InputSlots+i*SlotSize:],
				[]uint16{p.number, uint16(s.Verdict), flags(s), uint16(min(s.Defects, math.MaxUint16))},
			)
		}
	}
	return in
}

// revokeOK makes the slots that show OK UNDETERMINED.
func revokeOK(in *[InputCount]uint16) {
	for i := range Slots {
		if slot := in[InputSlots+i*SlotSize:]; slot[2] == FlagOK {
			slot[1] = uint16(inspection.Undetermined)
			slot[2] = FlagNG | FlagError
		}
	}
}

func flags(s inspection.ArmState) uint16 {
	switch {
	case s.OK:
		return FlagOK
	case s.Fault || s.Verdict == inspection.Undetermined:
		return FlagNG | FlagError
	}
	return FlagNG
}
