package plc

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/simonvetter/modbus"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (f *fixture) fire(ctx context.Context, _, _ string) error {
	outcome := make(chan error, 1)
	select {
	case f.fired <- outcome:
		return <-outcome
	case <-ctx.Done():
		return ctx.Err()
	}
}

// choose selects a recipe and a lot over Modbus, as a PLC does. The argument `selection` is a counter that the PLC
// changes for each new selection. The register addresses are literals, so that the test checks the documented register
// map.
func (f *fixture) choose(selection, recipe uint16, name, lot string) {
	f.t.Helper()
	values := slices.Concat(block(name, 0)[:30], block(lot, 0)[:30], []uint16{recipe, selection})
	must(f.t, f.modbus.WriteRegisters(36, values))
}

func (f *fixture) orders() int { return f.plant.Order("l", "s").Count }

func (f *fixture) orderByHand(recipe string) {
	_, err := f.plant.Submit(f.t.Context(), inspection.JobOrder{Line: "l", Station: "s", Recipe: recipe, By: "Li"})
	must(f.t, err)
}

func (f *fixture) restart() *fixture {
	f.server.Close()
	f.Restart(time.Hour)
	return serve(f.t, f.Line, "127.0.0.1", DefaultTemplates())
}

func (f *fixture) request(controller string, r *assayv1.PartRequest) (*assayv1.HandshakeSlot, error) {
	resp, err := f.server.Write(f.Station, "", &assayv1.WriteHandshakeRequest{
		Controller: controller,
		Command:    &assayv1.WriteHandshakeRequest_Request{Request: r},
	})
	return resp.GetSlot(), err
}

// watch waits until an inspection request has reached the given phase, and returns the request's result slot.
func (f *fixture) watch(request *assayv1.HandshakeSlot, phase assayv1.ArmPhase) (slot *assayv1.HandshakeSlot) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), waitTimeout)
	defer cancel()
	err := f.server.Watch(ctx, f.Station, func(s *assayv1.HandshakeState) error {
		if slot = s.GetSlots()[request.GetNumber()%Slots]; slot.GetPhase() >= phase {
			return errReached
		}
		return nil
	})
	if !errors.Is(err, errReached) || slot.GetRunId() != request.GetRunId() {
		f.t.Fatalf("got %v (%v), want %v in %v", slot, err, request, phase)
	}
	return slot
}

const (
	phaseArmed   = assayv1.ArmPhase_ARM_PHASE_ARMED
	phaseDecided = assayv1.ArmPhase_ARM_PHASE_DECIDED
)

func TestSelectionSaysWhetherTheProductIsReady(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	f.plant.Loading.Store(true)
	f.choose(1, 2, "", "L7")
	f.await(9, 2, 1, 1)
	f.plant.Loading.Store(false)
	f.await(9, 2, 1, 2)
	f.plant.Adjusting.Store(true)
	f.await(9, 2, 1, 1)
	f.plant.Adjusting.Store(false)
	f.plant.Broken.Store(true)
	f.await(9, 2, 1, 14)
	f.plant.Broken.Store(false)
	if o := f.plant.Order("l", "s"); o.Recipe != "two" || o.Lot != "L7" || o.By != "PLC 127.0.0.1" {
		t.Errorf("the job order is %+v", o)
	}

	f.choose(1, 1, "", "L7") // This write is ignored, because it repeats the previous selection number.
	f.await(9, 2, 1, 11)
	f.choose(2, 9, "", "")
	f.await(9, 2, 2, 10)
	f.choose(3, 0, "", "L8")
	f.await(9, 2, 3, 11)
	f.choose(4, 2, "one", "")
	f.await(9, 2, 4, 11)
	f.choose(5, 0, "one", "\xff")
	f.await(9, 2, 5, 11)
	f.choose(6, 0, "one", "")
	f.await(9, 1, 6, 2)

	say, _ := f.dial()
	say("PRODUCT 9\nPRODUCT 2;L9\nPRODUCT two\n", "REFUSED 10 ", "READY two\r\n", "READY two\r\n")
	f.await(9, 2, 6, 15)
}

