//go:build acceptance

package acceptance_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	fixtureRecipe = `name: marked
budget: 1m
image: {size: [240, 120], refuse_repeated: false}
regions:
  - {name: mark, tool: serial, box: [0, 0, 120, 120]}
  - {name: label, tool: label, box: [120, 0, 240, 120]}
tools:
  serial: {code: {format: datamatrix}, sets: serial}
  label: {code: {format: datamatrix, pattern: GOOD}}
`
	fixtureWatchdog   = 1500 * time.Millisecond
	fixturePulse      = 400 * time.Millisecond
	fixturePartChange = 4 * time.Second
)

// moduleEvent reports that one input or output of the simulated I/O module has changed. The simulator is
// testdata/io_module.py.
type moduleEvent struct {
	Signal         string
	On, ByWatchdog bool
	Lasted         time.Duration
}

// fixturePart describes the part that the operator has placed under the camera.
type fixturePart struct {
	serial       string
	good, imaged bool
	pulses       int
}

// pedalFixture simulates a manual station, where an operator inserts each part and presses a pedal. It acts as both
// operator and camera. The pedal and lamps are wired to a Modbus I/O module, simulated with pymodbus.
type pedalFixture struct {
	t        *testing.T
	nodes    []*testutil.Node
	camera   *camera.Stream
	commands io.Writer
	events   chan moduleEvent
	last     map[string]moduleEvent
	part     *fixturePart // part is the part under the camera. It is nil while the wiring is being tested.
}

func (f *pedalFixture) startModule(address string) {
	cmd := pythontest.CommandWith(f.t.Context(), f.t, "pymodbus==3.11.3", "testdata/io_module.py", address)
	in, err := cmd.StdinPipe()
	testutil.NoError(f.t, err)
	events, out, err := os.Pipe()
	testutil.NoError(f.t, err)
	defer out.Close()
	cmd.Stdout = out
	f.commands = in
	testutil.StartProcess(f.t, cmd)
	go func() {
		defer events.Close()
		for lines, e := json.NewDecoder(events), (moduleEvent{}); lines.Decode(&e) == nil; e = (moduleEvent{}) {
			f.events <- e
		}
	}()
	f.await("power", true)
}

// next waits for the next signal change of the I/O module. It fails the test if OK turns on wrongly: for a bad part,
// before the image is taken, or twice for one part.
func (f *pedalFixture) next(what string) {
	f.t.Helper()
	e := testutil.Receive(f.t, what, f.events)
	f.last[e.Signal] = e
	if p := f.part; p != nil && e.Signal == "ok" && e.On {
		if p.pulses++; !p.good || !p.imaged || p.pulses > 1 {
			f.t.Fatalf("OK went on for part %+v", *p)
		}
	}
}

func (f *pedalFixture) await(signal string, on bool) {
	f.t.Helper()
	for f.last[signal].On != on {
		f.next(fmt.Sprintf("%s becomes %t for part %+v", signal, on, f.part))
	}
}

// pedal presses or releases the pedal. It waits until the node has read the new position often enough to debounce it.
func (f *pedalFixture) pedal(down bool) {
	f.last["pedal"] = moduleEvent{On: !down}
	fmt.Fprintln(f.commands, map[bool]string{true: "press", false: "release"}[down])
	f.await("pedal", down)
}

// holder returns the node that controls the I/O module, and one other node. With a single node, both results are the
// same.
func (f *pedalFixture) holder() (holder, other *testutil.Node) {
	testutil.WaitFor(f.t, "a node has the lease", func() bool {
		for i, n := range f.nodes {
			if h := n.Status().GetHolders(); len(f.nodes) == 1 || len(h) > 0 && h[0].GetConfirmed() {
				holder = n
				other = f.nodes[(i+1)%len(f.nodes)]
			}
		}
		return holder != nil
	})
	return holder, other
}

