package store_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func falseCallOnFirstDefect(id string) inspection.Disposition {
	return inspection.Disposition{ID: id, Kind: inspection.FalseCall, DefectID: 1, Operator: "li"}
}

func withdrawalOf(id string) inspection.Disposition {
	return inspection.Disposition{ID: "undo-" + id, Kind: inspection.Withdrawn, Of: id, Operator: "li"}
}

// keepImage commits a frame, and waits until its image is on disk.
func keepImage(
	t *testing.T,
	s *store.Store,
	im *images.Store,
	seq uint64,
	v inspection.Verdict,
	change func(*inspection.Entry),
) inspection.ResultID {
	t.Helper()
	im.Keep(storetest.CommitWithImage(t, s, seq, v, 1000, change))
	storetest.WaitUntil(t, "image to be kept",
		func() bool { return storetest.ImageState(t, s, seq) == inspection.ImageKept })
	return storetest.Key(seq).ID()
}

func TestADefectWithoutItsImageIsNoFalseCall(t *testing.T) {
	for _, how := range []string{"evicted", "removed by hand"} {
		t.Run(how, func(t *testing.T) {
			ctx, dir := t.Context(), t.TempDir()
			s := storetest.Open(t, dir)
			im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond})
			waiting := keepImage(t, s, im, 1, inspection.Fail, nil)
			reopened := keepImage(t, s, im, 2, inspection.Fail, nil)
			closed := keepImage(t, s, im, 3, inspection.Fail, nil)
			inBulk := keepImage(t, s, im, 4, inspection.Fail, nil)
			late := keepImage(t, s, im, 5, inspection.Undetermined, nil)
			_, err := s.Dispose(ctx, reopened, falseCallOnFirstDefect("a"), withdrawalOf("a"))
			noError(t, err)
			_, err = s.Dispose(ctx, closed, falseCallOnFirstDefect("a"))
			noError(t, err)

			files, err := s.ImageIndex().EvictableFiles(ctx, 10)
			noError(t, err)
			if how == "evicted" {
				noError(t, im.Discard(ctx, files))
			} else {
				for _, f := range files {
					noError(t, os.Remove(filepath.Join(dir, datadir.ImagesDir, f.Ref)))
				}
			}

			good := inspection.Disposition{ID: "good", Kind: inspection.JudgedGood, Operator: "li", Comment: " "}
			_, ofDefect := s.Dispose(ctx, waiting, falseCallOnFirstDefect("a"))
			commented := falseCallOnFirstDefect("a")
			commented.Comment = "dust"
			_, withComment := s.Dispose(ctx, waiting, commented)
			_, ofFrame := s.Dispose(ctx, waiting, good)
			_, ofPart := s.DisposePart(ctx, waiting, good)
			_, redone := s.Dispose(ctx, reopened, withdrawalOf("undo-a"))
			for i, err := range []error{ofDefect, withComment, ofFrame, ofPart, redone} {
				if !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), "with a reason") {
					t.Errorf("attempt %d: got %v, want a refusal that names the remedy", i, err)
				}
			}
			decideInBulk := func(comment string, overrule bool) int {
				r, err := s.Get(ctx, inBulk)
				noError(t, err)
				d := inspection.Disposition{Bulk: "b", Kind: inspection.JudgedGood, Operator: "eva", Comment: comment}
				out, err := s.DisposeBulk(ctx, d, []inspection.BulkTarget{{ID: inBulk, Revision: r.Revision}}, overrule)
				noError(t, err)
				return out.Recorded
			}
			if decideInBulk("dust", false)+decideInBulk("", true) > 0 {
				t.Error("a bulk decision has cleared the defect without an engineer's reason")
			}
			storetest.WantPassage(t, s, false, "SN0001", "SN0002", "SN0004")

			_, err = s.Dispose(ctx, closed, falseCallOnFirstDefect("a")) // a retry
			noError(t, err)
			_, err = s.Dispose(ctx, late, good) // It has no defect, so it needs no reason.
			noError(t, err)
			confirmed := inspection.Disposition{ID: "real", Kind: inspection.RealDefect, DefectID: 1, Operator: "li"}
			_, err = s.Dispose(ctx, reopened, confirmed)
			noError(t, err)
			good.Comment = "checked under the microscope"
			_, err = s.DisposePart(ctx, waiting, good)
			noError(t, err)
			decideInBulk("the lot was sorted by hand", true)
			storetest.WantPassage(t, s, true, "SN0001", "SN0003", "SN0004", "SN0005")
		})
	}
}

func TestIntegrationTheImagesOfAnAbsentNode(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db := pgtest.Database(t)
	a := startNode(t, db, "a")
	b := startNode(t, db, "b")
	a.connect("A")
	seen := a.measure("A", "SEEN", inspection.Fail)
	unseen := a.measure("A", "UNSEEN", inspection.Fail)
	_, err := b.store.Dispose(ctx, seen, falseCallOnFirstDefect("a"))
	noError(t, err)
	wantState := func(want inspection.ImageState) {
		t.Helper()
		b.eventually("the image is "+want.String(), func() error {
			r, err := b.store.Get(ctx, unseen)
			if err == nil && r.Image.State != want {
				err = fmt.Errorf("it is %s", r.Image.State)
			}
			return err
		})
	}

	a.stop()
	b.eventually("the false call is refused", func() error {
		// The withdrawal leaves the defect open, for as long as the node's lease has not run out.
		id := fmt.Sprint(journalSeq.Add(1))
		_, err := b.store.Dispose(ctx, unseen, falseCallOnFirstDefect(id), withdrawalOf(id))
		if errors.Is(err, inspection.ErrRefused) && strings.Contains(err.Error(), "on node a") {
			return nil
		}
		return errors.Join(errors.New("it is not"), err)
	})
	b.eventually("the node is forgotten", func() error { return b.store.Forget(ctx, "a", "eva") })
	wantState(inspection.ImageLost)
	totals, err := b.store.NumberForTest(ctx, "SELECT sum(results) FROM result_counts WHERE image_state = 'pending'")
	if totals != 0 || err != nil {
		t.Errorf("%d images are still counted as pending (%v)", totals, err)
	}

	// The node returns after all, and has written the image.
	a.start()
	_, err = a.store.ImageIndex().JournalStates(ctx, []images.StateChange{{
		ID: unseen, From: inspection.ImagePending, To: inspection.ImageKept, Ref: "file", SHA256: "digest",
	}})
	noError(t, err)
	wantState(inspection.ImageKept)
	_, err = b.store.Dispose(ctx, unseen, falseCallOnFirstDefect("b"))
	noError(t, err)
}
