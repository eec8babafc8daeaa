package capacity

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// MinFrames is how many frames of a station it takes for an estimate.
	MinFrames = 30
	// window is how many of a station's latest frames count.
	window = 1000
	// recentFrames is how far back a station's recipes are remembered. Any other recipe starts its figures anew.
	recentFrames = 100
	// supplyTTL is how long the frames of one view reuse a Supply.
	supplyTTL = 250 * time.Millisecond
	// forgetAfter is how long a station without frames keeps its figures.
	forgetAfter = time.Hour
	// Cameras choose the names of stations and views, so both are bounded.
	maxStations = 512
	maxViews    = 256
)

// Supply says what could judge a kind of frame now.
type Supply struct {
	// Each is the time between two such frames when this node's engine judges nothing else. 0: not known.
	Each  time.Duration
	Nodes int // that have the frame's recipe ready, including this one
	// Speed is the throughput of all those nodes, and Busy the part of it that is in use. This node's throughput is 1.
	// A node without a cluster leaves Busy at 0, because its Meter sees all frames.
	Speed, Busy float64
}

// Meter keeps the latest frames of each station. It is safe for concurrent use.
type Meter struct {
	cores  int
	supply func(inspection.Job) Supply

	mu       sync.Mutex
	stations map[stationKey]*history
}

type stationKey struct{ line, station string }

// workload is what decides the cost and the budget of a frame, apart from its view.
type workload struct {
	recipe, model string // digests
	simulated     bool
}

type viewKey struct {
	workload
	view string
}

type cachedSupply struct {
	Supply
	at time.Time
}

// history is what a Meter knows of one station.
type history struct {
	mu            sync.Mutex
	frames        []frame          // a ring buffer
	count         int              // frames since the figures started anew
	serial        int              // frames in all
	lastSerial    map[workload]int // of the latest frame of each
	supplies      map[viewKey]cachedSupply
	since, latest time.Time // of the frames that came without a pause
	simulated     bool
}

// frame is one answered frame.
type frame struct {
	Supply
	received time.Time
	budget   time.Duration
	took     time.Duration // until its answer
	queued   time.Duration // the part of took in which it waited for a worker
	bytes    int
	views    int // of its part
	view     string
	late     bool // it was not judged and recorded within its budget
	batched  bool // an accelerator ran it
}

// NewMeter returns a meter for a node with so many CPU cores. supply must not block, or keep the job's image.
func NewMeter(cores int, supply func(inspection.Job) Supply) *Meter {
	return &Meter{cores: cores, supply: supply, stations: map[stationKey]*history{}}
}

// Observe notes the answer to a frame. It is in the path of each frame, so it only writes into a ring buffer.
func (m *Meter) Observe(job inspection.Job, a inspection.Answer) {
	now := time.Now()
	f, counts := frameOf(&job, &a, now)
	if !counts {
		return
	}
	h := m.historyOf(stationKey{job.Frame.Key.Line, job.Frame.Key.Station})
	h.mu.Lock()
	defer h.mu.Unlock()
	key := viewKey{workload{job.Recipe.Digest, job.Model.Digest, job.Frame.Simulated}, f.view}
	h.noteWorkload(key.workload, now)
	cached := h.supplies[key]
	if now.Sub(cached.at) >= supplyTTL || h.count < MinFrames { // the engine's first forecasts change quickly
		if len(h.supplies) >= maxViews {
			clear(h.supplies)
		}
		cached = cachedSupply{m.supply(job), now}
		h.supplies[key] = cached
	}
	f.Supply = cached.Supply
	if len(h.frames) < window {
		h.frames = append(h.frames, f)
	} else {
		h.frames[h.count%window] = f
	}
	h.count++
}

// frameOf reports whether an answer says something about the node's speed. A refusal for a bad image does not, and
// neither does a frame of a camera's backlog, whose budget was over when it arrived.
func frameOf(job *inspection.Job, a *inspection.Answer, now time.Time) (_ frame, counts bool) {
	budget := job.Deadline.Sub(job.Received)
	if a.Repeated || job.Recipe == nil || job.Deadline.IsZero() || budget < time.Microsecond {
		return frame{}, false
	}
	j := &a.Judgement
	refused := j.Reason == inspection.ReasonDeadline || j.Reason == inspection.ReasonOverloaded ||
		j.Reason == inspection.ReasonNotRecorded
	return frame{
		received: job.Received,
		budget:   budget,
		took:     now.Sub(job.Received),
		queued:   j.Timings.Queue,
		bytes:    job.Frame.Image.Data.Len(),
		views:    max(1, len(job.Recipe.Views)),
		view:     job.Frame.View,
		late:     refused || now.After(job.Deadline),
		batched:  j.Device != "" && j.Device != "cpu",
	}, refused || j.Source == inspection.SourceModel || j.Timings.ComputeInfer > 0
}

func (m *Meter) historyOf(key stationKey) *history {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.stations[key]
	if h == nil {
		if len(m.stations) >= maxStations {
			for some := range m.stations { // random eviction; a station that is in use comes back with its next frame
				delete(m.stations, some)
				break
			}
		}
		h = &history{lastSerial: map[workload]int{}, supplies: map[viewKey]cachedSupply{}}
		m.stations[key] = h
	}
	return h
}

// noteWorkload starts the figures anew after a changeover, an edit of the recipe or a long stop. Cameras that use
// different recipes side by side do not. h.mu is held.
func (h *history) noteWorkload(w workload, now time.Time) {
	h.serial++
	isOld := func(_ workload, serial int) bool { return h.serial-serial > recentFrames }
	silence := now.Sub(h.latest)
	if last, known := h.lastSerial[w]; !known || isOld(w, last) || silence > forgetAfter {
		maps.DeleteFunc(h.lastSerial, isOld)
		h.frames = h.frames[:0]
		h.count = 0
	}
	if h.count == 0 || silence > pause {
		h.since = now
	}
	h.lastSerial[w] = h.serial
	h.latest = now
	h.simulated = w.simulated
}

// Stations returns the figures of the stations whose cameras sent frames to this node within the last hour, by line
// and name.
func (m *Meter) Stations() []Station {
	now := time.Now()
	m.mu.Lock()
	histories := maps.Clone(m.stations)
	m.mu.Unlock()
	var usages []usage
	demand := 0.0
	for key, h := range histories {
		h.mu.Lock()
		frames := slices.Clone(h.frames)
		silence := now.Sub(h.latest)
		s := Station{Line: key.line, Station: key.station, Simulated: h.simulated, running: h.latest.Sub(h.since)}
		h.mu.Unlock()
		if silence <= forgetAfter {
			u := usageOf(s, frames, silence, m.cores)
			usages = append(usages, u)
			demand += u.demand()
		}
	}
	var all []Station
	for _, u := range usages {
		// The stations of other nodes show only in how busy the cluster was while this station ran.
		s := u.estimate(max(demand-u.demand(), u.busy-u.frameRate*u.cost))
		if u.stopped {
			s.PartsPerMinute = 0
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b Station) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Station, b.Station))
	})
	return all
}
