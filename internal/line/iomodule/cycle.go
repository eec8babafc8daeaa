package iomodule

import (
	"cmp"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ControllerPrefix begins the name under which an I/O module appears in its station's handshake.
const ControllerPrefix = "I/O module "

// cycle tracks the inspection of the current part. The zero value means that the station is idle, with the OK and NG
// outputs both off.
type cycle struct {
	// slot is the state of the part's inspection request. It is kept until the OK pulse ends or NG comes on.
	slot     *assayv1.HandshakeSlot
	deadline time.Time // when the part gets NG if it still has no verdict
	okUntil  time.Time // the end of the OK pulse, or zero if OK is off
	ngReason string    // why NG is on, or "" if NG is off
}

func (c *cycle) inspecting() bool { return c.slot != nil && c.okUntil.IsZero() }

// step processes one sample of the I/O module's start signal, and returns the new state of the module's outputs.
func (s *session) step(input bool, now time.Time) outputs {
	if s.start.sample(input, now, s.cfg.Debounce) {
		s.starts++
		s.begin(now)
	} else if s.cycle.slot != nil {
		s.follow(now)
	}
	// Do not signal Ready while a pedal press would be missed. After connecting, the debouncer detects no press until
	// the input has been off for the debounce time.
	listening := input || s.start.wasOff || s.written[outputReady]
	return outputs{
		outputOK:      !s.cycle.okUntil.IsZero(),
		outputNG:      s.cycle.ngReason != "",
		outputReady:   listening && !s.cycle.inspecting() && s.whyNotReady(now) == "",
		outputTrigger: s.cycle.slot.GetPhase() == assayv1.ArmPhase_ARM_PHASE_ARMED,
	}
}

// whyNotReady returns why the station is not ready for a new part, or "" if it is ready.
func (s *session) whyNotReady(now time.Time) string {
	switch state := s.state.Load(); {
	case s.station.InSetup():
		return inspection.SetupRefusal
	case !state.GetReady():
		return cmp.Or(state.GetReason(), "the node has only just connected: wait for Ready")
	case s.station.Busy() || now.Before(s.pausedUntil):
		return "the station pauses after a fault, because a late image may still arrive: wait for Ready"
	case s.watchdogUntested:
		return cmp.Or(s.cfg.WatchdogProblem(), testingWatchdog)
	}
	return s.cfg.WatchdogProblem()
}

// begin starts an inspection when the start input (usually a pedal) switches on. If the OK output is still on for the
// previous part, it goes off. The station must be ready, except in setup mode, where users need to test the pedal and
// the trigger.
func (s *session) begin(now time.Time) {
	if s.cycle.inspecting() {
		s.fail("the start input came again before the verdict, so the part may have been changed: inspect it again")
		return
	}
	if why := s.whyNotReady(now); why != "" && !s.station.InSetup() {
		s.fail("a part was started while the station was not ready: " + why)
		return
	}
	resp, err := s.deps.Handshakes.Write(s.station, "", &assayv1.WriteHandshakeRequest{
		Controller: ControllerPrefix + s.cfg.Address.String(),
		Command: &assayv1.WriteHandshakeRequest_Request{
			Request: &assayv1.PartRequest{Trigger: s.cfg.TriggerOutput == nil},
		},
	})
	if err != nil {
		s.fail(err.Error())
		return
	}
	s.cycle = cycle{slot: resp.GetSlot(), deadline: now.Add(s.cfg.Timeout)}
}

// follow polls the current inspection, and signals OK or NG once there is a verdict. NG is final even if an operator
// later decides that the part is good, because a late OK could be applied to the next part.
func (s *session) follow(now time.Time) {
	c := &s.cycle
	for _, slot := range s.state.Load().GetSlots() {
		if slot.GetNumber() == c.slot.GetNumber() && slot.GetRunId() == c.slot.GetRunId() {
			c.slot = slot
		}
	}
	switch decided := c.slot.GetPhase() == assayv1.ArmPhase_ARM_PHASE_DECIDED; {
	case decided && (!c.slot.GetOk() || s.station.InSetup()):
		*c = cycle{ngReason: cmp.Or(c.slot.GetDetail(), inspection.SetupRefusal)}
	case !c.inspecting():
	case now.After(c.deadline):
		s.fail(fmt.Sprintf("the part had no verdict within %v: check the camera's trigger, or raise the timeout",
			s.cfg.Timeout))
	case decided && !s.start.rising():
		c.okUntil = now.Add(s.cfg.Pulse)
	}
}

// fail signals NG after a fault, such as a timeout. If the part is still being inspected, fail withdraws the inspection
// request, so that the part cannot be recorded as PASS while the lamp shows NG.
func (s *session) fail(why string) {
	if slot := s.cycle.slot; s.cycle.inspecting() {
		if slot.GetPhase() < assayv1.ArmPhase_ARM_PHASE_INSPECTING {
			s.pausedUntil = time.Now().Add(s.cfg.Timeout)
		}
		// Withdraw fails only if this node has lost the station's lease. That is harmless, because losing the lease
		// cancels any request that is waiting for images.
		_ = s.station.Withdraw(slot.GetRunId())
	}
	s.cycle = cycle{ngReason: why}
	s.warn(why)
}
