package storetest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
)

// Store lists the methods that the conformance suite tests.
type Store interface {
	inspection.Evidence
	Commit(ctx context.Context, entries []inspection.Entry) error
	Dispose(
		ctx context.Context,
		id inspection.ResultID,
		dispositions ...inspection.Disposition,
	) (inspection.Result, error)
	Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error)
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
	Watch(
		ctx context.Context,
		cursor string,
		q inspection.Query,
		send func(r inspection.Result, cursor string) error,
	) error
	AddRevisions(ctx context.Context, changes ...inspection.ConfigChange) ([]inspection.ConfigRevision, error)
	Revision(ctx context.Context, k inspection.RevisionKey) (inspection.ConfigRevision, error)
	Attachment(ctx context.Context, digest string) ([]byte, error)
	GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error)
	interlocktest.Record
	ListRuns(ctx context.Context, q trace.RunQuery) (trace.RunPage, error)
	EachRun(ctx context.Context, q trace.RunQuery, visit func(trace.Run, []inspection.Result) bool) error
	RunsAfter(ctx context.Context, c trace.RunChanges, q trace.RunQuery) (trace.RunPage, error)
	SetSerial(ctx context.Context, id inspection.ResultID, serial string) (trace.Run, error)
	DisposePart(
		ctx context.Context,
		id inspection.ResultID,
		dispositions ...inspection.Disposition,
	) (trace.Run, error)
	CloseRuns(ctx context.Context) (closed int, err error)
	Repair(ctx context.Context, r trace.Repair) (trace.RepairOutcome, error)
	Now() inspection.Instant
	CaptureTime(c inspection.Capture) inspection.CaptureTime
}

// Run runs the conformance suite. The function `open` must return an empty store, and close it with t.Cleanup.
func Run(t *testing.T, open func(t *testing.T) Store) {
	for name, test := range map[string]func(*testing.T, Store){
		"round trip":                         roundTrip,
		"masks and heatmaps":                 masksAndHeatmaps,
		"the plant's fields":                 plantFields,
		"a part's place on a belt":           beltWindow,
		"any text":                           anyText,
		"all or none":                        allOrNone,
		"refusals":                           refusals,
		"repeats make no second row":         repeats,
		"conflicting image":                  conflictingImage,
		"append":                             appendEvidence,
		"announcement before frame":          announcementFirst,
		"drop":                               gapEntry,
		"a gap is one result":                gapIsOneResult,
		"a gap outlasts its last frame":      gapOutlastsItsLastFrame,
		"dispositions are bounded":           dispositionsAreBounded,
		"evidence is bounded":                evidenceIsBounded,
		"disposition":                        disposition,
		"dispositions of one call":           dispositionsOfOneCall,
		"stale dispositions":                 staleDispositions,
		"stale stops":                        staleStops,
		"stale dispositions of parts":        stalePartDispositions,
		"dispositions without revision":      dispositionsWithoutRevision,
		"dispositions before an image":       unseenImages,
		"spot checks":                        spotChecks,
		"given classes":                      givenClasses,
		"ejected parts":                      ejectedParts,
		"what is open":                       openResults,
		"filters":                            filters,
		"paging":                             paging,
		"paging while recording":             pagingWhileRecording,
		"cursors":                            cursors,
		"watch":                              watch,
		"watch resumes":                      watchResumes,
		"watch filter":                       watchFilter,
		"recipe revisions":                   recipeRevisions,
		"any order gives one result":         anyOrder,
		"effective verdict matches evidence": effectiveMatchesEvidence,
		"lists agree with the record":        listsAgree,
		"concurrent commits all count":       concurrentCommits,
		"parts of stations":                  partsOfStations,
		"parts with frames":                  partsWithFrames,
		"runs of parts":                      runsOfParts,
		"serials that were read":             readSerials,
		"serial of a second judgement":       serialOfASecondJudgement,
		"parts in their order":               partOrder,
		"what is no part":                    framesWithoutPart,
		"parts of evidence":                  partsOfEvidence,
		"announced parts":                    announcedParts,
		"closed parts":                       closedParts,
		"parts agree with the record":        partsAgree,
		"changes of parts":                   partChanges,
		"runs of later serials":              laterRuns,
		"serials that are read later":        laterSerials,
		"a run's frames get its serial":      serialsOfRuns,
		"dispositions on parts":              partDispositions,
		"repairs":                            repairs,
	} {
		t.Run(strings.ReplaceAll(name, " ", "_"), func(t *testing.T) {
			test(t, open(t))
		})
	}
}

// epoch is the base time of the test data. By default, frame n is received n seconds later.
var epoch = time.Date(2026, 11, 22, 8, 0, 0, 0, time.UTC)

