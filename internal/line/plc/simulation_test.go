package plc

import (
	"flag"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"
)

// The station simulation is a property test of a PLC-controlled station whose conveyor never stops. It runs the real
// registers, the real package arming and the real store in virtual time. This file contains the scenarios and the
// checks. The conveyor, the test oracle and the node are in the other simulation_*_test.go files.

// injectedFault is a malfunction that the simulation can cause while one part passes the station.
type injectedFault string

const (
	noInjectedFault injectedFault = ""
	missedTrigger   injectedFault = "missed trigger"
	missedView      injectedFault = "one view is missed"
	doubleTrigger   injectedFault = "double trigger"
	// With falseTrigger, the camera photographs the empty belt, and the model finds no defect.
	falseTrigger  injectedFault = "false trigger"
	lostImage     injectedFault = "the camera loses the image"
	stalledCamera injectedFault = "the camera's link stalls"
	noWait        injectedFault = "the PLC does not wait for armed"
	earlyRequest  injectedFault = "the PLC makes the next request before this trigger"
	noRequest     injectedFault = "the PLC makes no request"
	staleSerial   injectedFault = "the PLC still holds the last serial"
	staleNumber   injectedFault = "the PLC repeats its number"
	killedNode    injectedFault = "the node is killed"
	fullDisk      injectedFault = "the disk is full"
)

var allInjectedFaults = []injectedFault{
	missedTrigger, missedView, doubleTrigger, falseTrigger, lostImage, stalledCamera,
	noWait, earlyRequest, noRequest, staleSerial, staleNumber, killedNode, fullDisk,
}

// product says which sides of a part are photographed in one run.
type product string

const (
	oneSided      product = "one side"
	bothSides     product = "both sides in one run"
	oneSidePerRun product = "one side per run"
)

// flaw is the kind of defect that a new part has.
type flaw string

const (
	noFlaw       flaw = ""
	defect       flaw = "defect"
	hiddenDefect flaw = "a defect that only an operator sees"
	falseCall    flaw = "dust"
)

// action is what a person does with a part that has left the station.
type action string

const (
	noAction     action = ""
	repair       action = "repair"
	failedRepair action = "a repair that leaves the defect"
	inspect      action = "an operator decides"
	hold         action = "an operator holds it"
)

// cycle describes what happens while one part passes the station. Times are in simulation ticks.
type cycle struct {
	Again int  // Again is 0 for a new part. Any other value selects an earlier part to be inspected again.
	Flaw  flaw // the new part's flaw
	// Side is the side of the part that has the flaw. It is also the side shown if only one image is taken.
	Side      int
	Overlooks bool // Overlooks makes the model miss a defect that it has reported before.
	Latency   int  // Latency is the number of ticks from the camera trigger until the image arrives.

	Fault         injectedFault
	Begin, Length int // start and duration of an outage

	Action action
	Target int // selects the part to which Action applies
}

type scenario struct {
	CycleTime time.Duration
	// Tuned shortens the image timeout from 2.5 to 0.9 times CycleTime. The factor 2.5 corresponds to the default
	// timeout at a CycleTime of 2 s.
	Tuned   bool
	Product product
	Files   bool // Files makes the camera deliver image files, which have no exact exposure time.
	// Sensor is true if a sensor triggers the camera when a part arrives, whether or not the node is ready.
	Sensor bool
	// Withdraws makes the PLC cancel its request if the part goes past the camera before the node is ready.
	Withdraws bool
	Cyclic    bool // Cyclic makes the PLC rewrite its registers continually, even if they have not changed.
	Adapter   bool // the PLC uses EtherNet/IP instead of Modbus
	Cycles    []cycle
}

// scenarios returns a generator of random scenarios. Each scenario uses at most four kinds of fault, so that those
// kinds often occur together.
func scenarios(faults []injectedFault) *rapid.Generator[scenario] {
	return rapid.Custom(func(t *rapid.T) scenario {
		milliseconds := rapid.SampledFrom([]int{300, 500, 1000, 1700, 2000, 2500, 10_000}).Draw(t, "cycle time")
		s := scenario{
			CycleTime: time.Duration(milliseconds) * time.Millisecond,
			Tuned:     rapid.Bool().Draw(t, "tuned"),
			Product:   rapid.SampledFrom([]product{oneSided, bothSides, oneSidePerRun}).Draw(t, "product"),
			Files:     rapid.Bool().Draw(t, "files"),
			Withdraws: rapid.Bool().Draw(t, "withdraws"),
			Cyclic:    rapid.Bool().Draw(t, "cyclic"),
		}
		// Never combine a sensor trigger with image files. The node then cannot tell which part an image shows, which
		// is a documented limitation.
		s.Sensor = !s.Files && rapid.Bool().Draw(t, "sensor")
		choice := rapid.SliceOfN(rapid.SampledFrom(faults), 1, 4).Draw(t, "faults")
		oneIn := rapid.SampledFrom([]int{8, 4, 2}).Draw(t, "fault in one of")
		// Simulate at most two minutes. The node rechecks its results twice per simulated second, which makes long
		// scenarios slow.
		length := min(24, int(2*time.Minute/s.CycleTime))
		s.Cycles = rapid.SliceOfN(cycles(choice, oneIn), length, length).Draw(t, "cycles")
		return s
	})
}

