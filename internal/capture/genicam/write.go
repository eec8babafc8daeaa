package genicam

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// maxRounding is how much a camera may round a float setting, as a fraction of the requested value. Cameras often round
// without reporting a step size. For example, exposure times are rounded to whole sensor rows.
const maxRounding = 0.1

const (
	commandTimeout = 5 * time.Second
	commandPoll    = 10 * time.Millisecond
)

func isAway(err error) bool { return errors.Is(err, ErrAway) }

// write sets a feature and reads it back, because Aravis does not verify writes. If the camera rounded the value, the
// returned note says so.
func (m nodeMap) write(name, value string) (note string, err error) {
	n := m.node(name)
	switch {
	case n.kind == "" || n.kind == kindCategory:
		return "", m.unknown(name)
	case !n.available():
		return "", invalid("feature %s is not available now: set the feature that enables it first", name)
	case n.kind == kindCommand && value != "execute":
		return "", invalid("%s is a command: give it the value execute", name)
	case n.kind == kindCommand:
		return n.executeAndWait()
	}
	canonical, ok := n.parse(value)
	if !ok {
		return "", n.refusedError(value, "is out of range")
	}
	// Let readBack decide whether a failed write matters. It does not if the feature is locked but already has the
	// wanted value.
	writeErr := try(func(e **gError) { arv.SetText(n.handle, canonical, e) })
	if isAway(writeErr) || n.access() == "WO" {
		return "", writeErr
	}
	return n.readBack(canonical, writeErr)
}

// executeAndWait runs a command and waits until the camera has finished it, which Aravis does not do. A user set that is
// still loading would otherwise overwrite the next settings. A timeout gives only a note, because a working camera may
// simply never report the end.
func (n node) executeAndWait() (note string, _ error) {
	if err := n.execute(); err != nil {
		return "", err
	}
	for began := time.Now(); n.isExecuting(); time.Sleep(commandPoll) {
		if time.Since(began) > commandTimeout {
			return fmt.Sprintf("the camera did not report the end of %s within %v", n.name, commandTimeout), nil
		}
	}
	return "", nil
}

// isExecuting reports whether a command is still running. In GenICam, a command's register keeps the command's value
// until then. A command whose register cannot be read counts as finished.
func (n node) isExecuting() bool {
	properties := propertiesOf(n.handle)
	register, command := properties["pValue"], cmp.Or(properties["CommandValue"], properties["pCommandValue"])
	if register == 0 || command == 0 || arv.Access(arv.Linked(register)) == accessWriteOnly {
		return false
	}
	current, readErr := get(arv.PropertyInt, register)
	running, err := get(arv.PropertyInt, command)
	return readErr == nil && err == nil && current == running
}

func (n node) readBack(value string, writeErr error) (note string, err error) {
	got, err := n.text()
	switch {
	case err != nil:
		return "", fmt.Errorf("read %s back: %w", n.name, err)
	case got == value:
		return "", nil
	case n.access() == "RO":
		return "", invalid("%s is read-only and stays %s: remove it, or first turn off what locks it", n.name, got)
	case writeErr != nil:
		return "", n.refusedError(value, fmt.Sprintf("was refused (%v)", writeErr))
	// A one-off automatic adjustment ("Once") switches itself to "Off" when it has finished.
	case value == "Once" && got == "Off":
		return "", nil
	case n.rounded(value, got):
		return strings.TrimSpace(
			fmt.Sprintf("the camera rounded %s from %s to %s %s", n.name, value, got, n.unit()),
		), nil
	}
	return "", n.refusedError(value, "was not taken, the camera has "+got)
}

func (n node) refusedError(value, why string) error {
	allowed := cmp.Or(n.allowed(), "another "+strings.ToLower(n.kind))
	return invalid("%s %s %s: use %s", n.name, value, why, strings.TrimSpace(allowed+" "+n.unit()))
}

// parse returns value in the canonical form that node.text uses, and reports whether it is in range. For example,
// "0800" becomes "800", which Aravis cannot mistake for octal.
func (n node) parse(value string) (string, bool) {
	low, high, step := n.bounds()
	switch n.kind {
	case kindBoolean:
		v, err := strconv.ParseBool(value)
		return strconv.FormatBool(v), err == nil
	case kindFloat:
		v, err := strconv.ParseFloat(value, 64)
		return decimal(v), err == nil && v >= low && v <= high
	case kindInteger:
		v, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			v, err = strconv.ParseInt(value, 0, 64)
		}
		onStep := step <= 1 || math.IsInf(low, 0) || (v-int64(low))%int64(step) == 0
		return strconv.FormatInt(v, 10), err == nil && float64(v) >= low && float64(v) <= high && onStep
	}
	return value, true
}

func (n node) rounded(requested, got string) bool {
	a, _ := strconv.ParseFloat(requested, 64)
	b, _ := strconv.ParseFloat(got, 64)
	_, _, step := n.bounds()
	return n.kind == kindFloat && math.Abs(a-b) <= max(step, maxRounding*math.Abs(a))
}
