package agent

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

// The agent reports these camera states in addition to the states defined in package camera.
const (
	Failed  camera.State = "failed"  // the camera's settings are invalid or were refused
	Ended   camera.State = "ended"   // a video file was sent to its end
	Stopped camera.State = "stopped" // no agent is running the camera
)

const (
	recentVerdicts = 12
	lossLogEvery   = 10 * time.Second
)

// Status is the state of an agent.
type Status struct {
	File string `json:"file"`
	// Problem says why the configuration file could not be applied in full.
	Problem string         `json:"problem,omitempty"`
	Cameras []CameraStatus `json:"cameras"`
}

// Device identifies a camera's hardware, as far as it is known.
type Device struct {
	// Kind is the type of source, as named in the configuration file, such as "genicam".
	Kind    string `json:"kind"`
	Model   string `json:"model"`
	Serial  string `json:"serial"`
	Address string `json:"address"`
}

// CameraStatus is the state of one camera. The counters are reset when the camera is started or reconfigured.
type CameraStatus struct {
	Name string `json:"name"`
	Device
	Line      string `json:"line"`
	Station   string `json:"station"`
	Recipe    string `json:"recipe"`
	View      string `json:"view"`
	Simulated bool   `json:"simulated"`
	// Session identifies the camera's stream, and changes each time the camera is started.
	Session string       `json:"session"`
	State   camera.State `json:"state"`
	Problem string       `json:"problem,omitempty"`
	// Triggers is true if the camera takes an image only when Agent.Trigger is called.
	Triggers bool `json:"triggers"`

	Connected   bool   `json:"connected"` // whether the camera is connected to a node
	NodeProblem string `json:"node_problem,omitempty"`

	Rate float64 `json:"frames_per_second"`
	// Whole, Incomplete and Missing count the frames that arrived intact, damaged or not at all. For a line-scan
	// camera, they count strips. Resent counts packets that the camera sent again, and Reconnects counts reconnections
	// to the camera.
	Whole      uint64 `json:"whole"`
	Incomplete uint64 `json:"incomplete"`
	Missing    uint64 `json:"missing"`
	Resent     uint64 `json:"packets_resent"`
	Reconnects uint64 `json:"reconnects"`
	Recorded   uint64 `json:"recorded"` // frames that a node has on disk
	Lost       uint64 `json:"lost"`     // frames lost for any reason
	Waiting    int    `json:"waiting"`  // frames that are not recorded yet
	// Forgotten counts the reports of lost frames and of fallback verdicts that were discarded before they could be
	// sent to a node.
	Forgotten uint64 `json:"forgotten"`

	Verdicts map[string]uint64 `json:"verdicts"`
	Recent   []Verdict         `json:"recent"` // newest first
}

// Verdict is the outcome of one frame.
type Verdict struct {
	Seq     uint64             `json:"seq"`
	At      time.Time          `json:"at"`
	Serial  string             `json:"serial"`
	Verdict inspection.Verdict `json:"verdict"`
	Detail  string             `json:"detail"`
	Latency float64            `json:"latency_ms"`
}

type history struct {
	verdicts map[string]uint64
	recent   []Verdict
	lost     int // frames lost since the last log message
	lastLoss error
	logged   time.Time
}

// Status returns the current state.
func (a *Agent) Status() Status {
	a.mu.Lock()
	s := Status{
		File:    a.cfg.File,
		Problem: errorText(a.problem),
	}
	runners := a.runners
	a.mu.Unlock()
	s.Cameras = make([]CameraStatus, len(runners))
	for i, r := range runners {
		s.Cameras[i] = r.status()
	}
	return s
}

// Status describes a configured camera that is not running.
func (c Camera) Status() CameraStatus {
	s := CameraStatus{
		Name:    c.Name,
		Line:    c.Line,
		Station: c.Station,
		Recipe:  c.Recipe,
		View:    c.View,
		State:   Stopped,
	}
	s.Kind, _ = c.kind()
	s.Address = c.traits().address
	s.Simulated = c.simulated()
	if c.Err != nil {
		s.State = Failed
		s.Problem = c.Err.Error()
	}
	return s
}

func (r *runner) status() CameraStatus {
	s := r.cam.Status()
	r.mu.Lock()
	in := r.input.Load()
	earlier := r.previousStats
	s.State = r.state
	s.Problem = errorText(r.problem)
	s.Verdicts = maps.Clone(r.history.verdicts)
	s.Recent = slices.Clone(r.history.recent)
	r.mu.Unlock()
	live := camera.LiveStats{State: camera.Streaming}
	if in != nil {
		if in.device != nil {
			s.Device = in.device()
		}
		if s.Triggers = in.trigger != nil; in.stats != nil {
			live = in.stats().Plus(earlier)
		}
	}
	if s.State == "" {
		s.State = live.State
		s.Problem = live.Detail
	}
	if s.Whole, s.Rate = r.tap.rate(); s.State != camera.Streaming && s.State != camera.Backlog {
		s.Rate = 0
	}
	if r.traits.live {
		s.Whole = live.Whole
		s.Incomplete = live.Incomplete
		s.Missing = live.Missing
		s.Resent = live.Resent
		s.Reconnects = live.Reconnects
	}
	if stream := r.stream.Load(); stream != nil {
		stats := stream.Stats()
		s.Session = stream.Session()
		s.Recorded = stats.Recorded
		s.Lost = stats.Dropped
		s.Waiting = stats.Buffered
		s.Forgotten = stats.DiscardedReports
		err := stream.Connected()
		if s.Connected = err == nil; s.Connected {
			s.NodeProblem = errorText(cmp.Or(
				checkRecipe(stream, s.Recipe), r.cam.checkTriggerOverBelt(stream), r.cam.checkDelay(stream)))
		} else if s.State != Ended {
			s.NodeProblem = noNodeError(err).Error()
		}
	}
	return s
}

