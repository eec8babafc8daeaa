package process_test

import (
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"net"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var oldAssayd = flag.String("old-assayd", "", "the assayd of commit 8a6d9277; see test/releases/README.md")

const (
	twinRecipe = `name: ring
budget: 10s
image: {size: [280, 280]}
regions:
  - {name: rim, tool: across, box: [0, 0, 280, 280]}
  - {name: face, tool: coat, box: [120, 120, 160, 160]}
tools:
  across: {gauge: {measure: diameter, object: dark, unit: px, nominal: 240, tolerance: 1.5, max_deviation: 1}}
  coat: {brightness: {min: 0, max: 100}}
`
	// moduleAddress is fixed, because it is stored in the fixture.
	moduleAddress  = "127.99.4.1:15020"
	moduleWatchdog = 3 * time.Second
)

const (
	readyCoil = iota
	okCoil
	ngCoil
	triggerCoil
)

// ioModule simulates a Modbus TCP I/O module with a pedal, four coils and a watchdog.
type ioModule struct {
	mu       sync.Mutex
	coils    [4]byte
	pedal    byte
	okPulses int
	heard    time.Time
}

func startIOModule(t *testing.T) *ioModule {
	var listener net.Listener
	testutil.Eventually(t, "no other test run uses the module's address", func() (err error) {
		listener, err = net.Listen("tcp", moduleAddress)
		return err
	})
	t.Cleanup(func() { listener.Close() })
	m := &ioModule{}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go m.serve(conn)
		}
	}()
	return m
}

func (m *ioModule) serve(conn net.Conn) {
	defer conn.Close()
	const header = 7
	for {
		message := make([]byte, header+5)
		if _, err := io.ReadFull(conn, message); err != nil {
			return
		}
		answer := m.respond(message[header:])
		message[5] = byte(1 + len(answer))
		conn.Write(append(message[:header], answer...))
	}
}

func (m *ioModule) respond(request []byte) []byte {
	const readCoils, readInputs = 1, 2
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.heard) > moduleWatchdog {
		clear(m.coils[:])
	}
	m.heard = time.Now()
	coil := binary.BigEndian.Uint16(request[1:])
	switch request[0] {
	case readCoils:
		return []byte{readCoils, 1, m.coils[coil]}
	case readInputs:
		return []byte{readInputs, 1, m.pedal}
	}
	level := request[3] & 1
	if coil == okCoil && level > m.coils[coil] {
		m.okPulses++
	}
	m.coils[coil] = level
	return request
}

// operate moves the pedal up or down while the station is ready. It reports whether the station waits for an image,
// and how often OK has gone on.
func (m *ioModule) operate() (triggered bool, okPulses int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pedal = m.coils[readyCoil] &^ m.pedal
	return m.coils[triggerCoil] == 1, m.okPulses
}

// twinLines is a plant that measures rings on two lines. Line 1 has an I/O module.
type twinLines struct {
	fixture
	module *ioModule
}

func (p twinLines) connect(line string) *camera.Stream {
	return p.ConnectCamera("top", func(c *camera.StreamConfig) {
		c.Line = line
		c.Recipe = "ring"
		c.Budget = testutil.LongBudget
	})
}

func ringFrame(diameterPx float64) inspection.Frame {
	centre := 140 + math.Sin(float64(time.Now().UnixMicro())) // No two images are equal.
	pixels := tooltest.Render(280, 280, func(x, y float64) float64 {
		return tooltest.Backlit(math.Hypot(x-centre, y-140) - diameterPx/2)
	})
	im := inspection.Image{Format: inspection.FormatRaw, PixelFormat: inspection.Mono8, Width: 280, Height: 280}
	im.Stride = im.Width
	im.Data = inspection.NewBuffer(nil, pixels.Bytes)
	return inspection.Frame{Recipe: "ring", Image: im}
}

func (p twinLines) wantVerdict(line string, diameterPx float64, want inspection.Verdict) inspection.ResultID {
	p.t.Helper()
	cam := p.connect(line)
	defer testutil.CloseCamera(p.t, cam)
	answer := p.Judge(cam, ringFrame(diameterPx)).Answer
	if j := answer.Judgement; j.Verdict != want {
		p.t.Fatalf("%g px at %s: got %v (%s), want %v", diameterPx, line, j.Verdict, j.Detail, want)
	}
	return answer.ID
}