// commission configures the station's I/O module and tests its wiring. In a cluster, the wiring test is deliberately
// sent to the node that does not control the module.
func (f *pedalFixture) commission(address string) {
	t := f.t
	n := f.nodes[0]
	connect := func(station string) error {
		_, err := assayv1.NewIoModuleServiceClient(n.AdminConn()).SetIoModule(n.Context(), &assayv1.SetIoModuleRequest{
			Line: "line-1", Station: station, By: "Li", Reason: "test",
			Module: &assayv1.IoModule{
				Address: address, Unit: 1, OkOutput: 1, NgOutput: 2, TriggerOutput: new(uint32(3)),
				Pulse: durationpb.New(fixturePulse), PartChange: durationpb.New(fixturePartChange),
			},
		})
		return err
	}
	measure := func() (*assayv1.StationIo, error) {
		return assayv1.NewIoModuleServiceClient(n.Conn()).TestIoModule(n.Context(), &assayv1.TestIoModuleRequest{
			Line: "line-1", Station: "aoi", By: "Li", Step: assayv1.WiringStep_WIRING_STEP_WATCHDOG,
		})
	}
	testutil.WantText(t, fmt.Sprint(connect("aoi")), "to setup mode first")
	for _, station := range []string{"aoi", "twin"} {
		n.MustCall("POST", "/v1/stations", fmt.Sprintf(`{"line": "line-1", "station": %q, "by": "Li"}`, station), nil)
	}
	testutil.NoError(t, connect("aoi"))
	testutil.WantText(t, fmt.Sprint(connect("twin")), "its own module")
	f.camera = n.ConnectCamera("top", func(c *camera.StreamConfig) {
		c.Recipe = "marked"
		for _, other := range f.nodes[1:] {
			c.Addrs = append(c.Addrs, other.Addr())
		}
	})
	_, n = f.holder()
	testutil.WaitFor(t, "the station reports the unmeasured watchdog", func() bool {
		_, station := n.Get("/v1/stations?line=line-1&station=aoi")
		var io assayv1.StationIo
		n.MustCall("GET", "/v1/stations/io?line=line-1&station=aoi", "", &io)
		return io.GetSignals().GetConnected() && testutil.ContainsAll(station, "IO_MODULE", "measure the watchdog")
	})
	_, err := measure()
	testutil.WantText(t, fmt.Sprint(err), "OK was still on")
	fmt.Fprintln(f.commands, "watchdog", fixtureWatchdog.Seconds())
	measured, err := measure()
	if testutil.NoError(t, err); measured.GetWatchdog().AsDuration() < fixtureWatchdog {
		t.Fatalf("got %v, want an upper bound of %v", measured, fixtureWatchdog)
	}
	t.Logf("the wiring test measured %v for a watchdog of %v", measured.GetWatchdog().AsDuration(), fixtureWatchdog)
	n.MustCall("POST", "/v1/stations/mode",
		`{"line": "line-1", "station": "aoi", "mode": "STATION_MODE_PRODUCTION", "by": "Li", "reason": "test"}`, nil)
	_, err = measure()
	testutil.WantText(t, fmt.Sprint(err), "to setup mode first")
	testutil.WantText(t, n.MustAssay("audit"), "io.change", "io.test")
}

// start puts a part into the fixture, and presses the pedal.
func (f *pedalFixture) start(p *fixturePart) {
	f.pedal(false)
	f.await("ready", true)
	f.part = p
	f.pedal(true)
	f.await("trigger", true)
}

func (f *pedalFixture) takeImage() {
	label := map[bool]string{true: "GOOD", false: "BAD"}[f.part.good]
	image := codetest.Draw(f.t, 240, 120,
		codetest.Mark{Text: f.part.serial, X: 60, Y: 60, ModulePx: 4},
		codetest.Mark{Text: label, X: 180, Y: 60, ModulePx: 4})
	f.part.imaged = true
	_, err := f.camera.Send(f.t.Context(), inspection.Frame{Recipe: "marked", Image: codetest.Raw(image)})
	testutil.NoError(f.t, err)
}

