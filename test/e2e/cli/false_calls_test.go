package cli_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The export must contain only the false call, and its image must be byte for byte what the camera sent.
func TestResultsWritesOriginalImagesOfFalseCalls(t *testing.T) {
	t.Parallel()
	n := testutil.SharedDemoNode(t)
	demo := testutil.Series(t, synthetic.SetDemo)
	dir := t.TempDir()
	sent := map[string][]byte{}
	frames := "file,serial,view,reference\n"
	for i := 0; len(sent) < 3; i++ {
		board, err := demo.Board(i)
		testutil.NoError(t, err)
		if len(sent) < 2 == (len(board.Defects) == 0) {
			continue // Skip unsuitable boards. A and B must have defects, and C must have none.
		}
		serial := string(rune('A' + len(sent)))
		if sent[serial], err = board.JPEG(95); err != nil {
			t.Fatal(err)
		}
		frames += serial + ".jpg," + serial + ",top," + board.Reference + "\n"
		testutil.WriteFile(t, filepath.Join(dir, serial+".jpg"), sent[serial])
	}
	testutil.WriteFile(t, filepath.Join(dir, "frames.csv"), frames)
	n.MustAssay("stream", "--line", n.Line, "-r", "demo-board", dir)
	results := n.Results()
	list, err := results.ListResults(t.Context(),
		&assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{Line: n.Line, Serial: "B"}})
	if err != nil || len(list.GetResults()) != 1 {
		t.Fatalf("%d results, %v; want 1", len(list.GetResults()), err)
	}
	id := list.GetResults()[0].GetId()
	_, err = results.RecordDispositions(t.Context(), &assayv1.RecordDispositionsRequest{
		Id:       id,
		Operator: "Li",
		Dispositions: []*assayv1.NewDisposition{
			{Id: "a", Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	good := filepath.Join(t.TempDir(), "good")
	out := n.MustAssay("results", "--line", n.Line, "--recipe", "demo-board", "--false-calls", good)
	testutil.WantText(t, out, "1 false calls", "teach")
	files, err := os.ReadDir(good)
	if err != nil || len(files) != 1 {
		t.Fatalf("%d files, %v; want 1", len(files), err)
	}
	if data, err := os.ReadFile(filepath.Join(good, id+".jpg")); err != nil || string(data) != string(sent["B"]) {
		t.Errorf("%d bytes, %v; want the %d that were sent", len(data), err, len(sent["B"]))
	}
	if _, errs, status := testutil.Assay(t, "results", "--false-calls", good, "--limit", "3"); status != 2 {
		t.Errorf("with --limit: exit status %d, want 2: %s", status, errs)
	}
}
