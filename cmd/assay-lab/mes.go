package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/sim/linesim"
	"github.com/assay-vision/assay/internal/synthetic"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The demo has two inspection stations. A board passes hermesStation first, and then plcStation.
const (
	hermesStation = "aoi"
	plcStation    = "final"
	// mesRepaired is the serial number of the board that is repaired and then inspected again at plcStation.
	mesRepaired = "SN-4"
)

// mesBoard describes one simulated circuit board in the demo, and what should happen to it.
type mesBoard struct {
	serial      string
	failsAt     string // the station that sees a defect on the board's underside, if any
	alarm       bool   // whether the alarm should be active after this board
	description string
}

var mesBoards = []mesBoard{
	{"SN-1", "", false, ""},
	{"SN-2", hermesStation, false, "diverted"},
	{"SN-3", plcStation, false, "a tool breaks after aoi"},
	{"SN-4", plcStation, false, ""},
	{"SN-5", plcStation, true, "third in a row"},
	{"SN-6", "", true, "the tool is repaired"},
	{"SN-7", "", true, ""},
	{"SN-8", "", false, "third good one"},
}

// mesLine is a simulated production line. It connects a node to factory systems such as a conveyor, a PLC and message
// brokers.
type mesLine struct {
	*cli.App
	dir string
	// series generates the board images. Images 0 and 2 are good, and image 1 has a defect.
	series   *synthetic.Series
	settings []string // the node's settings
	inboxes  []*inbox
	cleanup  []func()

	node     *childnode.Node
	conn     *grpc.ClientConn
	conveyor *linesim.Conveyor
	plc      *linesim.PLC
	retests  atomic.Int32 // how often the board mesRepaired has been retested
}

// runMES runs the factory integration demo. Circuit boards pass two stations: one controlled through the Hermes
// conveyor protocol, and one by a PLC. The demo then checks that every connected system received the right results.
func runMES(ctx context.Context, a *cli.App, opts demo.Options) error {
	l := &mesLine{App: a, dir: opts.Dir}
	defer func() {
		for _, f := range slices.Backward(l.cleanup) {
			f()
		}
	}()
	if _, err := os.Stat(filepath.Join(opts.Dir, "data")); err == nil {
		return fmt.Errorf("%s has the results of an earlier demo: remove it, or name another --dir", opts.Dir)
	}
	startReceiver, err := l.addWebhook()
	if err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{
		l.addMQTT, l.addCFX, l.addFiles, l.writeRecipes, l.start,
		l.runBoards, l.repairBoard, l.checkInterlock, startReceiver, l.checkInboxes,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	fmt.Fprintln(a.Out,
		"\nAs expected: only good boards moved on, and each system has every result and both alarm events.")
	if opts.Stay != 0 {
		self := assayPath() + " --addr " + l.node.GRPC
		demo.PrintHints(a, "Where to look next, while the node is up:", demo.Hints{
			{self + " parts", "the result of each part"},
			{self + " alarms --history", "the alarm's two events"},
			{self + " deliveries", "the consumers and their backlog"},
			{
				"curl -fsS 'http://" + l.node.HTTP + "/v1/interlock?serial=SN-1&line=demo&station=aoi' && echo go",
				"a whole interlock",
			},
			{"ls -R " + filepath.Join(opts.Dir, "files"), "the result files"},
		})
		demo.Wait(ctx, opts.Stay)
	}
	return nil
}

func (l *mesLine) onClose(f func()) { l.cleanup = append(l.cleanup, f) }

func (l *mesLine) addSetting(format string, args ...any) {
	l.settings = append(l.settings, fmt.Sprintf(format, args...))
}

// writeRecipes writes a separate recipe for each of the two stations, covering both sides of a board. If the stations
// shared a recipe, a defect found at the second would also count against the board's inspection at the first.
func (l *mesLine) writeRecipes(context.Context) (err error) {
	cfg := synthetic.DefaultSeries(synthetic.SetDemo)
	cfg.Schedule = []synthetic.Flaws{{}, {Defects: 1}, {}}
	if l.series, err = synthetic.NewSeries(cfg); err != nil {
		return err
	}
	dir := filepath.Join(l.dir, "recipes")
	if err := demo.WriteRecipe(dir, l.series); err != nil {
		return err
	}
	file := filepath.Join(dir, "demo-board.yaml")
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for _, station := range []string{hermesStation, plcStation} {
		own := strings.NewReplacer(
			"name: demo-board", "name: board-"+station,
			"views: [top]", "views: [top, bottom]\npart_timeout: "+demo.FrameTimeout.String(),
		).Replace(string(text))
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, "board-"+station+".yaml"), []byte(own), 0o600))
	}
	return errors.Join(err, os.Remove(file))
}

