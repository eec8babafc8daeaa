//go:build gocv_specific_modules

package inference_test

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// glareModels returns a repository with the colour model "glare", whose anomaly map is the image's brightness.
func glareModels(t *testing.T) *models.Repository {
	t.Helper()
	const manifest = `task: anomaly
inputs: [{name: image, layout: NCHW, width: 128, height: 128, color: rgb, resize: stretch, scale: 0.00392}]
output: {decoder: anomaly, tensors: {map: anomaly_map, score: pred_score}, region_at: 0.98}
labels: [anomaly]
batch_sizes: [1, 2]
`
	g := &onnxtest.Graph{}
	g.Anomalib(g.Input("image", "float32", -1, 3, 128, 128), 128)
	repo, err := models.Open(models.Root{Name: "test", FS: fstest.MapFS{
		"glare/1/model.yaml": {Data: []byte(manifest)},
		"glare/1/model.onnx": {Data: g.File(t)},

		"lit/1/model.yaml": {Data: []byte(manifest + "lighting: {brightness: [200, 200], red_to_blue: [1, 1]}\n")},
		"lit/1/model.onnx": {Data: g.File(t)},

		"scaled/1/model.yaml": {Data: bytes.Replace([]byte(manifest), []byte("rgb"), []byte("rgb, decode: scaled"), 1)},
		"scaled/1/model.onnx": {Data: g.File(t)},

		"binned/1/model.yaml": {Data: bytes.Replace([]byte(manifest), []byte("rgb"), []byte("rgb, decode: binned"), 1)},
		"binned/1/model.onnx": {Data: g.File(t)},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return repo
}

// drawDim draws a part at 3/4 of its brightness, so that only glare is white.
func drawDim(t *testing.T, p assembly.Part) *image.Gray {
	t.Helper()
	im, err := p.Draw()
	if err != nil {
		t.Fatal(err)
	}
	for i, v := range im.Pix {
		im.Pix[i] = v - v/4
	}
	return im
}

func parseWithTemplate(t *testing.T, text string, im image.Image) *inspection.Recipe {
	t.Helper()
	var encoded bytes.Buffer
	if err := png.Encode(&encoded, im); err != nil {
		t.Fatal(err)
	}
	top := inspection.Template{Key: "top", Format: inspection.FormatPNG, Data: encoded.Bytes()}
	r, err := recipe.Parse("", []byte("name: open\nbudget: 1s\n"+text), []inspection.Template{top})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func assemblyRegion(name string) inspection.Box {
	all := assembly.Regions()
	return all[slices.IndexFunc(all, func(g assembly.Region) bool { return g.Name == name })].Box
}

func TestFindingsOnATurnedPartAreMappedBack(t *testing.T) {
	if testing.Short() {
		t.Skip("draws parts, and loads a model")
	}
	const (
		glare = "model: glare\nclasses: {anomaly: {reject_at: 0.98}}\n"
		// The mask selects the part and some of the conveyor around it. It omits the template's corners, because they
		// fall outside the frame when the part is rotated.
		rigid = "reference: {folder: t, align: rigid, mask: [{polygon: " +
			"[[330, 120], [630, 120], [840, 330], [840, 630], [630, 840], [330, 840], [120, 630], [120, 330]]}]}\n"
	)
	face := assemblyRegion("face")
	mark := assemblyRegion("mark")
	tools := fmt.Sprintf(`reference: {folder: t, align: rigid}
regions:
  - {name: face, tool: surface, box: [%g, %g, %g, %g]}
  - {name: mark, tool: serial, box: [%g, %g, %g, %g]}
tools:
  surface: {model: glare, classes: {anomaly: {reject_at: 0.98}}}
  serial: {code: {format: datamatrix}, sets: serial}
`, face.X1, face.Y1, face.X2, face.Y2, mark.X1, mark.Y1, mark.X2, mark.Y2)

	part := assembly.Part{Seed: 3, Angle: 125, ShiftX: 21, ShiftY: -14, Code: "PC00000003"}
	upright := inspection.Point{X: face.X1 + face.W()/4, Y: face.Y1 + face.H()/3}
	at := part.ToImage(upright)
	frame := drawDim(t, part)
	good := asJPEG(t, frame)
	for y := int(at.Y) - 14; y < int(at.Y)+14; y++ {
		copy(frame.Pix[frame.PixOffset(int(at.X)-14, y):], bytes.Repeat([]byte{255}, 28))
	}
	bad := asJPEG(t, frame)
	empty := asJPEG(t, drawDim(t, assembly.Part{Fault: assembly.Absent}))
	reference := drawDim(t, assembly.Template())

	e := newEngine(t, newORT(t), glareModels(t))
	for name, text := range map[string]string{
		"tools": tools,
		"plain": rigid + glare,
		"tiled": rigid + glare + "tiling: {size: [512, 512], overlap: 64}\n",
	} {
		t.Run(name, func(t *testing.T) {
			judge := judgeWith(t, e, parseWithTemplate(t, text, reference))
			if j := judge(empty); j.Verdict != inspection.Undetermined || j.Reason != inspection.ReasonAlignment {
				t.Errorf("an empty belt: got %v %s (%s), want UNDETERMINED ALIGNMENT", j.Verdict, j.Reason, j.Detail)
			}
			j := judge(good)
			if j.Verdict != inspection.Pass || math.Abs(j.Facts.Pose.Angle-part.Angle) > 1 {
				t.Fatalf("a good part: got %v (%s) with %+v", j.Verdict, j.Detail, j.Facts)
			}
			if name == "tools" && j.ReadIdentity().Serial != part.Code {
				t.Errorf("got the codes %+v, want %s", j.Codes, part.Code)
			}
			if j = judge(bad); len(j.Called()) != 1 {
				t.Fatalf("glare: got %v (%s), want one defect", j.Verdict, j.Detail)
			}
			checkCentre(t, "box", j.Defects[0].Box, at)
			checkCentre(t, "template box", *j.Defects[0].TemplateBox, upright)
			checkCentre(t, "mask", maskBounds(t, j.Defects[0].Mask), at)
			checkCentre(t, "heatmap", hottest(t, j.Heatmap), at)
		})
	}
}

func TestAPartOfAWrongLengthIsInspectedButNeverPasses(t *testing.T) {
	if testing.Short() {
		t.Skip("loads a model")
	}
	pin := func(extra int, glare bool) *image.Gray {
		im := image.NewGray(image.Rect(0, 0, 300, 128))
		fill := func(r image.Rectangle, grey byte) {
			for y := r.Min.Y; y < r.Max.Y; y++ {
				copy(im.Pix[im.PixOffset(r.Min.X, y):], bytes.Repeat([]byte{grey}, r.Dx()))
			}
		}
		fill(im.Rect, 30)
		fill(image.Rect(30, 42, 230+extra, 58), 130)
		fill(image.Rect(30, 30, 50, 70), 130)
		fill(image.Rect(62, 30, 100, 70), 130)
		if glare {
			fill(image.Rect(70, 40, 90, 60), 255)
		}
		return im
	}
	const (
		rigid = "reference: {folder: t, align: rigid, mask: [{box: [28, 28, 232, 72]}]}\n"
		tiles = "tiling: {size: [128, 128], overlap: 16}\n"
		tools = "tools: {t: {model: glare, classes: {anomaly: {reject_at: 0.98}}}}\n"
		blob  = "reference: {folder: t, align: silhouette}\n"
		glare = "model: glare\nclasses: {anomaly: {reject_at: 0.98}}\n"
	)
	e := newEngine(t, newORT(t), glareModels(t))
	for name, text := range map[string]string{
		"plain":             rigid + glare,
		"tiled":             rigid + glare + tiles,
		"tools":             rigid + tools + "regions: [{name: head, tool: t, box: [30, 30, 100, 70]}]\n",
		"silhouette":        blob + glare,
		"silhouette, tiled": blob + glare + tiles,
		"silhouette, tools": blob + tools + "regions: [{name: all, tool: t, box: [0, 0, 300, 128]}]\n",
	} {
		judge := judgeWith(t, e, parseWithTemplate(t, text, pin(0, false)))
		for _, c := range []struct {
			extra   int
			glare   bool
			verdict inspection.Verdict
			// source is where the verdict should come from. The difference matters because a reviewer cannot overturn a
			// SourceRule verdict by dismissing the model's defects.
			source inspection.Source
		}{
			{0, false, inspection.Pass, inspection.SourceModel},
			{3, false, inspection.Pass, inspection.SourceModel}, // This shifts a silhouette's crop out of the frame.
			{36, false, inspection.Undetermined, inspection.SourceRule},
			{-20, true, inspection.Fail, inspection.SourceRule},
		} {
			j := judge(asJPEG(t, pin(c.extra, c.glare)))
			misshapen := c.source == inspection.SourceRule
			if j.Facts.Misshapen != misshapen || strings.HasPrefix(j.Cause.Params["guard"], "SHAPE_") != misshapen {
				t.Errorf("%s, %+v: got %+v and the parameters %v", name, c, j.Facts, j.Cause.Params)
			}
			if j.Verdict != c.verdict || j.Source != c.source {
				t.Errorf("%s, %+v: got %v by %v (%s)", name, c, j.Verdict, j.Source, j.Detail)
			}
		}
	}
}

func TestASilhouetteIsNoDatumForAGauge(t *testing.T) {
	_, err := recipe.Parse("", []byte("reference: {folder: t, align: silhouette}\ntools: {bore: {gauge: {}}}"), nil)
	if !strings.Contains(fmt.Sprint(err), `no datum for the gauge "bore"`) {
		t.Errorf("got %v, want the gauge to be refused", err)
	}
}

func judgeWith(t *testing.T, e *inference.Engine, r *inspection.Recipe) func([]byte) inspection.Judgement {
	t.Helper()
	job := prepareRecipe(t, e, r)
	return func(frame []byte) inspection.Judgement {
		j, err := e.Inspect(t.Context(), job(jobOf(1, frame)))
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
}

func checkCentre(t *testing.T, what string, b inspection.Box, want inspection.Point) {
	t.Helper()
	if math.Hypot((b.X1+b.X2)/2-want.X, (b.Y1+b.Y2)/2-want.Y) > 6 || b.W() > 60 {
		t.Errorf("the %s is at %v, want a small one around %v", what, b, want)
	}
}

func maskBounds(t *testing.T, m *inspection.Mask) inspection.Box {
	t.Helper()
	bits, err := m.Decode()
	if err != nil || m.Width != assembly.Side {
		t.Fatalf("got a mask %d px wide, %v; want that of the frame", m.Width, err)
	}
	return inspection.BoxOf(boundsWhere(m.Width, len(bits), func(i int) bool { return bits[i] }))
}

// hottest returns the box around the highest scores of a heatmap, in px of the frame.
func hottest(t *testing.T, h *inspection.Heatmap) inspection.Box {
	t.Helper()
	decoded, err := png.Decode(bytes.NewReader(h.PNG))
	if err != nil {
		t.Fatal(err)
	}
	im := decoded.(*image.Gray)
	cells := boundsWhere(im.Stride, len(im.Pix), func(i int) bool { return im.Pix[i] > 245 })
	return inspection.Placement{
		ScaleX:  float64(im.Rect.Dx()) / h.Area.W(),
		ScaleY:  float64(im.Rect.Dy()) / h.Area.H(),
		OffsetX: -h.Area.X1 * float64(im.Rect.Dx()) / h.Area.W(),
		OffsetY: -h.Area.Y1 * float64(im.Rect.Dy()) / h.Area.H(),
	}.ToFrame(inspection.BoxOf(cells))
}

func boundsWhere(width, n int, set func(i int) bool) (r image.Rectangle) {
	for i := range n {
		if set(i) {
			r = r.Union(image.Rect(i%width, i/width, i%width+1, i/width+1))
		}
	}
	return r
}

// The part is shifted in the frame. The model must still get crops of the frame and of the template that show the same
// area of the part.
func TestToolComparesItsCropWithTheTemplate(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	onTable := func(b *image.Gray, at image.Point) *image.Gray {
		im := image.NewGray(image.Rect(0, 0, 800, 700))
		for y := range 640 {
			copy(im.Pix[im.PixOffset(at.X, at.Y+y):], b.Pix[y*640:][:640])
		}
		return im
	}
	r := parseWithTemplate(t, `reference: {folder: t, align: translation, max_shift_px: 10}
regions: [{name: board, tool: traces, box: [100, 30, 740, 670]}]
tools: {traces: {model: pcb-pair, classes: {"*": {reject_at: 0.5}}}}
`, onTable(board(false), image.Pt(100, 30)))
	judge := judgeWith(t, newEngine(t, newORT(t), quickModels(t)), r)
	moved := image.Pt(107, 25)
	if j := judge(asJPEG(t, onTable(board(false), moved))); j.Verdict != inspection.Pass {
		t.Errorf("a good board: got %v (%s)", j.Verdict, j.Detail)
	}
	j := judge(asJPEG(t, onTable(board(true), moved)))
	if j.Verdict != inspection.Fail {
		t.Fatalf("a cut trace: got %v (%s)", j.Verdict, j.Detail)
	}
	if b := j.Defects[0].Box; b.X1 > 309 || b.X2 < 309 || b.Y1 > 257 || b.Y2 < 257 {
		t.Errorf("the defect is at %v, want it around (309, 257)", b)
	}
}

// A mask must hide the same area in the frame as in the template. The circuit board used here is also hard to locate,
// because its copper traces are thin and repetitive.
func TestMaskHidesTheSameInTheFrameAndInItsTemplate(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	r := parseWithTemplate(t, `model: pcb-pair
classes: {"*": {reject_at: 0.5}}
reference: {folder: t, align: rigid, max_angle_deg: 10, max_shift_px: 10, mask: [{box: [0, 0, 270, 400]}]}
`, board(false))
	judge := judgeWith(t, newEngine(t, newORT(t), quickModels(t)), r)
	if j := judge(asJPEG(t, board(false))); j.Verdict != inspection.Pass {
		t.Errorf("the template itself: got %v (%s)", j.Verdict, j.Detail)
	}
}