// Key returns the key of frame number seq from the standard test camera.
func Key(seq uint64) inspection.FrameKey {
	return inspection.FrameKey{
		Line:    "L1",
		Station: "S1",
		Camera:  "C1",
		Session: "01JD0000000000000000000000",
		Seq:     seq,
	}
}

// Judgement returns a fully populated judgement with verdict v. For FAIL and REVIEW, it includes a defect that causes
// the verdict.
func Judgement(v inspection.Verdict) inspection.Judgement {
	j := inspection.Judgement{
		Verdict: v,
		Source:  inspection.SourceModel,
		Facts: &inspection.ImageFacts{
			Width:     640,
			Height:    480,
			Mean:      101.5,
			Contrast:  40,
			Sharpness: 12.25,
		},
		Model: inspection.ModelRef{
			Name:    "pcb-pair",
			Version: "1",
			Digest:  strings.Repeat("ab", 32),
		},
		Recipe: inspection.RecipeRef{
			Name:     "board",
			Revision: 3,
			Digest:   strings.Repeat("cd", 32),
		},
		Node:    "node-a",
		Device:  "cuda:0",
		Variant: "int8",
		Timings: inspection.Timings{Queue: 1500 * time.Nanosecond, ComputeInfer: 7 * time.Millisecond},
		At:      epoch.Add(time.Second),
	}
	switch v {
	case inspection.Fail, inspection.Review:
		j.Reason = inspection.ReasonDefect
		j.Defects = []inspection.Defect{
			{
				ID:       1,
				Class:    "short",
				Code:     "D7",
				Severity: 4,
				Score:    0.875,
				Box:      inspection.Box{X1: 1, Y1: 2, X2: 30, Y2: 40},
				Called:   true,
				Verdict:  v,
			},
			{
				ID:      2,
				Class:   "spur",
				Score:   0.125,
				Box:     inspection.Box{X1: 5, Y1: 5, X2: 9, Y2: 9},
				Verdict: inspection.Pass,
			},
		}
	case inspection.Undetermined:
		j.Source = inspection.SourceFallback
		j.Reason = inspection.ReasonDeadline
		j.Detail = "no answer in time"
		j.Model = inspection.ModelRef{}
	case inspection.Pass:
	}
	return j
}

// Entry returns a test frame with a judgement of verdict v. The frame is received seq seconds after a fixed base time.
func Entry(seq uint64, v inspection.Verdict) inspection.Entry {
	encoder := int64(-5)
	j := Judgement(v)
	key := Key(seq)
	return inspection.Entry{
		Key: key,
		Frame: &inspection.Frame{
			Key:        key,
			Attempt:    1,
			View:       "top",
			Reference:  "golden",
			Serial:     fmt.Sprintf("SN%04d", seq),
			RunID:      "run-1",
			Lot:        "lot-1",
			Expiry:     "2029-01-31",
			WorkOrder:  "wo-1",
			Product:    "board",
			Recipe:     "board",
			CapturedAt: epoch.Add(time.Duration(seq) * time.Second),
			Encoder:    &encoder,
			Budget:     80 * time.Millisecond,
		},
		Received: epoch.Add(time.Duration(seq) * time.Second),
		Image: inspection.ImageInfo{
			Format: inspection.FormatJPEG,
			Width:  640,
			Height: 480,
			Size:   1000,
			XXH128: strings.Repeat("0f", 16),
			State:  inspection.ImagePending,
		},
		Judgement: &j,
	}
}

func commit(t *testing.T, s Store, entries ...inspection.Entry) {
	t.Helper()
	if err := s.Commit(t.Context(), entries); err != nil {
		t.Fatalf("commit %d entries: %v", len(entries), err)
	}
}

func get(t *testing.T, s Store, key inspection.FrameKey) inspection.Result {
	t.Helper()
	r, err := s.Get(t.Context(), key.ID())
	if err != nil {
		t.Fatalf("get frame %s: %v", key, err)
	}
	return r
}

// all reads every result of a query, page by page.
func all(t *testing.T, s Store, q inspection.Query) []inspection.Result {
	t.Helper()
	var out []inspection.Result
	for range 10_000 {
		p, err := s.List(t.Context(), q)
		if err != nil {
			t.Fatalf("list %+v: %v", q, err)
		}
		out = append(out, p.Results...)
		if p.Next == "" {
			return out
		}
		q.Cursor = p.Next
	}
	t.Fatal("list does not end")
	return nil
}

func seqs(rs []inspection.Result) []uint64 {
	out := make([]uint64, len(rs))
	for i, r := range rs {
		out[i] = r.Frame.Key.Seq
	}
	return out
}
