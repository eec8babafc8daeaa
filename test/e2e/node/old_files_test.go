package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// folderNode is a node with logins, whose own agent watches one folder for each of three stations. The stations
// `samples` and `press` have just gone live, and `old` has never had another mode.
type folderNode struct {
	*testutil.Node
	dir string
}

func startFolderNode(t *testing.T) folderNode {
	n := folderNode{Node: testutil.NewChildNode(t, "access.require=always")}
	n.dir = withOwnAgent(t, n.Node)
	board := n.GoodBoard(inspection.FormatJPEG)
	cameras := "cameras:\n"
	for _, station := range []string{"samples", "press", "old"} {
		testutil.NoError(t, os.Mkdir(filepath.Join(n.dir, station), 0o750))
		cameras += fmt.Sprintf(
			"  %s: {line: L, station: %[1]s, recipe: %s, reference: %s, budget: 10m, watch: {dir: %[1]s, paced: %[4]t}}\n",
			station,
			testutil.Boards,
			board.ReferenceKey(),
			station == "samples",
		)
	}
	testutil.WriteFile(t, filepath.Join(n.dir, "cameras.yaml"), cameras)
	n.Start().WaitReady()
	for _, station := range []string{"L/samples", "L/press"} {
		n.MustAssay("stations", "setup", station, "--reason", "a new camera")
		n.MustAssay("stations", "live", station, "--reason", "aimed")
	}
	return n
}

// moveIn moves the image of a good board into a station's folder with the given age, and returns its result.
func (n folderNode) moveIn(station string, age time.Duration) (r inspection.Result) {
	serial := fmt.Sprint(station, "-", age)
	file := testutil.WriteFile(n.T, filepath.Join(n.dir, serial+".jpg"),
		testutil.ImageBytes(n.GoodBoard(inspection.FormatJPEG)))
	date := time.Now().Add(-age)
	testutil.NoError(n.T, os.Chtimes(file, date, date))
	testutil.NoError(n.T, os.Rename(file, filepath.Join(n.dir, station, serial+".jpg")))
	testutil.Eventually(n.T, "the result of "+serial, func() error {
		found := n.ListResults(inspection.Query{Serial: serial})
		if len(found) == 0 {
			return inspection.ErrNotFound
		}
		r = found[0]
		return nil
	})
	if r.Frame.CapturedAt.Sub(date).Abs() > time.Second {
		n.T.Errorf("%s: got the time of capture %v, want the file's date %v", serial, r.Frame.CapturedAt, date)
	}
	return r
}

func TestOwnAgentKeepsItsCamerasWithLoginsAndOnlySamplesMayBeOld(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	n := startFolderNode(t)
	if r := n.moveIn("samples", week); r.Effective.Verdict != inspection.Pass {
		t.Errorf("an old sample: got %+v, want PASS", r.Judgements)
	}
	for _, station := range []string{"press", "old"} {
		if r := n.moveIn(station, 0); r.Effective.Verdict != inspection.Pass {
			t.Errorf("a new file at %s: got %+v, want PASS", station, r.Judgements)
		}
		r := n.moveIn(station, week)
		last := r.Judgements[len(r.Judgements)-1]
		date := r.Frame.CapturedAt.UTC().Format(time.DateOnly)
		if r.Effective.Verdict == inspection.Pass || last.CauseCode() != "OLD_FILE" ||
			!strings.Contains(last.Detail, date) {
			t.Errorf("an old file at %s: got %+v, want a refusal that names %s", station, r.Judgements, date)
		}
	}
	if keys := n.MustAssay("keys", "list"); strings.Contains(keys, "agent") {
		t.Errorf("the agent's key is listed:\n%s", keys)
	}
}
