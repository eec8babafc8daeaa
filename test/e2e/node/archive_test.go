package node_test

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func importProduct(n *testutil.Node, file string) *assayv1.ImportProductResponse {
	resp := &assayv1.ImportProductResponse{}
	testutil.NoError(n.T, protojson.Unmarshal([]byte(n.MustAssay("--json", "products", "import", file)), resp))
	return resp
}

func exportProduct(n *testutil.Node, name string) string {
	file := filepath.Join(n.T.TempDir(), "product.zip")
	n.MustAssay("products", "export", name, "--test-set", "--out", file)
	return file
}

func TestAnImportedGaugeMustBeSetAgain(t *testing.T) {
	t.Parallel()
	s := newGaugeStation(t)
	reading := *s.disc(24).Primary().Regions[0].Values[1].Number
	s.a.WriteRecipe("disc.yaml", discRecipe(0.5, fmt.Sprintf("{size: 24, reading: %g}", reading))+
		fmt.Sprintf("px_per_mm: %g\nnumber: 7\n", reading/24))
	s.until("a good part", func(r inspection.Result) bool { return r.Effective.Verdict == inspection.Pass })
	file := exportProduct(s.a, "disc")
	if text := testutil.ReadFile(t, file); regexp.MustCompile("masters|px_per_mm").Match(text) {
		t.Errorf("the archive has what was measured with this camera:\n%q", text)
	}

	imported := importProduct(s.b, file)
	testutil.WantText(
		t,
		strings.Join(imported.Notes, "\n"),
		"named disc-2",
		"PLC number 7",
		"gauge across is UNDETERMINED",
	)
	if again := importProduct(s.a, file); again.Recipe != "disc-3" {
		t.Errorf("got %v, want that a draft takes its name too", again)
	}
	s.b.MustAssay("recipes", "release", imported.Draft, "--reason", "imported")
	s.a.WaitRecipeReady("disc-2")
	disc := tooltest.ThroughLens(func(x, y float64) float64 { return math.Hypot(x, y) - 12 })
	got := s.a.Judge(s.cam, inspection.Frame{Recipe: "disc-2", Image: codetest.Raw(disc)})
	if got.Verdict != inspection.Undetermined || !strings.Contains(got.Answer.Judgement.Detail, "another camera") {
		t.Errorf("got %v (%s), want UNDETERMINED", got.Verdict, got.Answer.Judgement.Detail)
	}
}

// rewrite returns a modified copy of a zip archive. For each entry, `change` either handles the entry itself and
// returns true, or returns false to have it copied unchanged.
func rewrite(t *testing.T, data []byte, change func(*zip.Writer, *zip.File) bool) []byte {
	r, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	testutil.NoError(t, err)
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, f := range r.File {
		if !change(w, f) {
			testutil.NoError(t, w.Copy(f))
		}
	}
	testutil.NoError(t, w.Close())
	return out.Bytes()
}

func TestABadArchiveChangesNothing(t *testing.T) {
	t.Parallel()
	from := testutil.StartNode(t, testutil.WithBoardModel(t))
	folder := t.TempDir()
	testutil.WriteFile(
		t,
		filepath.Join(folder, "defect", "a.jpg"),
		testutil.ImageBytes(from.BadBoard(inspection.FormatJPEG)),
	)
	from.MustAssay("collection", "add", testutil.Boards, folder)
	file := exportProduct(from, testutil.Boards)
	good := testutil.ReadFile(t, file)

	// with returns a copy of the archive in which entries that match pattern contain `text` instead. If `name` is set,
	// `text` goes into an extra entry with that name.
	with := func(pattern, name, text string) []byte {
		return rewrite(t, good, func(w *zip.Writer, f *zip.File) bool {
			if !regexp.MustCompile(pattern).MatchString(f.Name) {
				return false
			}
			entry, err := w.Create(cmp.Or(name, f.Name))
			testutil.NoError(t, err)
			fmt.Fprint(entry, text)
			return name == ""
		})
	}
	flipped := slices.Clone(good)
	flipped[len(good)/2] ^= 1
	n := testutil.NewEmptyChildNode(t).Start()
	n.WaitHTTPOK("/healthz")
	before := n.MustAssay("audit")
	for want, data := range map[string][]byte{
		"no product archive": good[:len(good)/2],
		"checksum error":     flipped,
		"belongs to nothing": with("^recipe.yaml", "../notes.txt", "text"),
		"occurs twice":       with("^recipe.yaml", "recipe.yaml", "text"),
		"upgrade the node":   with("^product.json", "", `{"format": "assay-product 2"}`),
		"file model.onnx":    with("model.onnx$", "", "text"),
		"test image":         with("^test-set/", "", "text"),
		"is missing":         rewrite(t, good, func(_ *zip.Writer, f *zip.File) bool { return strings.Contains(f.Name, "golden") }),
		"more than 1 GiB": rewrite(t, good, func(_ *zip.Writer, f *zip.File) bool {
			f.UncompressedSize64 = 1 << 29 // Claim a huge size in the header, without changing the data.
			return false
		}),
	} {
		_, stderr, _ := n.Assay("products", "import", testutil.TempFile(t, "bad.zip", data))
		testutil.WantText(t, stderr, want)
	}
	if after := n.MustAssay("audit"); after != before {
		t.Errorf("the refused archives have changed the plant:\n%s", after)
	}
	if got := importProduct(n, file); got.Recipe != testutil.Boards {
		t.Errorf("got %v, want its own name", got)
	}
	testutil.WantText(t, n.MustAssay("audit"), "testset.add", "draft.")
}
