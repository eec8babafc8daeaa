package store

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
)

// After any sequence of changes to results and images, result_counts must match the actual rows.
func TestResultCountsFollowTheRows(t *testing.T) {
	s, err := Open(t.Context(), Config{Dir: t.TempDir()}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	rapid.Check(t, func(rt *rapid.T) {
		for range 8 {
			key := inspection.FrameKey{
				Line:    "l",
				Station: "s",
				Camera:  "c",
				Session: "x",
				Seq:     rapid.Uint64Range(1, 40).Draw(rt, "seq"),
			}
			sim := key.Seq%5 == 0
			v := rapid.SampledFrom([]inspection.Verdict{inspection.Pass, inspection.Fail, inspection.Review, inspection.Undetermined}).
				Draw(rt, "verdict")
			j := inspection.Judgement{
				Verdict: v,
				Source:  inspection.SourceModel,
				Model:   inspection.ModelRef{Digest: "d"},
				At:      time.UnixMicro(rapid.Int64Range(1, 3).Draw(rt, "at")),
			}
			e := inspection.Entry{Key: key, Simulated: sim}
			var err error
			switch rapid.IntRange(0, 4).Draw(rt, "what") {
			case 0:
				e.Frame = &inspection.Frame{Key: key, Simulated: sim}
				e.Judgement = &j
				e.Image = inspection.ImageInfo{
					Size:   rapid.Int64Range(0, 3).Draw(rt, "size"),
					XXH128: string(make([]byte, 32)),
				}
			case 1:
				e.Announcement = &inspection.Announcement{Verdict: v, Source: inspection.SourceCamera}
			case 2:
				e.Gap = &inspection.Gap{Key: key, First: key.Seq, Last: key.Seq, Simulated: sim}
			case 3:
				states := []inspection.ImageState{
					inspection.ImagePending,
					inspection.ImageKept,
					inspection.ImageEvicted,
					inspection.ImageLost,
				}
				err = s.ImageIndex().ChangeStates(t.Context(), []images.StateChange{{
					ID:     key.ID(),
					Ref:    "r",
					SHA256: "s",
					From:   rapid.SampledFrom(states).Draw(rt, "from"),
					To:     rapid.SampledFrom(states).Draw(rt, "to"),
				}})
				e = inspection.Entry{}
			case 4:
				// Ignore the error, because the result may not exist.
				_, _ = s.Dispose(
					t.Context(),
					key.ID(),
					inspection.Disposition{ID: "w", Kind: inspection.JudgedBad, Operator: "op"},
				)
				e = inspection.Entry{}
			}
			if e.Key != (inspection.FrameKey{}) {
				err = s.Commit(t.Context(), []inspection.Entry{e})
			}
			if err != nil {
				rt.Fatalf("step: %v", err)
			}
		}
		if wrong, err := recount(t.Context(), s); err != nil || wrong != "" {
			rt.Fatalf("sums and rows differ (%v):\n%s", err, wrong)
		}
	})
}

// recount describes the differences between result_counts and the actual rows, or returns "" if they agree.
func recount(ctx context.Context, s *Store) (string, error) {
	const differences = `WITH
		counted AS (SELECT concat_ws(' ', simulated, effective_verdict, image_state, count(*), sum(image_size - image_saved)) AS v
			FROM results GROUP BY simulated, effective_verdict, image_state),
		stored AS (SELECT concat_ws(' ', simulated, verdict, image_state, results, bytes) AS v
			FROM result_counts WHERE results <> 0 OR bytes <> 0)
		SELECT 'only counted: ' || v FROM (SELECT v FROM counted EXCEPT SELECT v FROM stored)
		UNION ALL SELECT 'only stored: ' || v FROM (SELECT v FROM stored EXCEPT SELECT v FROM counted)`
	lines, err := ReadAll(ctx, s.queryPool, SelectValues[string](differences))
	return strings.Join(lines, "\n"), err
}