func cycles(faults []injectedFault, oneIn int) *rapid.Generator[cycle] {
	return rapid.Custom(func(t *rapid.T) cycle {
		c := cycle{
			Again:     max(0, rapid.IntRange(-4, 4).Draw(t, "again")),
			Flaw:      rapid.SampledFrom([]flaw{noFlaw, defect, noFlaw, hiddenDefect, falseCall}).Draw(t, "flaw"),
			Side:      rapid.IntRange(0, 1).Draw(t, "side"),
			Overlooks: rapid.Bool().Draw(t, "overlooks"),
			Latency:   rapid.IntRange(1, maxLatency).Draw(t, "latency"),
			Action:    rapid.SampledFrom([]action{noAction, repair, inspect, failedRepair, hold}).Draw(t, "action"),
			Target:    rapid.IntRange(0, 3).Draw(t, "target"),
		}
		if rapid.IntRange(1, oneIn).Draw(t, "fault") == oneIn {
			c.Fault = rapid.SampledFrom(faults).Draw(t, "kind")
			c.Begin = rapid.IntRange(0, ticksPerCycle-1).Draw(t, "begin")
			c.Length = rapid.IntRange(1, 3*ticksPerCycle/2).Draw(t, "length")
		}
		return c
	})
}

// simulate runs a scenario, optionally with one of the node's safety rules disabled.
func simulate(t *testing.T, s scenario, without rule) (result outcome) {
	synctest.Test(t, func(t *testing.T) {
		b := newBelt(t, s, without)
		defer b.node.kill()
		b.run()
		result = b.outcome
	})
	return result
}

func TestStationSimulation(t *testing.T) {
	// Run only 25 scenarios unless -rapid.checks is set, because each takes almost a second.
	if checks := flag.Lookup("rapid.checks"); checks.Value.String() == checks.DefValue {
		must(t, checks.Value.Set("25"))
		defer func() { must(t, checks.Value.Set(checks.DefValue)) }()
		// Default to a fixed seed, so that the test never fails by chance. "make test SUITE=plc" uses random seeds.
		if seed := flag.Lookup("rapid.seed"); seed.Value.String() == seed.DefValue {
			must(t, seed.Value.Set("1"))
			defer func() { must(t, seed.Value.Set(seed.DefValue)) }()
		}
	}
	var passed, rejected, values int
	rapid.Check(t, func(rt *rapid.T) {
		s := drawLine(rt)
		result := simulate(t, s, allRules)
		if problem := result.falseAccepts + result.falseRejects + result.wrongValue; problem != "" {
			s.Cycles = nil // Leave the cycles out of the message, because the log already shows them.
			rt.Fatalf("%s\n%+v\n%s", problem, s, result.log)
		}
		passed += result.passed
		rejected += result.rejected
		values += result.validValues
	})
	t.Logf("%d parts passed the ejector, and %d were ejected; %d valid values were read", passed, rejected, values)
}

func TestStationSimulationFindsFalseAcceptWithoutRule(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates many lines")
	}
	const tries = 100
	for without, cause := range map[rule]injectedFault{
		requestIsRecorded: killedNode,
		faultIsRecorded:   falseTrigger,
		exposureIsChecked: missedTrigger,
		repairIsRequired:  staleSerial,
	} {
		t.Run(string(without), func(t *testing.T) {
			for seed := range tries {
				s := scenarios([]injectedFault{cause}).Example(seed)
				s.CycleTime = 2 * time.Second
				s.Tuned = false
				s.Files = false
				s.Sensor = without == exposureIsChecked
				if result := simulate(t, s, without); result.falseAccepts != "" {
					t.Logf("scenario %d: %s", seed+1, result.falseAccepts)
					return
				}
			}
			t.Errorf("no false yes in %d scenarios", tries)
		})
	}
}
