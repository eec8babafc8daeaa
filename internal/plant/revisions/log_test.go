package revisions_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir/datadirtest"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

const recipe = inspection.RevisionRecipe

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, db revisions.Database, dir string) *revisions.Log {
	t.Helper()
	l, err := revisions.Open(t.Context(), db, dir, slog.New(slog.DiscardHandler))
	noError(t, err)
	return l
}

// change returns a change that sets recipe "r" to text. Its attached template image is the same text in upper case.
func change(text string, base int) inspection.ConfigChange {
	template := []byte(strings.ToUpper(text))
	return inspection.ConfigChange{
		Kind:        recipe,
		Name:        "r",
		Base:        base,
		Digest:      text,
		Body:        []byte(text),
		Attachments: []inspection.Attachment{{Key: "top", Digest: storetest.SHA256(template), Data: template}},
		Author:      "anna",
		Reason:      "a test",
	}
}

func submit(t *testing.T, l *revisions.Log, text string, base int) inspection.ConfigRevision {
	t.Helper()
	active, err := l.Submit(t.Context(), change(text, base))
	noError(t, err)
	return active[0]
}

func TestStaleChangeIsRefused(t *testing.T) {
	db := storetest.Open(t, t.TempDir())
	a := open(t, db, t.TempDir())
	b := open(t, db, t.TempDir())
	changed := b.Changed()
	submit(t, a, "one", 0)
	second := submit(t, a, "two", 1)
	for _, base := range []int{0, 1, 3} {
		_, err := b.Submit(t.Context(), change("three", base))
		if !errors.Is(err, inspection.ErrStale) ||
			!strings.Contains(err.Error(), `revision 2 of recipe "r" is active`) {
			t.Errorf("a change of revision %d: got %v, want ErrStale that names the active one", base, err)
		}
	}
	<-changed
	if diff := cmp.Diff(second, submit(t, b, "two", 1)); diff != "" {
		t.Errorf("the same change again (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(a.History(recipe, "r"), b.History(recipe, "r")); diff != "" {
		t.Errorf("the nodes differ:\n%s", diff)
	}

	other := change("one", 0)
	other.Name = "other"
	if _, err := a.Submit(t.Context(), other, change("three", 1)); err == nil || len(a.AllActive(recipe)) != 1 {
		t.Errorf("two changes of which one is stale: got %v and %+v, want neither", err, a.AllActive(recipe))
	}
	other.Reason = ""
	if _, err := a.Submit(t.Context(), other); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("a change without a reason: got %v, want ErrInvalid", err)
	}
}

// backUp makes a backup of the store in dir. Each call of the returned function restores that backup and opens it.
func backUp(t *testing.T, dir string) (restore func() *store.Store) {
	t.Helper()
	backup := filepath.Join(t.TempDir(), "backup")
	noError(t, datadirtest.Copy(t.Context(), dir, backup))
	return func() *store.Store {
		restored := filepath.Join(t.TempDir(), "restored")
		noError(t, datadirtest.Copy(t.Context(), backup, restored))
		return storetest.Open(t, restored)
	}
}

func TestRestoreLosesNoRevisionAndReusesNoNumber(t *testing.T) {
	dir := t.TempDir()
	disk := t.TempDir()
	db := storetest.Open(t, dir)
	l := open(t, db, t.TempDir())
	submit(t, l, "one", 0)
	restore := backUp(t, dir) // Take the backup while the database contains no inspection results.
	submit(t, l, "two", 1)
	// This node submits nothing, but keeps a copy of the revisions on its disk.
	want := open(t, db, disk).History(recipe, "r")

	db = restore()
	open(t, db, disk)
	fresh := open(t, db, t.TempDir())
	if diff := cmp.Diff(want, fresh.History(recipe, "r")); diff != "" {
		t.Errorf("after the restore (-want +got):\n%s", diff)
	}
	second, err := fresh.WithData(t.Context(), want[1])
	if noError(t, err); string(second.Attachments[0].Data) != "TWO" {
		t.Errorf("the template is %q", second.Attachments[0].Data)
	}

	// Lose revision "two" again by restoring the backup. This time, submit "three" before the node that has "two" on
	// its disk comes back.
	db = restore()
	third := submit(t, open(t, db, t.TempDir()), "three", 1)
	late := open(t, db, disk)
	if history := late.History(recipe, "r"); len(history) != 3 || late.Active(recipe, "r").Digest != "three" {
		t.Errorf("revision %d came after the restore, and the history is %+v", third.Number, history)
	}
}

func TestCopyOfAnotherPlantIsIgnored(t *testing.T) {
	disk := t.TempDir()
	submit(t, open(t, storetest.Open(t, t.TempDir()), disk), "one", 0)
	if got := open(t, storetest.Open(t, t.TempDir()), disk).AllActive(recipe); len(got) != 0 {
		t.Errorf("a node brought %+v into another database", got)
	}
}

