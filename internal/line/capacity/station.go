package capacity

import (
	"fmt"
	"math"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// State indicates how close a station is to its capacity limit.
type State int

// The states.
const (
	Measuring State = iota // there are too few frames for an estimate
	OK
	NearLimit
	Late // Late means that significantly more than 1 % of the station's frames miss their deadline.
)

const (
	// A station is near its limit when Load reaches nearLimit or BudgetUsed reaches nearBudget.
	nearLimit  = 0.8
	nearBudget = 0.9
	// A station gets a capacity warning only after it has run for this long and sent this many frames. This avoids a
	// warning when someone uploads a folder of images once.
	warnAfter       = time.Minute
	warnAfterFrames = 100
)

// Station is the capacity estimate for one station, based on its latest frames at this node. See StationCapacity in
// node.proto.
type Station struct {
	Line, Station      string
	State              State
	Simulated          bool // the frames are from setup mode or a load test
	Frames, LateFrames int
	Budget             time.Duration // Budget is the median time limit of the frames.
	// BudgetUsed is the 99th percentile of a frame's response time divided by its time budget. A late frame counts as
	// 1.
	BudgetUsed     float64
	PartsPerMinute float64 // the current rate, or 0 if the station has stopped
	// MaxPartsPerMinute is the highest rate at which 99 % of the frames meet their deadline, or 0 if unknown. It
	// assumes that the other stations keep their current rates, as far as their lines' shares allow.
	MaxPartsPerMinute float64
	// Load is the combined load of all stations, scaled so that this station starts to miss deadlines above 1.
	Load  float64
	Nodes int // number of nodes that can judge the station's frames
	// DependsOn names the peers that can judge the station's frames, the fastest first. It is empty if this node could
	// keep up alone.
	DependsOn []string
	// LimitingLinks lists the network links that keep peers from judging more of the station's frames in time. It is
	// empty if this node keeps up alone.
	LimitingLinks []inspection.NetworkLink

	running time.Duration // running is how long the station has been sending frames without a pause.
}

// isLate reports whether too many of the station's frames miss their deadline. It allows a margin of three standard
// deviations above lateShare, so that a single stall does not count.
func (s Station) isLate() bool {
	allowed := lateShare * float64(s.Frames)
	return float64(s.LateFrames) > allowed+3*math.Sqrt(allowed)
}

// Warning returns a message for the user if a production station is near its capacity limit or gets its verdicts too
// late. Otherwise it returns the zero Problem.
func (s Station) Warning() inspection.Problem {
	isLine := !s.Simulated && s.PartsPerMinute > 0 && s.running >= warnAfter && s.Frames >= warnAfterFrames
	if !isLine || s.State < NearLimit {
		return inspection.Problem{}
	}
	const remedy = "; make an imported model faster with 'assay models optimize NAME', " +
		"use a smaller model or fewer regions, give the recipe a longer budget, or add another node"
	warning := inspection.Problemf("STATION_NEAR_LIMIT",
		"is near its limit: it runs %.0f parts a minute of about %.0f that can be judged in time, "+
			"all stations use %.0f %% of the capacity, and its frames use %.0f %% of their budget"+remedy,
		s.PartsPerMinute, s.MaxPartsPerMinute, 100*s.Load, 100*s.BudgetUsed)
	if s.State == Late {
		warning = inspection.Problemf("STATION_LATE",
			"is late: %d of its last %d frames were not judged in time, at %.0f parts a minute"+remedy,
			s.LateFrames, s.Frames, s.PartsPerMinute).
			With("late", s.LateFrames).With("frames", s.Frames)
	}
	for _, link := range s.LimitingLinks {
		warning.Text += fmt.Sprintf(
			"; a faster link to node %s would help too, because the present one carries %.0f Mbit/s",
			link.Node,
			link.MegabitsPerSecond,
		)
	}
	return warning.Prefixed(fmt.Sprintf("station %s/%s ", s.Line, s.Station)).AtStation(s.Line, s.Station)
}