// start starts the node, the cameras, the conveyor and the PLC.
func (l *mesLine) start(ctx context.Context) error {
	// Find a free port in advance, because the setting plc.modbus.listen does not accept port 0.
	modbus, err1 := childnode.FreeAddrs(1)
	program, err2 := childnode.Program()
	err := errors.Join(err1, err2)
	if err != nil {
		return err
	}
	l.settings = append(l.settings, "arming.stations=demo/"+hermesStation, "arming.timeout="+demo.FrameTimeout.String(),
		"plc.allow=127.0.0.1", "plc.modbus.listen="+modbus[0],
		"plc.modbus.stations=[{unit: 1, line: demo, station: "+plcStation+"}]",
		"alarms.rules=[{kind: consecutive_defects, count: 3}]", "alarms.clear_after=0", "inference.measure=0")
	if l.node, err = childnode.Start(ctx, program, l.dir, demo.ReportWaiting, l.settings...); err != nil {
		return err
	}
	l.onClose(l.node.Stop)
	l.UseLocalNode(l.node.GRPC)
	if l.conn, err = l.node.Dial(); err != nil {
		return err
	}
	l.onClose(func() { _ = l.conn.Close() })
	first, err1 := l.openStation(ctx, hermesStation)
	second, err2 := l.openStation(ctx, plcStation)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if l.conveyor, err = linesim.NewConveyor(ctx, l.conn, "demo", hermesStation, first); err != nil {
		return err
	}
	l.onClose(func() { _ = l.conveyor.Close() })
	if l.plc, err = linesim.DialPLC(modbus[0], second); err != nil {
		return err
	}
	l.onClose(func() { _ = l.plc.Close() })
	return nil
}

// openStation assigns a recipe and a lot to a station, and connects a simulated camera. The returned function makes the
// camera send images of both sides of a board.
func (l *mesLine) openStation(ctx context.Context, station string) (linesim.Trigger, error) {
	job := &assayv1.SetJobRequest{
		Line:    "demo",
		Station: station,
		Lot:     "LOT-7",
		Recipe:  "board-" + station,
		By:      "mes",
	}
	if _, err := assayv1.NewJobServiceClient(l.conn).SetJob(ctx, job); err != nil {
		return nil, l.WrapError("set the job order", err)
	}
	s, err := l.OpenStream(
		ctx,
		cli.CameraFlags{
			Line:           "demo",
			Station:        station,
			Camera:         "cam-1",
			ConnectTimeout: demo.FrameTimeout,
		},
		nil,
	)
	if err != nil {
		return nil, err
	}
	l.onClose(func() { _ = cli.CloseStream(ctx, s, time.Second) })
	return func(ctx context.Context, serial string) error {
		sides := []int{0, 2}
		retests := int(l.retests.Load())
		failsHere := func(b mesBoard) bool { return b.serial == serial && b.failsAt == station }
		if retests == 0 && slices.ContainsFunc(mesBoards, failsHere) {
			sides[1] = 1
		}
		for i, view := range []string{"top", "bottom"} {
			board, err := l.series.Board(sides[i])
			if err != nil {
				return err
			}
			// Use a different JPEG quality for each retest, because the node does not count an identical image as a new
			// inspection.
			data, err := board.JPEG(95 + retests)
			if err != nil {
				return err
			}
			image := inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data)}
			_, err = s.Send(ctx, inspection.Frame{
				View:      view,
				Reference: board.Reference,
				Budget:    demo.FrameTimeout,
				Image:     image,

				DeliberateRepeat: true, // The demo reuses the same images for every board.
			})
			if err != nil {
				return err
			}
		}
		return nil
	}, nil
}

func (l *mesLine) runBoards(ctx context.Context) error {
	fmt.Fprintf(l.Out, "A node is up at %s. Station %s sits "+
		"between two Hermes machines, and a\n", l.node.GRPC, hermesStation)
	fmt.Fprintf(l.Out, "Modbus PLC controls station %s. The MES's webhook receiver is still down.\n\n", plcStation)

	const row = "%-7s%-15s%-10s%-16s%s"
	fmt.Fprintf(l.Out, row+"\n", "BOARD", "HERMES", "PLC SLOT", "ALARM REGISTER", "NOTE")
	for _, b := range mesBoards {
		cells, err := l.runBoard(ctx, b)
		if err != nil {
			return fmt.Errorf("board %s: %w", b.serial, err)
		}
		fmt.Fprintln(l.Out, strings.TrimSpace(fmt.Sprintf(row, b.serial, cells[0], cells[1], cells[2], b.description)))
	}
	return nil
}