func TestDamagedOrUnwritableCopyStopsNothing(t *testing.T) {
	db := storetest.Open(t, t.TempDir())
	disk := t.TempDir()
	submit(t, open(t, db, disk), "one", 0)
	files, err := filepath.Glob(filepath.Join(disk, "*", "*"))
	noError(t, err)
	for _, file := range files {
		noError(t, os.WriteFile(file, []byte("{"), 0o600))
	}
	l := open(t, db, disk)
	first, err := l.WithData(t.Context(), l.Active(recipe, "r"))
	if noError(t, err); first.Number != 1 || string(first.Attachments[0].Data) != "ONE" {
		t.Errorf("after damage to %d files, the active revision is %+v", len(files), first)
	}

	folder := filepath.Dir(files[0])
	noError(t, errors.Join(os.RemoveAll(folder), os.WriteFile(folder, nil, 0o600)))
	submit(t, open(t, db, t.TempDir()), "two", 1)
	noError(t, l.Sync(t.Context()))
	if l.Active(recipe, "r").Number != 2 || len(l.Warnings()) != 1 {
		t.Errorf("without a disk: revision %d and warnings %q", l.Active(recipe, "r").Number, l.Warnings())
	}
	noError(t, errors.Join(os.Remove(folder), l.Sync(t.Context())))
	if len(l.Warnings()) != 0 {
		t.Errorf("with the disk back: warnings %q", l.Warnings())
	}
}

// This test checks when a recipe file creates a new revision. The node restarts in each step, so every edit happens
// while the node is off.
func TestFileIsOneWayToSubmit(t *testing.T) {
	db := storetest.Open(t, t.TempDir())
	disks := map[string]string{"a": t.TempDir(), "b": t.TempDir(), "c": t.TempDir()}
	for _, step := range []struct {
		what, node, file string
		baseLine         int
		want             revisions.FileState
		active           string
	}{
		{"a name that the database lacks", "a", "one", 0, revisions.FileActive, "one"},
		{"a file that is new to its node", "b", "other", 0, revisions.FileIgnored, "one"},
		{"an edit of that file", "b", "edited", 0, revisions.FileRefused, "one"},
		{"an export", "b", "one", 1, revisions.FileActive, "one"},
		{"an edit", "b", "two", 0, revisions.FileActive, "two"},
		{"the old file comes back", "a", "one", 0, revisions.FileOutdated, "two"},
		{"an old file at a new node", "c", "one", 0, revisions.FileOutdated, "two"},
		{"an edit of the old file", "a", "stale", 0, revisions.FileRefused, "two"},
		{"the edit stays refused", "a", "stale", 0, revisions.FileRefused, "two"},
		{"the edit is undone", "a", "one", 0, revisions.FileOutdated, "two"},
		{"an export that is edited at once", "a", "three", 2, revisions.FileActive, "three"},
		{"a further edit, with the same first line", "a", "four", 2, revisions.FileActive, "four"},
		{"an edit of an old export", "b", "five", 3, revisions.FileRefused, "four"},
		{"an edit back to old content", "a", "one", 0, revisions.FileActive, "one"},
		{"a file that matches again", "c", "one", 0, revisions.FileActive, "one"},
		{"its edit", "c", "six", 0, revisions.FileActive, "six"},
	} {
		l := open(t, db, disks[step.node])
		got, err := l.SubmitFile(t.Context(), change(step.file, step.baseLine), nil)
		noError(t, err)
		explained := got.Explain("r.yaml", "export") != ""
		if got.State != step.want || got.Active.Digest != step.active ||
			explained == (step.want == revisions.FileActive) {
			t.Fatalf("%s: state %d with %q active, want %d with %q",
				step.what, got.State, got.Active.Digest, step.want, step.active)
		}
	}
}

func TestFileThatLosesARaceOrFailsItsCheckChangesNothing(t *testing.T) {
	db := storetest.Open(t, t.TempDir())
	a := open(t, db, t.TempDir())
	b := open(t, db, t.TempDir())
	errCheck := errors.New("no such model")
	_, err := b.SubmitFile(
		t.Context(),
		change("b", 0),
		func() error { return errCheck },
	)
	if !errors.Is(err, errCheck) {
		t.Errorf("got %v, want the error of the check", err)
	}
	submit(t, a, "a", 0)
	got, err := b.SubmitFile(t.Context(), change("b", 0), nil) // Node b has not seen node a's revision yet.
	if noError(t, err); got.State != revisions.FileIgnored || got.Added || got.Active.Digest != "a" {
		t.Errorf("got %+v, want the file ignored", got)
	}
}