// inspect takes p through a normal inspection. It checks that the OK and NG signals and the interlock's answer all
// agree with p.good.
func (f *pedalFixture) inspect(p *fixturePart) {
	f.start(p)
	f.takeImage()
	for p.pulses == 0 && !f.last["ng"].On {
		f.next("a lamp goes on")
	}
	f.await("ok", false)
	holder, _ := f.holder()
	code, answer := holder.Get("/v1/interlock?line=line-1&station=aoi&serial=" + p.serial)
	if p.good != (p.pulses == 1) || p.good != (code == http.StatusOK) || p.good == f.last["ng"].On {
		_, signals := holder.Get("/v1/stations/io?line=line-1&station=aoi")
		f.t.Fatalf("part %+v has the signals %s, and the interlock says %s", *p, signals, answer)
	}
}

// interrupt kills or freezes the node while a good part is being inspected. The operator then swaps in a defective
// part, and keeps the pedal down until the station is ready again. The defective part must not get the good part's OK.
func (f *pedalFixture) interrupt(p *fixturePart, signal syscall.Signal, during string) {
	holder, _ := f.holder()
	f.start(p)
	if during == "ok" {
		f.takeImage()
		f.await("ok", true)
	}
	holder.Process.Signal(signal)
	if !p.imaged {
		f.takeImage()
	}
	f.await(during, false)
	e := f.last[during]
	f.t.Logf("%s: node %v while %s was on; off after %v, by the watchdog: %t",
		p.serial, signal, during, e.Lasted.Round(time.Millisecond), e.ByWatchdog)
	if !e.ByWatchdog && len(f.nodes) == 1 {
		f.t.Error("the signal came too late to test the watchdog")
	}
	f.await("ready", false)
	f.part = &fixturePart{serial: "the part after " + p.serial}
	time.Sleep(fixturePartChange) // Wait for as long as an operator needs to swap the part.
	if len(f.nodes) > 1 {
		f.await("ready", true) // Wait until the other node has taken over the station.
	}
	if signal == syscall.SIGKILL {
		holder.Kill()
		holder.Start().WaitReady()
	} else {
		holder.Process.Signal(syscall.SIGCONT)
	}
	f.await("ready", true)
	if f.pedal(true); f.last["trigger"].On || f.last["ng"].On {
		f.t.Fatal("a pedal that was already down has started an inspection")
	}
}

func TestIOModuleWithPymodbus(t *testing.T) {
	const parts = 200
	faults := map[int]struct {
		signal syscall.Signal
		during string
	}{
		40:  {syscall.SIGKILL, "ok"},
		80:  {syscall.SIGSTOP, "ok"},
		121: {syscall.SIGKILL, "trigger"},
		160: {syscall.SIGSTOP, "trigger"},
	}
	for name, size := range map[string]int{"standalone": 1, "cluster": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &pedalFixture{t: t, events: make(chan moduleEvent, 1024), last: map[string]moduleEvent{}}
			f.nodes = startFixtureNodes(t, size)
			address := testutil.PrivateAddr(t)
			f.startModule(address)
			f.commission(address)
			count := map[bool]int{}
			for i := 1; i <= parts; i++ {
				p := &fixturePart{serial: fmt.Sprint("SN", i), good: i%3 != 0}
				if fault, due := faults[i]; due {
					f.interrupt(p, fault.signal, fault.during)
					continue
				}
				f.inspect(p)
				count[p.good]++
			}
			t.Logf("%d parts: %d good parts got one OK each, %d defective parts got NG, and %d met a fault",
				parts, count[true], count[false], len(faults))
		})
	}
}

func startFixtureNodes(t *testing.T, count int) (nodes []*testutil.Node) {
	for i := range count {
		n := testutil.NewChildNode(t, fmt.Sprint("node.name=n", i))
		n.WriteRecipe("marked.yaml", fixtureRecipe)
		switch {
		case i > 0:
			n.Config.Record = nodes[0].Config.Record
			n.ListenCluster(nodes[0].ClusterAddr())
		case count > 1:
			n.UseDatabase(pgtest.Database(t))
			n.Config.Record.Lease = 5 * time.Second
			n.ListenCluster()
		}
		nodes = append(nodes, n.Start().WaitReady())
	}
	return nodes
}