// runBoard sends a board through the Hermes station and then the PLC station, and checks the outcome. It returns a row
// for the demo's table: each station's result, and the PLC's alarm register.
func (l *mesLine) runBoard(ctx context.Context, b mesBoard) (cells [3]string, err error) {
	ctx, cancel := context.WithTimeout(ctx, demo.FrameTimeout)
	defer cancel()
	cells = [3]string{"FailedBoard=2", "-"}
	failed := hermesStation
	o, err := l.conveyor.Inspect(ctx, b.serial)
	if err == nil && o.Good {
		cells = [3]string{"FailedBoard=1", "NG"}
		failed = plcStation
		if o, err = l.plc.Inspect(ctx, b.serial); o.Good {
			cells[1] = "OK"
			failed = ""
		}
	}
	if err != nil {
		return cells, err
	}
	if failed != b.failsAt {
		return cells, fmt.Errorf("it was stopped at %q, and has a defect at %q", failed, b.failsAt)
	}
	var bits uint16
	if b.alarm {
		bits = alarm.ConsecutiveDefects.Bit()
	}
	cells[2] = fmt.Sprintf("0x%04x", bits)
	return cells, l.plc.AwaitAlarms(ctx, bits)
}

// repairBoard checks that a failed board can pass only after a repair has been recorded. It inspects the board again
// with good images, once before and once after recording the repair.
func (l *mesLine) repairBoard(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*demo.FrameTimeout)
	defer cancel()
	fmt.Fprintf(l.Out, "\n%s returns to station %s, and its images are good now:\n", mesRepaired, plcStation)
	for _, step := range []struct {
		story    string
		repaired bool
		slot     string
	}{
		{"before its repair is recorded", false, "NG"},
		{"after the MES has recorded it", true, "OK"},
	} {
		if step.repaired {
			if err := postRepair(ctx, l.App, l.conn, mesRepaired); err != nil {
				return err
			}
		}
		l.retests.Add(1)
		outcome, err := l.plc.Inspect(ctx, mesRepaired)
		if err != nil {
			return fmt.Errorf("board %s: %w", mesRepaired, err)
		}
		if outcome.Good != step.repaired {
			return fmt.Errorf("the slot of %s is not %s %s", mesRepaired, step.slot, step.story)
		}
		fmt.Fprintf(l.Out, "  %s: %s\n", step.story, step.slot)
	}
	return nil
}

func (l *mesLine) checkInterlock(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, demo.FrameTimeout)
	defer cancel()
	fmt.Fprintf(l.Out, "\nAt packing, the MES asks the interlock of station %s:\n", plcStation)
	for i, want := range []interlock.Refusal{"", interlock.RefusalNotInspected, interlock.RefusalVerdict} {
		serial := mesBoards[i].serial
		resp, err := assayv1.NewPartServiceClient(l.conn).
			CheckInterlock(ctx, &assayv1.CheckInterlockRequest{
				Serial:  serial,
				Line:    "demo",
				Station: plcStation,
			})
		if err != nil {
			return l.WrapError("ask for part "+serial, err)
		}
		answer := "yes"
		if !resp.GetAllowed() {
			answer = "NO, " + resp.GetRefusal()
		}
		fmt.Fprintf(l.Out, "  %s: %s\n", serial, answer)
		if resp.GetAllowed() != (want == "") || resp.GetRefusal() != string(want) {
			return fmt.Errorf("the interlock's answer is wrong for %s: %s", serial, resp.GetDetail())
		}
	}
	return nil
}

// postRepair records a repair, as 'assay parts repair' does.
func postRepair(ctx context.Context, a *cli.App, conn *grpc.ClientConn, serial string) error {
	request := &assayv1.RecordRepairRequest{
		Serial: serial,
		By:     "simulated technician",
		Code:   "RESOLDER",
	}
	if _, err := assayv1.NewPartServiceClient(conn).RecordRepair(ctx, request); err != nil {
		return a.WrapError("record a repair", err)
	}
	return nil
}
