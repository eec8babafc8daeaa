package cli

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

// Summary sums up the outcomes of a run.
type Summary struct {
	Frames          int            `json:"frames"`
	ByVerdict       map[string]int `json:"verdicts"`
	Judged          int            `json:"judged_by_model"`
	FellBack        int            `json:"fell_back"`
	Unrecorded      int            `json:"not_recorded"`
	Dropped         int            `json:"dropped"`
	Gaps            int            `json:"dropped_and_recorded"`
	Repeated        int            `json:"answered_from_record"`
	LightingDiffers int            `json:"lighting_differs"`
	Seconds         float64        `json:"seconds"`
	P50             float64        `json:"p50_ms"`
	P99             float64        `json:"p99_ms"`
	Max             float64        `json:"max_ms"`

	start     time.Time
	latencies reservoir
	unjudged  map[string]int      // frames that no model judged, by why; at most maxReasons
	files     map[string][]string // the first of their files, where the fault is the file's
}

// maxReasons bounds the reasons that a tally tracks: texts that name a measured value differ from frame to frame.
const maxReasons = 256

// NewSummary starts the clock of a run.
func NewSummary() *Summary {
	return &Summary{
		ByVerdict: map[string]int{},
		unjudged:  map[string]int{},
		files:     map[string][]string{},
		start:     time.Now(),
	}
}

// Add counts one outcome.
func (t *Summary) Add(o camera.Outcome) {
	t.Frames++
	t.ByVerdict[o.Verdict.String()]++
	if JudgedByModel(o) {
		t.Judged++
		if inspection.LightingNote(o.Answer.Judgement.Detail) != "" {
			t.LightingDiffers++
		}
	} else {
		reason := VerdictSummary(false, nil, string(o.Reason), OutcomeDetail(o))
		t.countUnjudged(reason)
		if bad := (*camera.BadShot)(nil); errors.As(o.Err, &bad) && len(t.files[reason]) < maxListedNames {
			t.files[reason] = append(t.files[reason], filepath.Base(bad.Place))
		}
	}
	for _, c := range []struct {
		is bool
		n  *int
	}{{o.FellBack, &t.FellBack}, {!o.Recorded, &t.Unrecorded}, {o.Dropped, &t.Dropped}, {o.Answer != nil && o.Answer.Repeated, &t.Repeated}} {
		if c.is {
			*c.n++
		}
	}
	if !o.Dropped {
		t.latencies.add(o.Latency)
	}
}

// countUnjudged counts a frame that no model judged. Where there are too many reasons the rarest are forgotten.
func (t *Summary) countUnjudged(reason string) {
	if _, known := t.unjudged[reason]; !known && len(t.unjudged) == maxReasons {
		rarest := slices.Min(slices.Collect(maps.Values(t.unjudged)))
		maps.DeleteFunc(t.unjudged, func(_ string, n int) bool { return n == rarest })
		maps.DeleteFunc(t.files, func(reason string, _ []string) bool {
			return t.unjudged[reason] == 0
		})
	}
	t.unjudged[reason]++
}

// JudgedByModel reports whether a model judged the frame, in time or not.
func JudgedByModel(o camera.Outcome) bool {
	return o.Answer != nil && o.Answer.Judgement.Source == inspection.SourceModel
}

// MarkGapsRecorded notes that a node has a row for each dropped frame.
func (t *Summary) MarkGapsRecorded() {
	t.Gaps = t.Dropped
	t.Unrecorded -= t.Dropped
}

// Finish computes the figures that need all outcomes.
func (t *Summary) Finish() {
	t.Seconds = time.Since(t.start).Seconds()
	t.P50, t.P99, t.Max = t.latencies.quantile(
		0.5,
	), t.latencies.quantile(
		0.99,
	), float64(
		t.latencies.max,
	)/float64(
		time.Millisecond,
	)
}

func (t *Summary) String() string {
	var verdicts []string
	for _, v := range []inspection.Verdict{inspection.Pass, inspection.Review, inspection.Fail, inspection.Undetermined} {
		if n := t.ByVerdict[v.String()]; n > 0 {
			verdicts = append(verdicts, fmt.Sprintf("%d %s", n, v))
		}
	}
	light := ""
	if t.LightingDiffers > 0 {
		light = fmt.Sprintf(", %d in other light than it was taught", t.LightingDiffers)
	}
	s := fmt.Sprintf("%d frames in %.1f s: %s; %d judged by the model%s; verdict after p50 %.1f, p99 %.1f, max %.1f ms",
		t.Frames, t.Seconds, strings.Join(verdicts, ", "), t.Judged, light, t.P50, t.P99, t.Max)
	for _, c := range []struct {
		n    int
		what string
	}{{t.FellBack, "decided by the camera's own fallback"}, {t.Repeated, "answered from the record"}, {t.Dropped - t.Gaps, "dropped"}, {t.Gaps, "dropped, recorded as gaps"}, {t.Unrecorded, "NOT RECORDED"}} {
		if c.n > 0 {
			s += fmt.Sprintf("; %d %s", c.n, c.what)
		}
	}
	return s
}

// ErrNoFrame ends a run whose source was empty.
var ErrNoFrame = errors.New("there was no frame")

// Check says whether the run as a whole went well.
func (t *Summary) Check() error {
	if t.Frames == 0 {
		return ErrNoFrame
	}
	if t.Unrecorded > 0 || t.Judged < t.Frames {
		return &CheckError{
			Reason: fmt.Sprintf(
				"%d of %d frames were judged by the model, %d are not recorded",
				t.Judged,
				t.Frames,
				t.Unrecorded,
			),
		}
	}
	return nil
}

// Classes returns the class of each defect.
func Classes(defects []inspection.Defect) []string {
	names := make([]string, len(defects))
	for i, d := range defects {
		names[i] = d.Class
	}
	return names
}

// OutcomeDetail is the sentence that says why a frame has its verdict; it may span lines, and is empty where a model
// decided and there is no more to say.
func OutcomeDetail(o camera.Outcome) string {
	var bad *camera.BadShot
	switch {
	case errors.As(o.Err, &bad):
		return bad.Err.Error() // the image is named beside it
	case o.Err != nil:
		return o.Err.Error()
	case o.FellBack && (o.Answer == nil || o.Answer.Judgement.Source == inspection.SourceModel):
		return "no recorded answer by the deadline: the camera's own fallback"
	case o.Answer != nil:
		return o.Answer.Judgement.Detail
	}
	return ""
}

// PrintUnjudged says in full why frames were not judged by the model.
func (a *App) PrintUnjudged(sum *Summary) {
	const limit = 5
	rest := sum.Frames - sum.Judged
	for _, c := range mostFrequent(sum.unjudged, limit) {
		files := ""
		if names := sum.files[c.text]; len(names) > 0 {
			files = " (" + ListFirst(names, c.n) + ")"
		}
		fmt.Fprintf(a.Out, "Not judged by the model, %d: %s%s\n", c.n, c.text, files)
		rest -= c.n
	}
	if rest > 0 {
		fmt.Fprintf(
			a.Out,
			"... and %d for other reasons: 'assay results --verdict UNDETERMINED,REVIEW' lists them.\n",
			rest,
		)
	}
}

// maxListedNames is how many names stand for a group.
const maxListedNames = 5

// ListFirst lists the first few names out of a total.
func ListFirst(names []string, of int) string {
	names = names[:min(len(names), maxListedNames)]
	text := Sanitize(strings.Join(names, ", "))
	if more := of - len(names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
