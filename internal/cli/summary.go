package cli

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

// Summary counts the outcomes of the frames that a command has sent.
type Summary struct {
	Frames          int            `json:"frames"`
	ByVerdict       map[string]int `json:"verdicts"`
	Judged          int            `json:"judged_by_model"`
	FellBack        int            `json:"fell_back"`
	Unrecorded      int            `json:"not_recorded"`
	Dropped         int            `json:"dropped"`
	Gaps            int            `json:"dropped_and_recorded"`
	Repeated        int            `json:"answered_from_record"`
	Duplicates      int            `json:"duplicates"`
	LightingDiffers int            `json:"lighting_differs"`
	Seconds         float64        `json:"seconds"`
	P50             float64        `json:"p50_ms"`
	P99             float64        `json:"p99_ms"`
	Max             float64        `json:"max_ms"`

	start     time.Time
	latencies reservoir
	// unjudged counts the frames that no model judged, by reason. It has at most maxReasons entries.
	unjudged map[string]int
	files    map[string][]string // files lists the first few unreadable files for each reason.
}

// maxReasons limits how many distinct failure messages a Summary tracks. Messages can contain measured values, so there
// could otherwise be one for every frame.
const maxReasons = 256

// NewSummary returns an empty Summary and starts its timer.
func NewSummary() *Summary {
	return &Summary{
		ByVerdict: map[string]int{},
		unjudged:  map[string]int{},
		files:     map[string][]string{},
		start:     time.Now(),
	}
}

// Add counts one outcome.
func (s *Summary) Add(o camera.Outcome) {
	s.Frames++
	s.ByVerdict[o.Verdict.String()]++

	if JudgedByModel(o) {
		s.Judged++
		if o.Answer.Judgement.LightingNote != "" {
			s.LightingDiffers++
		}
	} else {
		reason := OutcomeSummary(o, nil)
		s.countUnjudged(reason)
		var bad *camera.AcquisitionError
		if errors.As(o.Err, &bad) && len(s.files[reason]) < maxListedNames {
			s.files[reason] = append(s.files[reason], filepath.Base(bad.Location))
		}
	}

	if o.FellBack {
		s.FellBack++
	}
	if !o.Recorded {
		s.Unrecorded++
	}
	if o.Answer != nil && o.Answer.Repeated {
		s.Repeated++
	}
	if o.Answer != nil && o.Answer.Duplicate {
		s.Duplicates++
	}
	if o.Dropped {
		s.Dropped++
	} else {
		s.latencies.add(o.Latency)
	}
}

// countUnjudged counts a frame that no model judged, under the given reason. If the map is full, the rarest reasons are
// dropped first.
func (s *Summary) countUnjudged(reason string) {
	if _, known := s.unjudged[reason]; !known && len(s.unjudged) == maxReasons {
		rarest := slices.Min(slices.Collect(maps.Values(s.unjudged)))
		maps.DeleteFunc(s.unjudged, func(_ string, n int) bool { return n == rarest })
		maps.DeleteFunc(s.files, func(reason string, _ []string) bool {
			return s.unjudged[reason] == 0
		})
	}
	s.unjudged[reason]++
}

// JudgedByModel reports whether a model judged the frame, even if the verdict came too late.
func JudgedByModel(o camera.Outcome) bool {
	return o.Answer != nil && o.Answer.Judgement.Source == inspection.SourceModel
}

// MarkGapsRecorded moves the dropped frames from s.Unrecorded to s.Gaps. Call it once a node has recorded that they
// were all dropped.
func (s *Summary) MarkGapsRecorded() {
	s.Gaps = s.Dropped
	s.Unrecorded -= s.Dropped
}

// Finish computes the duration and the latency quantiles.
func (s *Summary) Finish() {
	s.Seconds = time.Since(s.start).Seconds()
	s.P50 = s.latencies.quantile(0.5)
	s.P99 = s.latencies.quantile(0.99)
	s.Max = float64(s.latencies.max) / float64(time.Millisecond)
}

