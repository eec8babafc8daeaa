package plc

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
	"github.com/assay-vision/assay/internal/line/plcdata"
	"github.com/assay-vision/assay/internal/store"
)

// rule identifies a safety rule that the simulation can disable in the node.
type rule string

const (
	allRules          rule = ""
	requestIsRecorded rule = "a request is recorded before it is armed"
	faultIsRecorded   rule = "a fault is recorded in its part"
	exposureIsChecked rule = "an exposure after the next request is a fault"
	repairIsRequired  rule = "a defect stands until its repair"
)

const (
	simulatedLine    = "l"
	simulatedStation = "s"
	commitTime       = 2 * time.Millisecond
)

// simulatedNode is a node with no network and no model. Its PLC registers, store and arming.Station are the production
// code.
type simulatedNode struct {
	t          *testing.T
	dir        string
	cfg        arming.Config
	without    rule
	adapter    *simulatedAdapter // nil if the PLC uses Modbus
	diskFull   atomic.Bool
	generation int // generation counts how many times the node has started.

	store   *store.Store // nil while the node is down
	station *arming.Station
	sources interlock.Sources
	unit    *unit
	stop    func()
}

func (n *simulatedNode) up() bool { return n.store != nil }

func (n *simulatedNode) start() {
	log := slog.New(slog.DiscardHandler)
	cfg := store.Config{Dir: n.dir}
	if n.without == repairIsRequired {
		cfg.Parts.Findings.MaxRetests = 8
	}
	var err error
	n.store, err = store.Open(n.t.Context(), cfg, log, nil)
	must(n.t, err)
	n.sources = interlocktest.Over(n.store)
	stations := arming.New(n.cfg, nil, n.store, n, n.sources.Check, log, nil)
	n.sources.Requests = stations.PendingRequests
	n.station = stations.Station(simulatedLine, simulatedStation)
	server := New(Config{Plant: &armingtest.Plant{}}, log)
	n.unit = server.unitOf(n.station)
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { stations.Run(ctx) })
	n.stop = func() {
		cancel()
		running.Wait()
		server.Close()
		must(n.t, n.store.Close())
	}
	n.generation++
	if n.adapter != nil {
		n.adapter.unit.Store(n.unit)
	}
}

// kill simulates a crash. It stops the node without calling Stations.Close, so any state that exists only in memory is
// lost.
func (n *simulatedNode) kill() {
	if n.adapter != nil {
		n.adapter.unit.Store(nil)
	}
	if n.up() {
		n.stop()
		n.store = nil
	}
}

// Commit implements arming.Recorder.
func (n *simulatedNode) Commit(ctx context.Context, entries []inspection.Entry) error {
	if n.diskFull.Load() {
		return inspection.ErrDiskFull
	}
	if entries[0].Key.Camera == inspection.ArmingCamera {
		time.Sleep(commitTime)
	}
	entries = slices.DeleteFunc(slices.Clone(entries), func(e inspection.Entry) bool {
		return n.without == requestIsRecorded && e.Request != nil || n.without == faultIsRecorded && e.Gap != nil
	})
	return n.store.Commit(ctx, entries)
}

// Lookup implements arming.Recorder.
func (n *simulatedNode) Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error) {
	return n.store.Lookup(ctx, key)
}

// write sends the PLC's registers, and reports whether they have reached the node.
func (n *simulatedNode) write(holding [HoldingCount]uint16) bool {
	if n.adapter != nil {
		return n.adapter.write(holding)
	}
	if n.up() {
		must(n.t, n.unit.write(origin{host: netip.IPv6Loopback()}, 0, holding[:]))
	}
	return n.up()
}

// inputs returns the input registers as the PLC reads them.
func (n *simulatedNode) inputs() []uint16 {
	if n.adapter != nil {
		return n.adapter.inputs()
	}
	return n.unit.readInputs(plcdata.StringFormat{})
}

func (n *simulatedNode) armed(number uint16) bool {
	return n.up() && number != 0 && n.inputs()[InputArmed] == number
}

func (n *simulatedNode) slotIsOK(number uint16) bool {
	if !n.up() || number == 0 {
		return false
	}
	slot := n.inputs()[InputSlots+number%Slots*SlotSize:]
	return slot[0] == number && slot[2] == FlagOK
}

// interlockPasses reports whether the interlock of any node would allow the part. It asks twice: once with this node's
// in-memory state, and once with only the database, as another node would.
func (n *simulatedNode) interlockPasses(serial string) bool {
	yes := func(sources interlock.Sources) bool {
		question := interlock.Question{Line: simulatedLine, Station: simulatedStation, Serial: serial}
		d, err := sources.Check(n.t.Context(), question)
		must(n.t, err)
		return d.Allowed()
	}
	return n.up() && (yes(n.sources) || yes(interlocktest.Over(n.store)))
}

// receive simulates the arrival of a frame. It assigns the frame to a PLC request, stores it, and returns the serial
// that it was given. The frame is stored with the given verdict, unless the assignment fails.
func (n *simulatedNode) receive(job inspection.Job, verdict inspection.Verdict) (serial string, err error) {
	ctx := n.t.Context()
	if n.without == exposureIsChecked {
		job.Frame.Exposure = 0
	}
	delivery := n.station.Assign(ctx, &job)
	defer delivery.Done()
	if err := delivery.Prepare(ctx); err != nil {
		return "", err
	}
	j := inspection.Judgement{Verdict: verdict, Source: inspection.SourceModel, Model: inspection.ModelRef{Digest: "d"}}
	j.Regions = simulatedMeasurement(&job.Frame)
	if verdict == inspection.Fail {
		j.Defects = []inspection.Defect{{ID: 1, Class: "short", Called: true, Verdict: verdict}}
	}
	serial = job.Frame.Serial
	if job.ArmDoubt != "" {
		j = inspection.RuleJudgement(job, inspection.ReasonArming, job.ArmDoubt, "", time.Now())
		serial = ""
	}
	return serial, n.Commit(ctx, []inspection.Entry{
		{
			Key:       job.Frame.Key,
			Frame:     &job.Frame,
			Judgement: &j,
			Part:      job.Recipe.PartSpec(),
			Image: inspection.ImageInfo{
				XXH128: fmt.Sprintf("%032x", job.Frame.Key.Seq),
				State:  inspection.ImageEvicted,
			},
		},
	})
}

// lose records that the camera dropped a frame.
func (n *simulatedNode) lose(job inspection.Job) error {
	key := job.Frame.Key
	spec := job.Recipe.PartSpec()
	gap := inspection.Gap{
		Key:    key,
		First:  key.Seq,
		Last:   key.Seq,
		Recipe: job.Frame.Recipe,
		Part:   &spec,
	}
	if err := n.station.NoteGap(n.t.Context(), gap).Prepare(n.t.Context()); err != nil {
		return err
	}
	return n.Commit(n.t.Context(), []inspection.Entry{{Key: key, Gap: &gap}})
}