func TestCyclicSelectionIsNeverRepeated(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	f.choose(1, 1, "", "")
	f.await(9, 1, 1, 2)
	f = f.restart()
	f.choose(1, 1, "", "")
	f.await(9, 1, 1, 2)

	f.orderByHand("two")
	for range 2 {
		f.choose(1, 1, "", "")
		f.await(9, 2, 1, 15)
		f = f.restart()
	}
	// Selection number 2 looks new, but the restarted node cannot know whether it has refused it before. So the
	// selection must not override the recipe that was ordered by hand.
	f.choose(2, 1, "", "")
	f.await(9, 2, 2, 15)
	if f.orders() != 2 {
		t.Errorf("got %d job orders, want the PLC's and Li's", f.orders())
	}

	f.choose(3, 1, "", "")
	f.await(9, 1, 3, 2)
	late := origin{host: netip.MustParseAddr("127.0.0.1"), via: route{node: "frozen"}}
	if err := f.server.unitOf(f.Station).write(late, 96, []uint16{2, 2}); !errors.Is(err, errServerDeviceBusy) {
		t.Errorf("an overtaken selection: got %v, want busy", err)
	}
	f = f.restart()
	f.choose(0, 0, "", "") // Write zeros, as a PLC does when it has restarted too.
	f.choose(3, 2, "", "")
	f.await(9, 2, 3, 2)
}

func TestRefusedFirstSelectionReplacesNoOrderAfterARestart(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	// A person selects recipe "two". The PLC's first request after a restart should not override that choice, because
	// the PLC may just be resending an old request that was refused.
	f.orderByHand("two")
	f.choose(1, 1, "", "")
	f.await(9, 2, 1, 15)
	f.choose(2, 1, "", "")
	f.await(9, 1, 2, 2)
}

func TestCyclicSelectionDoesNotUndoThatOfAGateway(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	f.choose(1, 1, "", "")
	f.await(9, 1, 1, 2)
	for i, want := range []assayv1.SelectionStatus{selectionReplaced, selectionReady} {
		req := &assayv1.SelectProductRequest{Number: uint32(i + 1), Recipe: "two", By: "gateway"}
		got, err := f.server.Select(t.Context(), f.Station, "b", &assayv1.ForwardSelectRequest{Request: req})
		if got.GetStatus() != want {
			t.Fatalf("got %v (%v), want %v", got, err, want)
		}
	}
	for range 2 {
		f.choose(1, 1, "", "")
		f.await(9, 2, 1, 15)
		f = f.restart()
	}
}

func TestPartRequestedDuringAChangeoverIsRejected(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	f.orderByHand("one")
	f.plant.BlockSubmit.Lock()
	release := sync.OnceFunc(f.plant.BlockSubmit.Unlock)
	defer release()
	f.choose(0, 0, "", "")
	f.choose(1, 1, "", "a new lot") // A pending change of only the lot must not affect inspection requests.
	must(t, f.writeRequest(1, "A"))
	f.await(InputReady, 1, 5, 1)
	f.Trigger(inspection.Pass)
	f.await(20, 1, 1, FlagOK)

	f.choose(2, 2, "", "")
	must(t, f.writeRequest(2, "B"))
	f.await(InputReady, 0, 5, 2)
	// The switch to recipe 2 is still blocked, so the old recipe judges this image. The part must get NG despite the
	// PASS.
	f.Trigger(inspection.Pass)
	f.await(24, 2, 0, FlagNG|FlagError)
	say, _ := f.dial()
	say("ASK B\n", "NG B")
	release()
	f.await(9, 2, 2, 2)
	f.await(InputReady, 1)
}

func TestSoftwareTriggerFiresOnceAfterArming(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	write := func(serial string, number uint16) {
		must(t, f.modbus.WriteRegisters(0, append(block(serial, number), 0, 0, OptionTrigger)))
	}
	write("A", 1)
	outcome := <-f.fired
	f.Trigger(inspection.Pass) // The station must already be waiting for this image when it triggers the camera.
	write("A", 1)
	outcome <- nil
	f.await(20, 1, 1, FlagOK)

	say, _ := f.dial()
	say("SNAP B\n")
	outcome = <-f.fired
	f.Trigger(inspection.Pass)
	outcome <- nil
	say("", "ARMED B", "RESULT B PASS")

	write("C", 2)
	outcome = <-f.fired
	// Simulate one camera that delivers its image while triggering the other camera fails.
	f.Trigger(inspection.Pass)
	outcome <- errors.New("camera side is away")
	f.await(24, 2, 0, FlagNG|FlagError)
	say("ASK C\n", "NG C")
}

