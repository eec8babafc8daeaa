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
	// MinFrames is the number of frames that a station must send before its capacity is estimated.
	MinFrames = 30
	// window is the number of recent frames on which a station's estimate is based.
	window = 1000
	// recentFrames is used to detect a change of product. A station's statistics are reset when a frame uses a recipe
	// that none of its last recentFrames frames used.
	recentFrames = 100
	// supplyTTL is how long the available computing capacity (a Supply) is cached for each view.
	supplyTTL = 250 * time.Millisecond
	// forgetAfter is how long an idle station's statistics are kept.
	forgetAfter = time.Hour
	// The numbers of stations and views are limited, because cameras can send arbitrary names.
	maxStations = 512
	maxViews    = 256
)

// Supply describes the computing capacity that is currently available for one kind of frame.
type Supply struct {
	// Each is the average time per frame if this node inspects only such frames, at full load. It is 0 if unknown.
	Each  time.Duration
	Nodes int // Nodes is the number of nodes that have the frame's recipe ready and are fast enough for its budget.
	// Peers names the other nodes among them, the fastest first. If there are as many names as Nodes, this node is too
	// slow for the budget.
	Peers []string
	// LimitingLinks lists the links behind which a peer could judge more frames in time than the link delivers.
	LimitingLinks []inspection.NetworkLink
	// Speed is the total capacity of these nodes, and Busy is the amount in use, where 1 is this node's capacity. For
	// example, three equal nodes at half load have Speed 3 and Busy 1.5. Busy is 0 on a standalone node, whose Meter
	// already sees the whole load.
	Speed, Busy float64
	// Credits is how many such frames one camera may have in flight. 0 means no limit.
	Credits int
}

// Meter collects the timings of each station's recent frames, to estimate the station's capacity. It is safe for
// concurrent use.
type Meter struct {
	cores  int
	supply func(inspection.Job) Supply

	mu       sync.Mutex
	stations map[stationKey]*history
}

type stationKey struct{ line, station string }

// workload identifies the recipe and model that judge a frame. Frames with the same workload and view are assumed to
// have the same cost and time limit.
type workload struct {
	recipe, model string // recipe and model are content digests, not names.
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

// history contains one station's recent frames.
type history struct {
	mu     sync.Mutex
	frames []frame // a ring buffer
	count  int     // count is the number of frames since the statistics were last reset.
	serial int     // serial counts all of the station's frames. It is never reset.
	// lastSerial records when each workload was last seen, as a value of the frame counter `serial`.
	lastSerial map[workload]int
	supplies   map[viewKey]cachedSupply
	// since is when the station last started sending frames, and latest is the time of its newest frame.
	since, latest time.Time
	simulated     bool
}

// frame contains the timings of one frame that the node has answered.
type frame struct {
	Supply
	received time.Time
	budget   time.Duration
	took     time.Duration // time from receipt to answer
	queued   time.Duration // queued is the portion of `took` that the frame spent waiting for a worker.
	bytes    int
	views    int // views is the number of images that the recipe expects for each part.
	view     string
	camera   string
	late     bool // late is true if the frame was not judged and stored within its time limit.
	batched  bool // the frame ran on an accelerator
}

// NewMeter returns a meter for a node with the given number of CPU cores. The callback `supply` reports the computing
// capacity available for a job. The callback must not block or retain the job's image.
func NewMeter(cores int, supply func(inspection.Job) Supply) *Meter {
	return &Meter{cores: cores, supply: supply, stations: map[stationKey]*history{}}
}

// Observe records the answer to a frame. It is on the hot path, so it only writes to a ring buffer.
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
	// Refresh the cached capacity when it expires. For the first few frames, refresh it every time, because the
	// engine's early timing estimates change quickly.
	if now.Sub(cached.at) >= supplyTTL || h.count < MinFrames {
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

// frameOf extracts a frame's timings from its answer. The result `counts` is false if the frame says nothing about the
// node's speed. Examples are an unusable image, a frame that arrived after its deadline, and a stored image, which has
// no deadline to meet.
func frameOf(job *inspection.Job, a *inspection.Answer, now time.Time) (_ frame, counts bool) {
	budget := job.Deadline.Sub(job.Received)
	hasDeadline := !job.Deadline.IsZero() && !inspection.IsUnlimited(budget)
	if a.Repeated || job.Recipe == nil || !hasDeadline || budget < time.Microsecond {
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
		camera:   job.Frame.Key.Camera,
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
			// Evict a random station. If that station is still active, its next frame adds it again.
			for some := range m.stations {
				delete(m.stations, some)
				break
			}
		}
		h = &history{lastSerial: map[workload]int{}, supplies: map[viewKey]cachedSupply{}}
		m.stations[key] = h
	}
	return h
}

// noteWorkload records that a frame used workload w. It resets the station's statistics after a long stop, or if no
// recent frame used w, as after a product change or recipe edit. h.mu must be held.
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

// Stations returns the estimates for all stations that sent frames to this node in the last hour, sorted by line and
// name.
func (m *Meter) Stations() []Station {
	now := time.Now()
	m.mu.Lock()
	histories := maps.Clone(m.stations)
	m.mu.Unlock()
	var usages []usage
	demand := 0.0
	byLine := map[string]float64{}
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
			byLine[u.Line] += u.demand()
		}
	}
	var all []Station
	for _, u := range usages {
		// `demand` covers only this node's stations. To allow for stations on other nodes, also estimate the load from
		// how busy the cluster was, and use the larger value.
		others := max(demand-u.demand(), u.busy-u.frameRate*u.cost)
		// This node does not know the lines behind the load of other nodes, so no share limits that load.
		var otherLines []float64
		for line, load := range byLine {
			if line != u.Line {
				otherLines = append(otherLines, load)
			}
		}
		s := u.estimate(others, otherLines)
		if s.State != Measuring && u.needsPeers(demand) {
			s.DependsOn = u.peers
		}
		if len(s.DependsOn) > 0 || s.State >= NearLimit {
			s.LimitingLinks = u.limitingLinks
		}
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
