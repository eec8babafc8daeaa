package store_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/datadir/datadirtest"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// measureRun stores a new single-frame run of the part. The frame has just been captured, and has a unique image
// checksum.
func measureRun(t *testing.T, s *store.Store, run uint64, serial string, v inspection.Verdict) {
	t.Helper()
	e := storetest.Entry(60*run, v)
	e.Frame.Serial = serial
	e.Frame.RunID = fmt.Sprint(run)
	e.Image.XXH128 = fmt.Sprintf("%032x", run)
	e.Frame.Capture.Received = time.Now()
	noError(t, s.Commit(t.Context(), []inspection.Entry{e}))
}

// wantRefusal checks that the interlock refuses the part for the reason `want`, or allows the part if want is empty.
func wantRefusal(t *testing.T, s *store.Store, serial string, want interlock.Refusal) trace.Run {
	t.Helper()
	got, err := askEverywhere(s, "S1", serial)
	noError(t, err)
	if got.Refusal() != want || got.Allowed() != (want == "") {
		t.Errorf("part %s: got %+v, want refusal %q", serial, got, want)
	}
	return *got.Run()
}

func copyByHand(_ context.Context, from, to string) error {
	return exec.Command("cp", "-a", from+"/.", to).Run()
}

func vacuumByHand(ctx context.Context, from, to string) error {
	db, err := sql.Open("sqlite", filepath.Join(from, "assay.db"))
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, "VACUUM INTO ?", filepath.Join(to, "assay.db"))
	return errors.Join(err, db.Close())
}

func TestIntegrationARestoreHoldsEarlierPartsUntilTheyAreMeasuredAgain(t *testing.T) {
	for name, c := range map[string]struct {
		backup, restore  func(ctx context.Context, from, to string) error
		stopped, inPlace bool
	}{
		"by the commands":           {backup: datadirtest.Copy, restore: datadirtest.Copy},
		"of a stopped node":         {backup: datadirtest.Copy, restore: copyByHand, stopped: true},
		"VACUUM INTO, copied over":  {backup: vacuumByHand, restore: copyByHand, inPlace: true},
		"a folder":                  {backup: copyByHand, restore: copyByHand, stopped: true},
		"a folder, copied over":     {backup: copyByHand, restore: copyByHand, stopped: true, inPlace: true},
		"a folder with its journal": {backup: copyByHand, restore: datadirtest.Copy},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			backup := t.TempDir()
			s := storetest.Open(t, dir)
			measureRun(t, s, 1, "A", inspection.Pass)
			if c.stopped {
				noError(t, s.Close())
			}
			noError(t, c.backup(t.Context(), dir, backup))
			if c.stopped {
				s = storetest.Open(t, dir)
			}
			wantRefusal(t, s, "A", "")
			measureRun(t, s, 2, "A", inspection.Fail)
			measureRun(t, s, 3, "A", inspection.Fail)
			lost := wantRefusal(t, s, "A", interlock.RefusalVerdict)
			noError(t, s.Close())
			if !c.inPlace {
				noError(t, os.RemoveAll(dir))
			}
			noError(t, c.restore(t.Context(), backup, dir))
			// On some file systems, the store cannot detect that its directory is a copy. Create the RESTORED file by
			// hand there, as the user guide says.
			if name == "a folder" && datadir.FileID(dir) == "" {
				noError(t, os.WriteFile(filepath.Join(dir, "RESTORED"), nil, 0o600))
			}
			noError(t, storetest.Open(t, dir).Close())
			s = storetest.Open(t, dir)
			wantRefusal(t, s, "A", interlock.RefusalRestored)
			// Commit a PASS whose capture time is before the restore. The interlock must refuse this part too, because
			// the restore may have lost a later FAIL for it.
			old := storetest.Entry(1000, inspection.Pass)
			noError(t, s.Commit(t.Context(), []inspection.Entry{old}))
			wantRefusal(t, s, old.Frame.Serial, interlock.RefusalRestored)
			measureRun(t, s, 4, "A", inspection.Pass)
			noError(t, s.Close())
			if run := wantRefusal(t, storetest.Open(t, dir), "A", ""); run.Revision <= lost.Revision {
				t.Errorf("revision %d follows the lost %d: a receiver would drop it", run.Revision, lost.Revision)
			}
		})
	}
}

func TestARestartARenameAndAChmodAreNoRestore(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s := storetest.Open(t, dir)
	measureRun(t, s, 1, "A", inspection.Pass)
	noError(t, s.Close())
	noError(t, os.Chmod(filepath.Join(dir, "assay.db"), 0o660))
	noError(t, os.Rename(dir, dir+"2"))
	s = storetest.Open(t, dir+"2")
	wantRefusal(t, s, "A", "")
	err := s.FreeParts(t.Context(), trace.RestoreWaiver{All: true, By: "root", Reason: "in advance"})
	if w := s.RestoreWarnings(t.Context()); len(w) > 0 || !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("got warnings %q and a waiver's %v, want none and ErrRefused", w, err)
	}
}

