package cli_test

import (
	"bytes"
	"image"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/image/bmp"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/synthetic"
)

// hastyNode judges boards by a recipe that gives a frame no time.
func hastyNode(t *testing.T) (n *childnode.Node, reference string) {
	t.Helper()
	dir := t.TempDir()
	series, err := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetDemo))
	if err != nil {
		t.Fatal(err)
	}
	if err := series.WriteRecipe(filepath.Join(dir, "recipes"), "demo-board", time.Millisecond); err != nil {
		t.Fatal(err)
	}
	board, err := series.Board(0)
	if err != nil {
		t.Fatal(err)
	}
	if n, err = childnode.Start(
		t.Context(),
		filepath.Join(bin, "assayd"),
		dir,
		func(what string) { t.Log(what) },
	); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Stop)
	return n, board.Reference
}

func putFile(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A folder is judged as long as that takes, whole, and what cannot be read is named.
func TestStreamOfAFolderLeavesNothingOut(t *testing.T) {
	n, reference := hastyNode(t)
	dir := boardFolder(t, 2)
	board, err := os.Open(filepath.Join(dir, "B-0.jpg"))
	if err != nil {
		t.Fatal(err)
	}
	defer board.Close()
	picture, _, err := image.Decode(board)
	if err != nil {
		t.Fatal(err)
	}
	var pixels bytes.Buffer
	if err := bmp.Encode(&pixels, picture); err != nil {
		t.Fatal(err)
	}
	putFile(t, filepath.Join(dir, "C-0.bmp"), pixels.Bytes())
	flags := []string{"--addr", n.GRPC, "stream", "-r", "demo-board", "--reference", reference, "--view", "top"}

	out, errs, status := assay(t, nil, append(flags, dir)...)
	if status == 1 || status == 2 {
		t.Errorf("exit status %d\n%s", status, errs)
	}
	contains(t, out, "C-0", "3 frames")
	if strings.Contains(out, "DEADLINE") || strings.Contains(out, "fallback") {
		t.Errorf("the recipe's budget of 1 ms decided, and nobody asked for a deadline:\n%s", out)
	}
	out, _, _ = assay(
		t,
		nil,
		append(flags, "--budget", "1ms", filepath.Join(dir, "C-0.bmp"), filepath.Join(dir, "B-1.jpg"))...)
	contains(t, out, "2 frames", "fallback")

	putFile(t, filepath.Join(dir, "D-0.webp"), []byte("RIFF....WEBPVP8 "))
	putFile(t, filepath.Join(dir, "D-1.webp"), []byte("RIFF....WEBPVP8 "))
	jpeg, err := os.ReadFile(filepath.Join(dir, "B-1.jpg"))
	if err != nil {
		t.Fatal(err)
	}
	// the node finds these: its reason is one, though they are two frames
	for _, name := range []string{"E-0.jpg", "E-1.jpg"} {
		putFile(t, filepath.Join(dir, name), jpeg[:len(jpeg)/2])
	}
	putFile(t, filepath.Join(dir, "notes.txt"), []byte("of a person"))
	out, errs, status = assay(t, []string{"COLUMNS=80"}, append(flags, dir)...)
	if status != 3 {
		t.Errorf("with images that cannot be read: exit status %d, want 3", status)
	}
	contains(
		t,
		out,
		"7 frames",
		"Not judged by the model, 2: IMAGE: JPEG",
		"WebP is not read: ",
		"Not judged by the model, 2: SOURCE_GAP",
		"(D-0.webp, D-1.webp)",
	)
	contains(t, errs, "not sent (not an image): notes.txt")
	if row, _, _ := strings.Cut(out[strings.Index(out, "D-0"):], "\n"); !strings.Contains(row, "WebP is not read") {
		t.Errorf("a row of 80 characters does not reach the reason: %q", row)
	}
}

// Frames without a recipe would be gaps in the record for ever.
func TestStreamWithoutARecipeWritesNothing(t *testing.T) {
	n := node(t)
	for _, command := range []string{"stream", "bench"} {
		_, errs, status := assay(t, nil, "--addr", n.GRPC, command, boardFolder(t, 1))
		if status != 2 {
			t.Errorf("%s: exit status %d, want 2", command, status)
		}
		contains(t, errs, "--recipe", "demo-board")
	}
	out, _, _ := assay(t, nil, "--addr", n.GRPC, "results", "--simulated", "include")
	contains(t, out, "No result matches")
}