// fault returns the reason why the camera cannot take images now, or "" if it can.
func (r *runner) fault() string {
	r.mu.Lock()
	in := r.input.Load()
	now := camera.LiveStats{State: r.state, Detail: errorText(r.problem)}
	r.mu.Unlock()
	var unsuited error
	if s := r.stream.Load(); s != nil {
		unsuited = r.cam.checkTriggerOverBelt(s)
	}
	switch {
	// A reload has stopped the camera. Its stream stays open only to deliver the last frames.
	case r.retired.Err() != nil:
		return string(Stopped)
	case now.State != "":
		return now.Fault()
	case unsuited != nil:
		return unsuited.Error()
	case in.stats != nil:
		return in.stats().Fault()
	}
	return ""
}

// recordVerdict stores a verdict as soon as it is known.
func (r *runner) recordVerdict(_ camera.Acquisition, o camera.Outcome) {
	v := Verdict{o.Frame.Key.Seq, time.Now(), o.Frame.Serial, o.Verdict, explain(o), o.Latency.Seconds() * 1000}
	r.log.Debug("verdict", "seq", v.Seq, "serial", v.Serial, "verdict", v.Verdict, "detail", v.Detail)
	r.mu.Lock()
	defer r.mu.Unlock()
	h := &r.history
	if h.verdicts == nil {
		h.verdicts = map[string]uint64{}
	}
	h.verdicts[o.Verdict.String()]++
	h.recent = append(h.recent, v)
	slices.SortFunc(h.recent, func(a, b Verdict) int {
		return cmp.Compare(b.Seq, a.Seq)
	})
	h.recent = h.recent[:min(len(h.recent), recentVerdicts)]
}

func (r *runner) recordOutcome(_ camera.Acquisition, o camera.Outcome) error {
	if o.Dropped {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.history.lost++
		r.history.lastLoss = o.Err
	}
	return nil
}

// logLosses logs the number of frames lost since the last message, at most once every lossLogEvery.
func (r *runner) logLosses() {
	r.mu.Lock()
	h := r.history
	due := h.lost > 0 && time.Since(h.logged) >= lossLogEvery
	if due {
		r.history.lost = 0
		r.history.logged = time.Now()
	}
	r.mu.Unlock()
	if due {
		r.log.Warn("frames were lost", "frames", h.lost, "last", h.lastLoss)
	}
}

// explain returns a one-line reason for a verdict, or "" for a plain PASS.
func explain(o camera.Outcome) string {
	switch {
	case o.Err != nil:
		return o.Err.Error()
	case o.FellBack || o.Answer == nil:
		return "no node answered in time: this is the fallback"
	}
	var classes []string
	for _, d := range o.Answer.Judgement.Called() {
		if !slices.Contains(classes, d.Kind()) {
			classes = append(classes, d.Kind())
		}
	}
	return cmp.Or(strings.Join(classes, ", "), o.Answer.Judgement.Detail, string(o.Reason))
}

func checkRecipe(s *camera.Stream, recipe string) error {
	if known := s.Recipes(); recipe != "" && !slices.Contains(known, inspection.CleanName(recipe)) {
		return fmt.Errorf("the node has no recipe %q: teach or add it, or use one of: %s",
			recipe, cmp.Or(strings.Join(known, ", "), "(none)"))
	}
	return nil
}

// checkDelay returns an error if an IP camera's delay leaves no time for a verdict.
func (c Camera) checkDelay(s *camera.Stream) error {
	if c.RTSP == nil {
		return nil
	}
	if budget := cmp.Or(c.Budget, s.Budget(c.Recipe)); c.RTSP.Delay > 0 && c.RTSP.Delay >= budget {
		return fmt.Errorf(
			"the camera's delay of %v uses up the budget of %v, so every part gets the fallback verdict: "+
				"raise the recipe's budget, or set budget for this camera",
			c.RTSP.Delay,
			budget,
		)
	}
	return nil
}

// grpcNoise matches the boilerplate that gRPC wraps around the cause of a failed connection.
var grpcNoise = regexp.MustCompile(
	`rpc error: code = \w+ desc = |connection error: desc = "|transport: (Error while dialing: dial \w+ \S+ )?|(?m:"$)`)

func noNodeError(err error) error {
	return fmt.Errorf("no node takes frames: start assayd, or correct nodes and credential (%s)",
		grpcNoise.ReplaceAllString(err.Error(), ""))
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
