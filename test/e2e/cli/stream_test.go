package cli_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/image/bmp"

	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/testutil"
)

// startHurriedNode starts a node whose recipe allows only 1 ms per frame. The result `reference` names the template
// image for the first synthetic board.
func startHurriedNode(t *testing.T) (n *testutil.Node, reference string) {
	t.Helper()
	n = testutil.NewDemoNode(t)
	testutil.NoError(t, n.Series.WriteRecipe(n.Config.Recipes.Dir, "demo-board", time.Millisecond))
	return n.Start().WaitReady(), testutil.RenderBoard(t, n.Series, 0).Reference
}

// When a folder is streamed, the recipe's deadline does not apply. The output must name any files that cannot be read.
func TestStreamReportsEveryFileOfAFolder(t *testing.T) {
	t.Parallel()
	n, reference := startHurriedNode(t)
	dir := boardFolder(t, 2)
	board, err := os.Open(filepath.Join(dir, "B-0.jpg"))
	testutil.NoError(t, err)
	defer board.Close()
	img, _, err := image.Decode(board)
	testutil.NoError(t, err)
	var pixels bytes.Buffer
	testutil.NoError(t, bmp.Encode(&pixels, img))
	testutil.WriteFile(t, filepath.Join(dir, "C-0.bmp"), pixels.Bytes())
	flags := []string{"--addr", n.GRPCAddr(), "stream", "-r", "demo-board", "--reference", reference, "--view", "top"}

	out, errs, status := testutil.Assay(t, append(flags, dir)...)
	if status == 1 || status == 2 {
		t.Errorf("exit status %d\n%s", status, errs)
	}
	testutil.WantText(t, out, "C-0", "3 frames")
	if strings.Contains(out, "DEADLINE") || strings.Contains(out, "fallback") {
		t.Errorf("the recipe's budget of 1 ms decided, and nobody asked for a deadline:\n%s", out)
	}
	out, _, _ = testutil.Assay(t,
		append(flags, "--budget", "1ms", filepath.Join(dir, "C-0.bmp"), filepath.Join(dir, "B-1.jpg"))...)
	testutil.WantText(t, out, "2 frames", "fallback")

	testutil.WriteFile(t, filepath.Join(dir, "D-0.webp"), []byte("RIFF....WEBPVP8 "))
	testutil.WriteFile(t, filepath.Join(dir, "D-1.webp"), []byte("RIFF....WEBPVP8 "))
	jpeg := testutil.ReadFile(t, filepath.Join(dir, "B-1.jpg"))
	// Add two truncated JPEGs. The node refuses both, and the summary must group them under one reason.
	for _, name := range []string{"E-0.jpg", "E-1.jpg"} {
		testutil.WriteFile(t, filepath.Join(dir, name), jpeg[:len(jpeg)/2])
	}
	testutil.WriteFile(t, filepath.Join(dir, "notes.txt"), []byte("of a person"))
	out, errs, status = testutil.AssayWithEnv(t, []string{"COLUMNS=80"}, append(flags, dir)...)
	if status != 3 {
		t.Errorf("with images that cannot be read: exit status %d, want 3", status)
	}
	testutil.WantText(t, out, "7 frames", "Not judged, 2: IMAGE: JPEG", "WebP is not read: ",
		"Not judged, 2: SOURCE_GAP", "(D-0.webp, D-1.webp)")
	testutil.WantText(t, errs, "notes.txt: not an image")
	if row, _, _ := strings.Cut(out[strings.Index(out, "D-0"):], "\n"); !strings.Contains(row, "WebP is not read") {
		t.Errorf("a row of 80 characters does not reach the reason: %q", row)
	}
}

