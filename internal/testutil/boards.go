package testutil

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/models"
)

// Boards is the name of the test recipe for synthetic images of circuit boards.
const Boards = "boards"

// BoardRecipe returns the YAML of a recipe that inspects synthetic circuit boards with the built-in model. The recipe
// needs the template images that WriteTemplates writes. It sets no limits on image quality, and stores every image.
func BoardRecipe(name string) string {
	return `name: ` + name + `
model: pcb-pair
reference: {folder: templates, align: translation, max_shift_px: 6, unseen_margin_px: 6}
report_at: 0.05
budget: ` + LongBudget.String() + `
fallback: REVIEW
classes:
  "*": {review_at: 0.3, reject_at: 0.49}
keep: {pass: all}
`
}

// fixtures stores the values of the function `cached`. It maps each key to a func() (T, error) that computes the value
// only once.
var fixtures sync.Map

// cached computes a fixture once, and shares it among all tests in the process. Callers must not modify the returned
// value.
func cached[T any](t testing.TB, key string, compute func() (T, error)) T {
	t.Helper()
	once, _ := fixtures.LoadOrStore(key, sync.OnceValues(compute))
	value, err := once.(func() (T, error))()
	NoError(t, err)
	return value
}

// Series returns the default series of synthetic boards for a data set.
func Series(t testing.TB, set synthetic.Set) *synthetic.Series {
	t.Helper()
	return cached(t, fmt.Sprint("series ", set), func() (*synthetic.Series, error) {
		return synthetic.NewSeries(synthetic.DefaultSeries(set))
	})
}

// WriteTemplates writes the template images (boards without defects) of n.Series into the folder where BoardRecipe
// expects them.
func (n *Node) WriteTemplates() {
	n.T.Helper()
	n.writeRendered("templates", func(dir string) error {
		return n.Series.WriteTemplates(filepath.Join(dir, "templates"))
	})
}

func (n *Node) writeGeneratedRecipe(name string) {
	n.T.Helper()
	n.writeRendered("recipe "+name, func(dir string) error {
		return n.Series.WriteRecipe(dir, name, LongBudget)
	})
}

// writeRendered copies generated files into the node's recipe directory. The render function creates the files. They
// are cached, so render runs only once for each key and series of boards.
func (n *Node) writeRendered(key string, render func(dir string) error) {
	n.T.Helper()
	files := cached(n.T, fmt.Sprintf("%s of %v", key, *n.Series), func() (map[string][]byte, error) {
		dir := n.T.TempDir()
		if err := render(dir); err != nil {
			return nil, err
		}
		files := map[string][]byte{}
		return files, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				files[name], err = os.ReadFile(filepath.Join(dir, name))
			}
			return err
		})
	})
	for name, data := range files {
		WriteFile(n.T, filepath.Join(n.Config.Recipes.Dir, name), data)
	}
}

// RenderBoard returns synthetic board i of a series, with the list of defects drawn on it. The board is cached, so
// callers must not modify its pixels.
func RenderBoard(t testing.TB, series *synthetic.Series, i int) synthetic.Board {
	t.Helper()
	return cached(t, fmt.Sprintf("board %d of %v", i, *series), func() (synthetic.Board, error) {
		return series.Board(i)
	})
}

// BoardFrame returns board i of a series as a camera would send it, in JPEG or PNG. The frame is marked as a deliberate
// repeat, because tests use one board for many parts.
func BoardFrame(t testing.TB, series *synthetic.Series, i int, format inspection.ImageFormat) inspection.Frame {
	t.Helper()
	board := RenderBoard(t, series, i)
	data := cached(t, fmt.Sprintf("%v %d of %v", format, i, *series), func() ([]byte, error) {
		if format == inspection.FormatPNG {
			return synthetic.PNG(board.Test)
		}
		return board.JPEG(95)
	})
	return inspection.Frame{
		Serial:    board.Serial,
		View:      board.View,
		Reference: board.Reference,
		Image:     inspection.Image{Format: format, Data: inspection.NewBuffer(nil, bytes.Clone(data))},

		DeliberateRepeat: true,
	}
}

// Board returns a frame that shows synthetic board i of n.Series.
func (n *Node) Board(i int, format inspection.ImageFormat) inspection.Frame {
	n.T.Helper()
	return BoardFrame(n.T, n.Series, i, format)
}

// GoodBoard returns a frame of the first board without defects.
func (n *Node) GoodBoard(format inspection.ImageFormat) inspection.Frame {
	n.T.Helper()
	return n.firstBoard(format, func(defects int) bool { return defects == 0 })
}

// BadBoard returns a frame of the first board with more than three defects.
func (n *Node) BadBoard(format inspection.ImageFormat) inspection.Frame {
	n.T.Helper()
	return n.firstBoard(format, func(defects int) bool { return defects > 3 })
}

func (n *Node) firstBoard(format inspection.ImageFormat, matches func(defects int) bool) inspection.Frame {
	n.T.Helper()
	for i := range 100 {
		if matches(len(RenderBoard(n.T, n.Series, i).Defects)) {
			return n.Board(i, format)
		}
	}
	n.T.Fatal("the series has no such board")
	return inspection.Frame{}
}

// ImageBytes returns the encoded image of a frame.
func ImageBytes(f inspection.Frame) []byte { return f.Image.Data.Bytes() }

// WithImage returns a copy of f that has data as its image.
func WithImage(f inspection.Frame, data []byte) inspection.Frame {
	f.Image.Data = inspection.NewBuffer(nil, data)
	return f
}

// UseTinyModel replaces all of the node's recipes with a single recipe of the given name. That recipe's model accepts
// images of any size, and uses almost no CPU.
func (n *Node) UseTinyModel(recipe string) *Node {
	n.T.Helper()
	NoError(n.T, os.CopyFS(filepath.Join(n.Config.Models.Dir, "tiny"), os.DirFS(RepoPath("benchmarks/models/tiny"))))
	n.Config.Recipes.Dir = n.T.TempDir()
	n.WriteRecipe(recipe+".yaml", "name: "+recipe+`
model: tiny
budget: 60s
fallback: REVIEW
keep: {pass: all}
classes:
  "*": {review_at: 0.5, reject_at: 0.9}
`)
	return n
}

// ProfileAtStart makes the node measure the speed of the built-in board model at start-up. The batch size is set to 1
// to keep this quick. The time limit is long enough for a busy machine.
func (n *Node) ProfileAtStart() *Node {
	n.T.Helper()
	WithBoardModel(n.T)(&n.Config)
	n.SetBatchSize(1)
	n.Config.Inference.Measure = Timeout
	return n
}

// SetBatchSize restricts the board model to one batch size. Call it before the node starts.
func (n *Node) SetBatchSize(size int) {
	n.T.Helper()
	path := filepath.Join(n.Config.Models.Dir, "pcb-pair", "1", models.ManifestFile)
	manifest := models.WithoutSections(ReadFile(n.T, path), "batch_sizes")
	WriteFile(n.T, path, fmt.Appendf(manifest, "\nbatch_sizes: [%d]\n", size))
}