// produce checks that both lines pass a good ring. On a busy machine, line 1 may need several presses of the pedal.
func (p twinLines) produce() {
	p.wantVerdict("line-2", 240, inspection.Pass)
	p.wantVerdict("line-2", 243, inspection.Fail)
	cam := p.connect("line-1")
	defer testutil.CloseCamera(p.t, cam)
	wasTriggered, before := p.module.operate()
	last := errors.New("the camera was not triggered")
	testutil.Eventually(p.t, "the OK lamp of line 1 goes on", func() error {
		time.Sleep(200 * time.Millisecond) // The pedal must rest for longer than the debounce time.
		triggered, okPulses := p.module.operate()
		if okPulses > before {
			return nil
		}
		if triggered && !wasTriggered {
			j := p.Judge(cam, ringFrame(240)).Answer.Judgement
			last = fmt.Errorf("the last ring got %v (%s)", j.Verdict, j.Detail)
		}
		wasTriggered = triggered
		return last
	})
}

func TestTwinLinesRunOnAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	p := twinLines{unpackFixture(t, "testdata/twin-lines-8a6d9277.tar.gz"), startIOModule(t)}
	p.Config.Access = testutil.NewEmptyChildNode(t).Config.Access
	p.Start().WaitReady()
	p.wantVerdict("line-3", 240, inspection.Undetermined)
	p.produce()
	testutil.WantText(t, p.MustAssay("stations", "bindings", "line-1/aoi"), "first_use", "upgrade")
	testutil.WantText(t, p.MustAssay("stations", "bindings", "line-2/aoi"), "known_part", "upgrade")
}

func TestMakingTheTwinLines(t *testing.T) {
	if *oldAssayd == "" || *fixtureFolder == "" {
		t.Skip("it needs the flags -old-assayd and -fixture")
	}
	p := twinLines{newFixture(t), startIOModule(t)}
	p.Config.Access = testutil.NewEmptyChildNode(t).Config.Access
	p.StartProgram(*oldAssayd)
	p.MustAssay("recipes", "apply", testutil.TempFile(t, "ring.yaml", twinRecipe), "--reason", "ECO-1", "--by", "Li")
	p.WaitRecipeReady("ring")
	first := p.Result(p.wantVerdict("line-1", 240, inspection.Pass))
	known := p.wantVerdict("line-2", 240, inspection.Undetermined)
	p.WaitImageKept(known)
	brightness := *first.MeasuredRegions()[1].Values[0].Number
	p.MustAssay("stations", "confirm", string(known), "--true", fmt.Sprint("face=", brightness), "--by", "Li")

	p.MustAssay("stations", "setup", "line-1/aoi", "--reason", "wiring", "--by", "Li")
	modules := assayv1.NewIoModuleServiceClient(p.AdminConn())
	_, err := modules.SetIoModule(p.Context(), &assayv1.SetIoModuleRequest{
		Line: "line-1", Station: "aoi", By: "Li", Reason: "wiring",
		Module: &assayv1.IoModule{
			Address: moduleAddress, Unit: 1, OkOutput: okCoil, NgOutput: ngCoil,
			TriggerOutput: new(uint32(triggerCoil)), PartChange: durationpb.New(2 * moduleWatchdog),
		},
	})
	testutil.NoError(t, err)
	testutil.Eventually(t, "the watchdog is measured", func() error {
		_, err := modules.TestIoModule(p.Context(), &assayv1.TestIoModuleRequest{
			Line: "line-1", Station: "aoi", By: "Li", Step: assayv1.WiringStep_WIRING_STEP_WATCHDOG,
		})
		return err
	})
	p.MustAssay("stations", "live", "line-1/aoi", "--reason", "wired", "--by", "Li")
	p.produce()
	p.Stop()
	p.trimData()
	p.copyData("assay.db", "database_file")
	p.pack("twin-lines-8a6d9277")
}