func TestStreamNamesDuplicates(t *testing.T) {
	t.Parallel()
	n := testutil.SharedDemoNode(t)
	dir := boardFolder(t, 3)
	flags := []string{
		"stream", "-r", "demo-board", "--line", n.Line, "--view", "top",
		"--reference", testutil.RenderBoard(t, n.Series, 0).Reference,
	}
	n.Assay(append(flags, filepath.Join(dir, "B-1.jpg"))...)
	out, _, _ := n.Assay(append(flags, dir)...)
	testutil.WantText(t, out, "3 frames", "; 1 made no new part")
	for row := range strings.Lines(out) {
		if strings.Contains(row, "(duplicate)") != strings.HasPrefix(row, "B-1") {
			t.Errorf("only B-1 is a duplicate, but a row reads %q", row)
		}
	}
	if capacity, _, _ := n.Assay("status"); strings.Contains(capacity, "CAPACITY of "+n.Line+"/") {
		t.Errorf("files have no budget, but the status estimates a capacity:\n%s", capacity)
	}
}

// Without a recipe, the commands must fail before sending anything. Otherwise the database would permanently contain
// frames that were never inspected.
func TestStreamWithoutARecipeWritesNothing(t *testing.T) {
	t.Parallel()
	n := testutil.SharedDemoNode(t)
	for _, command := range []string{"stream", "bench"} {
		_, errs, status := n.Assay(command, "--line", n.Line, boardFolder(t, 1))
		if status != 2 {
			t.Errorf("%s: exit status %d, want 2", command, status)
		}
		testutil.WantText(t, errs, "--recipe", "demo-board")
	}
	out, _, _ := n.Assay("results", "--line", n.Line, "--simulated", "include")
	testutil.WantText(t, out, "No result matches")
}

func TestStreamShowsAndRecordsEveryImage(t *testing.T) {
	t.Parallel()
	n := testutil.SharedDemoNode(t)
	dir := t.TempDir()
	series := testutil.Series(t, synthetic.SetTest)
	demo := testutil.Series(t, synthetic.SetDemo)
	csv := "file,serial,view,reference,lot\n"
	for i := range 5 {
		board, err := demo.Board(i)
		testutil.NoError(t, err)
		data, _ := board.JPEG(95)
		name := fmt.Sprintf("p%d.jpg", i)
		csv += fmt.Sprintf("%s,S-%d,top,%s,LOT-7\n", name, i, board.Reference)
		testutil.WriteFile(t, filepath.Join(dir, name), data)
	}
	testutil.WriteFile(t, filepath.Join(dir, "frames.csv"), csv)

	out := n.MustAssay("stream", "--line", n.Line, "-r", "demo-board", dir)
	testutil.WantText(t, out, "S-0", "S-4", "5 frames", "5 judged")

	rows := n.MustAssay("--json", "results", "--line", n.Line, "--lot", "LOT-7", "--ascending")
	lines := strings.Split(strings.TrimSpace(rows), "\n")
	if len(lines) != 5 {
		t.Fatalf("%d results of the lot, want 5:\n%s", len(lines), rows)
	}
	var first struct {
		ID    string `json:"id"`
		Frame struct {
			Serial string `json:"serial"`
		} `json:"frame"`
	}
	if err := json.Unmarshal([]byte(lines[0]), &first); err != nil || first.ID == "" {
		t.Fatalf("%v in %s", err, lines[0])
	}
	one := n.MustAssay("results", first.ID)
	testutil.WantText(t, one, first.ID, first.Frame.Serial, "pcb-pair@1", "demo-board revision 1", "LOT-7",
		"image: 640x640 px")

	// Make a board impossible to inspect by naming a template that does not exist.
	wrong, _ := series.Board(0)
	data, _ := wrong.JPEG(95)
	other := t.TempDir()
	testutil.WriteFile(t, filepath.Join(other, "x.jpg"), data)
	out, errs, status := n.Assay("stream", "--line", n.Line, "-r", "demo-board", "--reference", "nobody", other)
	if status != 3 {
		t.Errorf("unknown reference: exit status %d, want 3", status)
	}
	testutil.WantText(t, out, "UNDETERMINED", "REFERENCE")
	testutil.WantText(t, errs, "0 of 1 frames were judged")
}