func TestAWaiverCountsForItsPartsAndItsRestoreAlone(t *testing.T) {
	first := t.TempDir()
	second := t.TempDir()
	third := t.TempDir()
	s := storetest.Open(t, first)
	measureRun(t, s, 1, "A", inspection.Pass)
	measureRun(t, s, 2, "B", inspection.Pass)
	measureRun(t, s, 3, "BAD", inspection.Fail)
	noError(t, datadirtest.Copy(t.Context(), first, second))
	s = storetest.Open(t, second)
	for _, r := range []trace.RestoreWaiver{
		{All: true, By: "root", Reason: " "},
		{All: true, Reason: "r"},
		{By: "root", Reason: "r"},
		{Serials: []string{""}, By: "root", Reason: "r"},
		{Serials: []string{"B", "typo"}, By: "root", Reason: "r"},
	} {
		if err := s.FreeParts(t.Context(), r); err == nil {
			t.Errorf("%+v is accepted", r)
		}
	}
	noError(t, s.FreeParts(t.Context(), trace.RestoreWaiver{Serials: []string{"A"}, By: "root", Reason: "r"}))
	wantRefusal(t, s, "A", "")
	wantRefusal(t, s, "B", interlock.RefusalRestored)
	before := s.RestoreWarnings(t.Context())
	noError(t, s.FreeParts(t.Context(), trace.RestoreWaiver{All: true, By: "root", Reason: "r"}))
	wantRefusal(t, s, "B", "")
	wantRefusal(t, s, "BAD", interlock.RefusalVerdict)
	if after := s.RestoreWarnings(t.Context()); len(before) != 1 || len(after) != 0 {
		t.Errorf("warnings are %q, then %q; want one, then none", before, after)
	}
	noError(t, datadirtest.Copy(t.Context(), second, third))
	wantRefusal(t, storetest.Open(t, third), "A", interlock.RefusalRestored)
}

func TestACursorOfAnotherHistoryIsAnsweredWithWhereToContinue(t *testing.T) {
	dir := t.TempDir()
	backup := t.TempDir()
	s := storetest.Open(t, dir)
	poll := func(after, want string) string {
		t.Helper()
		page, err := s.RunsAfter(t.Context(), trace.RunChanges{After: after}, trace.RunQuery{})
		var got string
		for _, run := range page.Runs {
			got += run.Serial
		}
		if err != nil || got != want {
			t.Fatalf("after %s: got parts %q, %v; want %q", after, got, err, want)
		}
		return page.Next
	}
	measureRun(t, s, 1, "A", inspection.Pass)
	fork := poll("0", "A")
	noError(t, datadirtest.Copy(t.Context(), dir, backup))
	measureRun(t, s, 2, "B", inspection.Pass)
	lost := poll(fork, "B")
	noError(t, s.Close())
	s = storetest.Open(t, dir)
	measureRun(t, s, 3, "C", inspection.Pass)
	unknown := poll(lost, "C") // cursors stay valid across a restart
	s = storetest.Open(t, backup)
	for i, serial := range []string{"X", "Y", "Z"} {
		measureRun(t, s, uint64(4+i), serial, inspection.Pass)
	}
	for cursor, remedy := range map[string]string{lost: fork, unknown: "0", "2": "0"} {
		_, parts := s.RunsAfter(t.Context(), trace.RunChanges{After: cursor}, trace.RunQuery{})
		results := s.Watch(t.Context(), cursor, inspection.Query{},
			func(inspection.Result, string) error { return errors.New("a result") })
		for _, err := range []error{parts, results} {
			if !errors.Is(err, inspection.ErrInvalid) ||
				!strings.Contains(err.Error(), fmt.Sprintf("continue with cursor %q", remedy)) {
				t.Errorf("cursor %s: got %v, want to be sent to %s", cursor, err, remedy)
			}
		}
	}
	poll(poll(fork, "XYZ"), "")
}

func TestABackupHasTheImagesAndOverwritesNothing(t *testing.T) {
	dir := t.TempDir()
	backup := t.TempDir()
	s := storetest.Open(t, dir)
	storetest.OpenImages(t, s,
		images.Config{SyncEvery: time.Millisecond}).Keep(storetest.CommitWithImage(t, s, 1, inspection.Fail, 100, nil))
	storetest.WaitUntil(t, "the image is kept",
		func() bool { return storetest.ImageState(t, s, 1) == inspection.ImageKept })
	noError(t, datadirtest.Copy(t.Context(), dir, backup))
	info, err := os.Stat(filepath.Join(backup, "assay.db"))
	if err != nil || info.Mode().Perm() != 0o600 || len(storetest.ImageFiles(t, backup)) != 1 {
		t.Errorf("got database %v, %v and images %v; want mode 0600 and one image",
			info, err, storetest.ImageFiles(t, backup))
	}
	noError(t, os.Truncate(filepath.Join(backup, "assay.db"), 0))
	for _, c := range [][3]string{
		{dir, backup, "not empty"},
		{t.TempDir(), t.TempDir(), "not a complete data directory"},
		{backup, t.TempDir(), "copy database"},
	} {
		if err := datadirtest.Copy(t.Context(), c[0], c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("got %v, want %q", err, c[2])
		}
	}
}