func TestGatewayAndModbusShareTheSlots(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	_, err := f.server.Write(f.Station, "", &assayv1.WriteHandshakeRequest{
		Controller: "gateway",
		Command:    &assayv1.WriteHandshakeRequest_ResetSlots{ResetSlots: true},
	})
	must(t, err)
	var slots []*assayv1.HandshakeSlot
	// Inspect a bad part and then a good part, both without a serial.
	for _, verdict := range []inspection.Verdict{inspection.Fail, inspection.Pass} {
		made, err := f.request("gateway", &assayv1.PartRequest{})
		must(t, err)
		f.watch(made, phaseArmed)
		id := f.Trigger(verdict)
		slot := f.watch(made, phaseDecided)
		if slot.GetOk() != (verdict == inspection.Pass) || slot.GetPartId() != string(id) {
			t.Errorf("got %v for a %v", slot, verdict)
		}
		slots = append(slots, slot)
	}
	bad := uint16(slots[0].GetNumber())
	f.await(48+37*(bad%8), bad, inspection.UnnumberedDefect, 0, 1, 0)

	u := f.server.unitOf(f.Station)
	u.mu.Lock()
	// The gateway loses control of the station some time after lastWrite. Move that into the future, in case the test
	// runs slowly.
	u.lastWrite = u.lastWrite.Add(waitTimeout)
	u.mu.Unlock()
	if err := f.writeRequest(1, "A"); !errors.Is(err, modbus.ErrServerDeviceBusy) {
		t.Errorf("a PLC beside the gateway: got %v, want busy", err)
	}
	if _, err := f.request("other", &assayv1.PartRequest{}); !errors.Is(err, inspection.ErrOverloaded) {
		t.Errorf("a second controller: got %v, want ErrOverloaded", err)
	}

	// Send a request with a number that the node had assigned to an earlier, unnumbered request. The node must treat it
	// as a new part that reuses the number, not as a retry.
	again, err := f.request("gateway", &assayv1.PartRequest{Number: slots[1].GetNumber()})
	must(t, err)
	f.watch(again, phaseArmed)
	f.Trigger(inspection.Pass)
	if slot := f.watch(again, phaseDecided); slot.GetOk() || !strings.Contains(slot.GetDetail(), "two parts") {
		t.Errorf("got %v, want Error", slot)
	}
}

func TestWatchShowsNoOKInSetupAndEndsWithTheTerm(t *testing.T) {
	f := startInCluster(t)
	f.beginTerm(true)
	// Leave the request unnumbered, because the first numbered request after a failover is refused as a possible
	// duplicate.
	made, err := f.request("gateway", &assayv1.PartRequest{Serial: "A"})
	must(t, err)
	f.watch(made, phaseArmed)
	f.Trigger(inspection.Pass)
	if slot := f.watch(made, phaseDecided); !slot.GetOk() || slot.GetSerial() != "A" {
		t.Errorf("got %v, want OK", slot)
	}
	change := inspection.ModeChange{Line: "l", Station: "s", Mode: inspection.ModeSetup, Reason: "a new lens"}
	must(t, f.ChangeMode(t.Context(), change))
	if slot := f.watch(made, phaseDecided); slot.GetOk() || slot.GetFlags() != FlagNG|FlagError {
		t.Errorf("the first state in setup mode has %v", slot)
	}
	err = f.server.Watch(t.Context(), f.Station, func(*assayv1.HandshakeState) error {
		f.beginTerm(false)
		return nil
	})
	if !errors.Is(err, inspection.ErrNotReady) {
		t.Errorf("after a takeover: got %v, want ErrNotReady", err)
	}
}

func TestReadSerialIsWholeOrMissing(t *testing.T) {
	for _, format := range allFormats {
		for serial, want := range map[string]string{"SN123": "SN123", strings.Repeat("7", 65): ""} {
			var r registers
			state := passed
			state.Summary.ReadSerial = serial
			r.update(r.write(0, block("", 7)), state, true)
			in := r.inputs(format, false)
			summary := in[48+37*7:]
			got, err := format.Decode("serial", format.Unpack(summary[5:]))
			if got != want || err != nil || int(summary[4]) != len(serial) {
				t.Errorf("%+v: got %q (%v) of %d bytes, want %q", format, got, err, summary[4], want)
			}
		}
	}
}
