package iomodule

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The defaults for the settings that a user may leave out.
const (
	DefaultPort     = 502
	DefaultDebounce = 30 * time.Millisecond
	DefaultPulse    = 500 * time.Millisecond
	DefaultTimeout  = 5 * time.Second
)

const maxResetWrites = 8

// Config contains the settings of one I/O module, which assayv1.IoModule documents. Configs are stored as JSON, so the
// JSON names must not change.
type Config struct {
	Address       netip.AddrPort `json:"address"`
	Unit          uint8          `json:"unit"`
	StartInput    uint16         `json:"start_input"`
	ReadyOutput   uint16         `json:"ready_output"`
	OKOutput      uint16         `json:"ok_output"`
	NGOutput      uint16         `json:"ng_output"`
	TriggerOutput *uint16        `json:"trigger_output,omitempty"` // nil if the cameras are triggered by software
	Debounce      time.Duration  `json:"debounce_ns"`
	Pulse         time.Duration  `json:"pulse_ns"`
	PartChange    time.Duration  `json:"part_change_ns"`
	Timeout       time.Duration  `json:"timeout_ns"`
	WatchdogReset string         `json:"watchdog_reset,omitempty"`
	// WatchdogTestOutput is the coil with which the watchdog is tested on each new connection, or nil for no such test.
	WatchdogTestOutput *uint16 `json:"watchdog_test_output,omitempty"`
	// Watchdog is how long the module takes to switch its outputs off when the node goes silent. The wiring test
	// measures it. It is 0 if there is no valid measurement.
	Watchdog time.Duration `json:"watchdog_ns,omitempty"`
}

// output identifies one of the I/O module's output signals. They are written in the order below. OK comes first, so
// that no other write can delay it.
type output int

const (
	outputOK output = iota
	outputNG
	outputReady
	outputTrigger
	outputCount
)

// outputs says which outputs are on.
type outputs [outputCount]bool

// coils returns the coil addresses, indexed by output. The trigger output is left out if it is not wired.
func (c *Config) coils() []uint16 {
	coils := []uint16{outputOK: c.OKOutput, outputNG: c.NGOutput, outputReady: c.ReadyOutput}
	if c.TriggerOutput != nil {
		coils = append(coils, *c.TriggerOutput)
	}
	return coils
}

// allCoils is like coils, but also lists a spare coil that is used to test the watchdog.
func (c *Config) allCoils() []uint16 {
	if test := c.WatchdogTestOutput; test != nil && *test != c.NGOutput {
		return append(c.coils(), *test)
	}
	return c.coils()
}

// Validate returns an error that names the first invalid setting and its remedy.
func (c *Config) Validate() error {
	for _, limit := range []struct {
		name            string
		value, min, max time.Duration
	}{
		{"the debounce time", c.Debounce, scanInterval, time.Second},
		{"the OK pulse", c.Pulse, 2 * scanInterval, time.Minute},
		{"the time to change a part", c.PartChange, 100 * time.Millisecond, time.Minute},
		{"the timeout for a verdict", c.Timeout, 100 * time.Millisecond, 10 * time.Minute},
	} {
		if limit.value < limit.min || limit.value > limit.max {
			return fmt.Errorf("%s is %v: give %v to %v", limit.name, limit.value, limit.min, limit.max)
		}
	}
	if c.Pulse >= c.PartChange {
		return fmt.Errorf("an OK pulse of %v would still be on for the next part, which can be in place after %v: "+
			"shorten the pulse", c.Pulse, c.PartChange)
	}
	if test := c.WatchdogTestOutput; test != nil && *test != c.NGOutput && slices.Contains(c.coils(), *test) {
		return errors.New("the watchdog test would switch on OK, Ready or the trigger without a part: " +
			"name a spare coil, or the NG output if it only drives a lamp")
	}
	coils := c.allCoils()
	if len(slices.Compact(slices.Sorted(slices.Values(coils)))) < len(coils) {
		return errors.New("two outputs have the same coil: give each output its own coil")
	}
	writes, err := parseReset(c.WatchdogReset)
	for _, w := range writes {
		if w.function == writeSingleCoil && slices.Contains(coils, w.address) {
			return fmt.Errorf("the watchdog's reset writes coil %d, which is an output: correct the address", w.address)
		}
	}
	return err
}

// WatchdogProblem returns a message if a node crash could leave the OK output on until the next part, and otherwise "".
// In the worst case the node dies at the very end of an OK pulse, so OK stays on for Pulse + Watchdog. That must be
// less than PartChange.
func (c *Config) WatchdogProblem() string {
	switch {
	case c.Watchdog == 0:
		return "the watchdog of the I/O module has not passed the wiring test: " +
			"switch the station to setup mode, and measure the watchdog on the station's page"
	case c.Pulse+c.Watchdog >= c.PartChange:
		return fmt.Sprintf("the OK pulse (%v) and the I/O module's watchdog (%v) together outlast a part change (%v): "+
			"shorten the pulse, or shorten the watchdog and measure it again", c.Pulse, c.Watchdog, c.PartChange)
	}
	return ""
}

// SameWatchdog reports whether a wiring test with the settings `old` also holds for c. If so, the watchdog time need
// not be measured again.
func (c *Config) SameWatchdog(old *Config) bool {
	if test := c.WatchdogTestOutput; test != nil &&
		(old.WatchdogTestOutput == nil || *test != *old.WatchdogTestOutput) {
		return false
	}
	return c.SameModule(old) && c.OKOutput == old.OKOutput && c.WatchdogReset == old.WatchdogReset
}

// SameModule reports whether both settings address the same device.
func (c *Config) SameModule(other *Config) bool {
	return c.Address == other.Address && c.Unit == other.Unit
}

// parseReset parses a list of writes such as "register 0x1121=0xBECF, coil 4144=1".
func parseReset(text string) (writes []request, _ error) {
	if text == "" {
		return nil, nil
	}
	if len(text) > 32*maxResetWrites || strings.Count(text, ",") >= maxResetWrites {
		return nil, fmt.Errorf("the watchdog's reset is too long: give at most %d writes", maxResetWrites)
	}
	for item := range strings.SplitSeq(text, ",") {
		kind, assignment, _ := strings.Cut(strings.TrimSpace(item), " ")
		left, right, _ := strings.Cut(assignment, "=")
		address, addressOK := parseWord(left)
		value, valueOK := parseWord(right)
		switch {
		case addressOK && valueOK && kind == "register":
			writes = append(writes, request{writeSingleRegister, address, value})
		case addressOK && valueOK && kind == "coil" && value <= 1:
			writes = append(writes, coilWrite(address, value == 1))
		default:
			return nil, fmt.Errorf("%q is not a valid write for the watchdog's reset: "+
				"write it like 'register 0x1121=0xBECF' or 'coil 4144=1'", item)
		}
	}
	return writes, nil
}

// parseWord parses a decimal or hexadecimal 16-bit number. A leading zero does not mean octal, because manuals often
// pad addresses with zeros.
func parseWord(text string) (_ uint16, ok bool) {
	base := 10
	digits, isHex := strings.CutPrefix(strings.TrimSpace(text), "0x")
	if isHex {
		base = 16
	}
	n, err := strconv.ParseUint(digits, base, 16)
	return uint16(n), err == nil
}
