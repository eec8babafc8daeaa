package inspection

import (
	"cmp"
	"time"
)

// ReplayImageState says what became of an image of a replay.
type ReplayImageState string

// The states. Only ReplayOpen is not final.
const (
	ReplayOpen     ReplayImageState = "open"
	ReplaySame     ReplayImageState = "same"     // both sides gave one verdict, or there is no baseline
	ReplayChanged  ReplayImageState = "changed"  // the verdicts differ, or only the draft gave one
	ReplayMissing  ReplayImageState = "missing"  // the image is gone for good, or was never kept
	ReplayUnjudged ReplayImageState = "unjudged" // the image may exist: its node stayed away, or judging it failed
)

// ReplayImage is one image of a replay: what judging it needs, and the outcome.
type ReplayImage struct {
	N     int              `json:"-"` // from 1, in the order of the source
	State ReplayImageState `json:"-"`

	Result ResultID  `json:"result,omitempty"` // empty for a file
	Item   string    `json:"item,omitempty"`   // TestItem.ID; empty if a filter selected it
	File   string    `json:"file,omitempty"`
	Image  ImageInfo `json:"image"`
	Truth  Truth     `json:"truth"`
	Class  string    `json:"class,omitempty"` // see TestItem
	Boxes  []Box     `json:"boxes,omitempty"` // see TestItem

	Line      string        `json:"line,omitempty"`
	Station   string        `json:"station,omitempty"`
	View      string        `json:"view,omitempty"`
	Reference string        `json:"reference,omitempty"`
	Serial    string        `json:"serial,omitempty"` // as recorded
	RunID     string        `json:"run_id,omitempty"`
	Stated    Identity      `json:"stated,omitzero"`    // see Result.StatedIdentity
	Repeated  bool          `json:"repeated,omitempty"` // see Job.Repeated
	Budget    time.Duration `json:"budget_ns,omitempty"`

	// Draft and Baseline are nil where that side gave no judgement. They have no heatmap. To keep a long time range
	// small, a PASS of a frame that a filter selected has only its verdict, source and timings.
	Draft    *Judgement `json:"draft,omitempty"`
	Baseline *Judgement `json:"baseline,omitempty"`
	Recorded bool       `json:"recorded,omitempty"` // Baseline is the judgement that the line got
	Learned  bool       `json:"learned,omitempty"`  // a model of either side has learned from this image or its part
	Batched  bool       `json:"batched,omitempty"`  // it was judged with other images, so its timings are no latency
	Problem  string     `json:"problem,omitempty"`  // why a side gave no judgement
	Node     string     `json:"node,omitempty"`     // that judged it
	Away     bool       `json:"away,omitempty"`     // it is unjudged because the node with the image is away
}

// Name returns the file's name, or the result's id.
func (im ReplayImage) Name() string { return cmp.Or(im.File, string(im.Result), im.Item) }

// Lost reports whether the draft passes a defective image that the baseline is not known to pass.
func (im ReplayImage) Lost() bool {
	passes := func(j *Judgement) bool { return j != nil && j.Verdict == Pass }
	return im.Truth == TruthDefective && passes(im.Draft) && !passes(im.Baseline)
}

// StatedIdentity returns the serial and the lot that a code tool must be given to judge the frame as it did on the
// line. The record has others where they were read from the image, or bound later.
func (r *Result) StatedIdentity() Identity {
	stated := r.Frame.Identity()
	for _, j := range r.Judgements {
		if j.Role != RolePrimary && j.Role != RoleLate {
			continue
		}
		for _, c := range j.Codes {
			if c.Fault == "" {
				stated.Serial = cmp.Or(c.Serial, stated.Serial)
				stated.Lot = cmp.Or(c.Lot, stated.Lot)
			}
		}
		for _, c := range j.Codes {
			// A code that agrees with the record did not match because the frame came without that value.
			if c.Fault != ClassCodeMismatch || c.contradicts(CodeReading{Serial: stated.Serial, Lot: stated.Lot}) {
				continue
			}
			if c.Serial != "" {
				stated.Serial = ""
			}
			if c.Lot != "" {
				stated.Lot = ""
			}
		}
	}
	return stated
}