func (s *Summary) String() string {
	var verdicts []string
	order := []inspection.Verdict{inspection.Pass, inspection.Review, inspection.Fail, inspection.Undetermined}
	for _, v := range order {
		if n := s.ByVerdict[v.String()]; n > 0 {
			verdicts = append(verdicts, fmt.Sprintf("%d %s", n, v))
		}
	}

	var b strings.Builder
	fmt.Fprintf(&b, "%s in %.1f s: %s", english.Plural(s.Frames, "frame", ""), s.Seconds, strings.Join(verdicts, ", "))
	fmt.Fprintf(&b, "; %d judged", s.Judged)
	// Mention the lighting only if most frames are affected. A few such frames suggest broken parts rather than a
	// change of lighting.
	if s.LightingDiffers > max(s.Frames/2, 10) {
		fmt.Fprintf(&b, ", %d in other light than it was taught", s.LightingDiffers)
	}
	fmt.Fprintf(&b, "; verdict after p50 %.1f, p99 %.1f, max %.1f ms", s.P50, s.P99, s.Max)

	addCount := func(n int, what string) {
		if n > 0 {
			fmt.Fprintf(&b, "; %d %s", n, what)
		}
	}
	addCount(s.FellBack, "decided by the camera's own fallback")
	addCount(s.Repeated, "answered from the record")
	addCount(s.Duplicates, "made no new part, because the same image and serial were recorded before")
	addCount(s.Dropped-s.Gaps, "dropped")
	addCount(s.Gaps, "dropped, recorded as gaps")
	addCount(s.Unrecorded, "NOT RECORDED")
	return b.String()
}

// ErrNoFrame is returned when the image source produced no frames.
var ErrNoFrame = errors.New("there was no frame")

// Check returns a *CheckError unless every frame was judged by the model and recorded.
func (s *Summary) Check() error {
	if s.Frames == 0 {
		return ErrNoFrame
	}
	if s.Unrecorded > 0 || s.Judged < s.Frames {
		return &CheckError{
			Reason: fmt.Sprintf("%d of %d frames were judged, and %d recorded",
				s.Judged, s.Frames, s.Frames-s.Unrecorded),
		}
	}
	return nil
}

// Classes returns a display name for each defect's class. For a failed measurement, the name includes the region and
// what was measured.
func Classes(defects []inspection.Defect) []string {
	names := make([]string, len(defects))
	for i, d := range defects {
		names[i] = d.Kind()
	}
	return names
}

// OutcomeSummary returns the VerdictSummary of a camera's outcome.
func OutcomeSummary(o camera.Outcome, called []string) string {
	detail := OutcomeDetail(o)
	if o.Answer != nil {
		detail = WithoutLightingNote(detail, o.Answer.Judgement.LightingNote)
	}
	return VerdictSummary(JudgedByModel(o), called, string(o.Reason), detail)
}

// OutcomeDetail explains a verdict. The text may span lines, and may be empty if a model judged the frame.
func OutcomeDetail(o camera.Outcome) string {
	var bad *camera.AcquisitionError
	switch {
	case errors.As(o.Err, &bad):
		return bad.Err.Error() // unwrap, because the caller prints the file name
	case o.Err != nil:
		return o.Err.Error()
	case o.FellBack && (o.Answer == nil || o.Answer.Judgement.Source == inspection.SourceModel):
		return "no recorded answer by the deadline: the camera's own fallback"
	case o.Answer != nil:
		return o.Answer.Judgement.Detail
	}
	return ""
}

// PrintUnjudged prints the five most frequent reasons why frames were not judged by the model.
func (a *App) PrintUnjudged(sum *Summary) {
	const limit = 5
	rest := sum.Frames - sum.Judged
	for _, c := range mostFrequent(sum.unjudged, limit) {
		files := ""
		if names := sum.files[c.text]; len(names) > 0 {
			files = " (" + ListFirst(names, c.n) + ")"
		}
		fmt.Fprintf(a.Out, "Not judged, %d: %s%s\n", c.n, c.text, files)
		rest -= c.n
	}
	if rest > 0 {
		fmt.Fprintf(a.Out, "... and %d for other reasons: 'assay results --verdict UNDETERMINED,REVIEW' lists them.\n",
			rest)
	}
}

// maxListedNames is how many names ListFirst prints.
const maxListedNames = 5

// ListFirst abbreviates a list to its first few names, as in "a, b, c, d, e and 7 more". The argument `of` is the
// length of the full list, which may exceed len(names).
func ListFirst(names []string, of int) string {
	names = names[:min(len(names), maxListedNames)]
	text := Sanitize(strings.Join(names, ", "))
	if more := of - len(names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
