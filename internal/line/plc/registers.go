package plc

import (
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/plcdata"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Addresses of the holding registers, which the PLC writes.
const (
	HoldingSerial       = 0 // 32 registers
	HoldingRequest      = 32
	HoldingHeartbeat    = 33
	HoldingWithdraw     = 34
	HoldingOptions      = 35
	HoldingRecipeName   = 36 // 30 registers
	HoldingLot          = 66 // 30 registers
	HoldingRecipeNumber = 96
	HoldingSelection    = 97
	HoldingCount        = 98
)

// OptionTrigger is a bit in the register HoldingOptions. If it is set, Assay triggers the cameras itself for each new
// request.
const OptionTrigger = 1

const serialRegisters = HoldingRequest - HoldingSerial

// HoldingInputs is the holding register address at which the input registers are mirrored, read-only. The mirror is for
// clients that can read only holding registers.
const HoldingInputs = 100

// Addresses of the input registers, which the node writes.
const (
	InputHeartbeat       = 0
	InputReady           = 1
	InputAlarms          = 2
	InputArmed           = 3
	InputParts           = 4 // 32 bits, high word first
	InputNG              = 6 // 32 bits, high word first
	InputEcho            = 8
	InputRecipe          = 9
	InputSelection       = 10
	InputSelectionStatus = 11
	InputSlots           = 16
	InputSummary         = InputSlots + Slots*SlotSize
	InputValues          = InputSummary + Slots*SummarySize
	InputCount           = InputValues + Slots*ValuesSize
)

const (
	// SlotSize is the number of registers in one result slot. They contain the request number, verdict, flags and
	// defect count.
	SlotSize = 4
	// SummarySize is the number of registers that describe one inspection result. The registers contain, in order:
	//   - the request number
	//   - the defect number
	//   - a bit mask of the tools that failed the part (two registers)
	//   - the serial number read from the image, preceded by its length
	SummarySize   = summarySerial + serialRegisters
	summarySerial = 5
	// ValuesSize is the number of registers that contain one result's measured values. The layout is:
	//   - 1 register for the request number
	//   - 1 register for a bit mask that shows which values are valid
	//   - 2 registers for each value, as a float32 with the high word first
	ValuesSize  = valuesReals + 2*inspection.MaxPLCValues
	valuesReals = 2
)

// registers is a station's Modbus register map. It turns the PLC's writes into inspection requests, and presents the
// results as input registers.
type registers struct {
	slotTable
	format      plcdata.StringFormat
	formatCheck formatCheck

	holding     [HoldingCount]uint16
	serialKnown bool // serialKnown is true once the current PLC has written the serial registers.
}

// write stores values in the holding registers, and returns the resulting new request, if any. The address range must
// be valid.
func (r *registers) write(address int, values []uint16) *partRequest {
	copy(r.holding[address:], values)
	r.serialKnown = r.serialKnown || address == HoldingSerial
	number, ok := written(HoldingRequest, address, values)
	if !ok {
		return nil
	}
	if number == 0 {
		r.reset()
		return nil
	}
	raw := r.serialBytes()
	serial, serialErr := r.format.DecodeSerial(raw)
	p := &partRequest{number: number, serial: serial, trigger: r.holding[HoldingOptions]&OptionTrigger != 0}
	switch {
	case r.repeats(p):
		return nil
	case !r.serialKnown:
		p.protocolError = "no serial was written: write registers 0 to 32 in one request, " +
			"with zeros for a part without a serial"
	case serialErr != nil:
		p.protocolError = serialErr.Error()
	}
	p.warning = r.formatCheck.observe(r.format, raw)
	r.add(p)
	return p
}

// written returns the new value of register after a Modbus write of values at address. ok is false if the write does
// not cover the register.
func written(register, address int, values []uint16) (value uint16, ok bool) {
	if register < address || register >= address+len(values) {
		return 0, false
	}
	return values[register-address], true
}

// forgetWriter discards the serial, options and product selection that the previous PLC wrote, so that they do not
// affect the next PLC's commands.
func (r *registers) forgetWriter() {
	r.serialKnown = false
	clear(r.holding[HoldingOptions:])
}

// serialBytes returns the contents of the serial registers as bytes, in reading order. It returns zeros if the current
// PLC has not written a serial.
func (r *registers) serialBytes() []byte {
	if !r.serialKnown {
		return make([]byte, 2*serialRegisters)
	}
	return r.format.Unpack(r.holding[HoldingSerial:HoldingRequest])
}

// choice decodes the product selection from the holding registers.
func (r *registers) choice() choice {
	c := choice{number: r.holding[HoldingSelection], recipeNumber: r.holding[HoldingRecipeNumber]}
	var nameErr, lotErr error
	c.recipe, nameErr = r.format.Decode("recipe", r.format.Unpack(r.holding[HoldingRecipeName:HoldingLot]))
	c.lot, lotErr = r.format.Decode("lot", r.format.Unpack(r.holding[HoldingLot:HoldingRecipeNumber]))
	for _, err := range [...]error{nameErr, lotErr} {
		if err != nil {
			return choice{number: c.number, invalid: err.Error()}
		}
	}
	return c
}

// inputs encodes the recent results and counters as Modbus input registers. The argument `format` is the string format
// that the reading client expects.
func (r *registers) inputs(format plcdata.StringFormat, setup bool) (in [InputCount]uint16) {
	in[InputArmed] = numberOf(r.armed)
	putUint32(in[InputParts:], r.parts)
	putUint32(in[InputNG:], r.ng)
	in[InputEcho] = r.holding[HoldingHeartbeat]
	for i, p := range r.slots {
		values := in[InputValues+i*ValuesSize:][:ValuesSize]
		if p == nil || p.state.Phase != inspection.ArmDecided {
			putValues(values, 0, nil)
			continue
		}
		s := p.shown(setup)
		copy(in[InputSlots+i*SlotSize:],
			[]uint16{p.number, uint16(s.Verdict), flags(s), uint16(min(s.Summary.Defects, math.MaxUint16))})
		summary := in[InputSummary+i*SummarySize:][:SummarySize]
		summary[0] = p.number
		summary[1] = s.Summary.DefectNumber()
		putUint32(summary[2:], s.Summary.FailedTools)
		summary[4] = uint16(len(s.Summary.ReadSerial))
		format.Encode(summary[summarySerial:], s.Summary.ReadSerial)
		putValues(values, p.number, proto.FromPLCValues(s.Summary.PLCValues))
	}
	return in
}

// putValues encodes one result's measurements into registers. It includes the request number, because a PLC reads the
// measurements separately from the verdict and must be able to match the two.
func putValues(registers []uint16, number uint16, values []*assayv1.PlcValue) {
	valid, reals := plcdata.Reals(values)
	registers[0] = number
	registers[1] = valid
	for i, bits := range reals {
		putUint32(registers[valuesReals+2*i:], bits)
	}
}

func putUint32(registers []uint16, value uint32) {
	registers[0] = uint16(value >> 16)
	registers[1] = uint16(value)
}
