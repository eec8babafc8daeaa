package teach_test

import (
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/firstrecipe"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// cardRow is the product with which one card of New product is tested, and what a person does to set it up.
type cardRow struct {
	// good returns a good part. Loose parts lie at other places for each number.
	good func(number int) scene
	// region is the box that the person draws. Without it, the whole image is checked.
	region inspection.Box
	// samples has further good images, as the person tries them on an imported model.
	samples [][]byte
	// choose adds the person's further choices to the request.
	choose func(l line, req *assayv1.ProposeRecipeRequest)
	// collect adds the images to teach from to the product's collection, once the recipe's text is known.
	collect func(l line, row cardRow, product, text string)
	// taught lists the tools that are taught, in their order. The model of a whole image has the tool "".
	taught []string
	// reads is the code or the text on a good part, if the card reads one.
	reads string
}

// collected is the number of good images from which a model is taught.
const collected = 8

func cardRows(t *testing.T) map[string]cardRow {
	t.Helper()
	always := func(s scene) func(int) scene { return func(int) scene { return s } }
	block := func(x1, y1, x2, y2 float64) func(int) scene {
		return always(scene(emptyBelt).withBox(steelShade, inspection.Box{X1: x1, Y1: y1, X2: x2, Y2: y2}))
	}
	const code, printed = "PC00000049", "KEEP DRY"
	mark := codetest.Invert(codetest.Draw(t, 120, 120, codetest.Mark{Text: code, X: 60, Y: 60, ModulePx: 5}))
	wholeImage := []string{""}
	return map[string]cardRow{
		"surface": {good: washerScene, collect: collectGood, taught: wholeImage},
		"defects": {good: washerScene, collect: collectPits, taught: wholeImage},
		"model":   {good: washerScene, samples: photographAll(washerScene, 1), choose: chooseImportedModel},
		"kind": {
			good: always(capScene(redShade)), choose: chooseRedCaps, collect: collectCaps, taught: wholeImage,
		},
		"level":     {good: block(90, 90, 166, 192), region: inspection.Box{X1: 108, Y1: 40, X2: 148, Y2: 150}},
		"edge":      {good: block(120, 50, 256, 140), region: inspection.Box{X1: 70, Y1: 75, X2: 180, Y2: 115}},
		"circle":    {good: always(capScene(steelShade)), region: boxAround(128, 96, 65)},
		"dimension": {good: block(30, 72, 226, 120), region: inspection.Box{X1: 80, Y1: 40, X2: 176, Y2: 150}},
		"count":     {good: looseScene, region: inspection.Box{X1: 5, Y1: 5, X2: 251, Y2: 187}},
		"parts":     {good: looseScene, collect: collectParts, taught: wholeImage},
		"presence":  {good: always(capScene(steelShade)), region: boxAround(128, 96, 25)},
		"area":      {good: always(capScene(redShade)), region: boxAround(128, 96, 55)},
		"colour":    {good: always(capScene(redShade)), region: boxAround(128, 96, 25)},
		"code":      {good: always(scene(emptyBelt).withInk(inkOf(mark))), region: boxAround(128, 96, 60), reads: code},
		"print": {
			good:   always(scene(emptyBelt).withInk(must(parts.Print(printed, 220, 48)))),
			region: inspection.Box{X1: 18, Y1: 72, X2: 238, Y2: 120},
			choose: chooseTextModel,
			reads:  printed,
		},
		"objects": {
			good: looseScene, choose: chooseEachSurface, collect: collectParts, taught: []string{"objects", "surface"},
		},
		"contrast": {good: looseScene, choose: chooseEachSurface, collect: collectGood, taught: []string{"surface"}},
	}
}

// inkOf turns the bright modules of an inverted code white, and its ground black.
func inkOf(mark *image.Gray) *image.Gray {
	for i, grey := range mark.Pix {
		mark.Pix[i] = 255 * (grey / 128)
	}
	return mark
}

func chooseImportedModel(_ line, req *assayv1.ProposeRecipeRequest) {
	req.Model = "tiny"
	req.Template = false
	// Without this class, the model calls nothing in a grey image. Only the recipe's guards can then stop a part.
	req.Classes = []*assayv1.ChosenClass{{Name: "warm", Pass: true}}
}

func chooseRedCaps(_ line, req *assayv1.ProposeRecipeRequest) {
	req.Classes = []*assayv1.ChosenClass{{Name: "red", Pass: true}, {Name: "green"}}
}

func chooseTextModel(l line, req *assayv1.ProposeRecipeRequest) {
	graph := filepath.Join(os.Getenv("ASSAY_TEST_TEXT_MODEL"), "inference.onnx")
	out := l.MustAssay("--addr", l.ControlAddr(), "models", "install", "text", graph)
	req.Model = strings.TrimSpace(strings.TrimPrefix(out, "Installed"))
}

func chooseEachSurface(_ line, req *assayv1.ProposeRecipeRequest) {
	req.Each = firstrecipe.Surface
	for _, b := range looseBoxes(0) {
		req.Objects = append(req.Objects, &assayv1.SeenObject{Box: proto.FromBox(b)})
	}
}

func photographAll(draw func(number int) scene, first int) (files [][]byte) {
	for number := first; number < first+collected; number++ {
		files = append(files, draw(number).varied(number).photograph(number))
	}
	return files
}

func (l line) updateItems(product string, req *assayv1.UpdateTestItemsRequest) {
	req.Name = product
	req.By = "eve"
	must(assayv1.NewTestSetServiceClient(l.Conn()).UpdateTestItems(l.Context(), req))
}

func collectGood(l line, row cardRow, product, _ string) {
	l.uploadGood(product, photographAll(row.good, 0))
}

func collectPits(l line, row cardRow, product, text string) {
	collectGood(l, row, product, text)
	var labels []*assayv1.LabelledFile
	pitted := photographAll(func(number int) scene {
		x, y := float64(94+68*(number%2)), float64(70+3*number)
		labels = append(labels, &assayv1.LabelledFile{
			Name:      fmt.Sprint(number, ".jpg"),
			Defective: true,
			Class:     "pit",
			Boxes:     []*assayv1.Box{proto.FromBox(boxAround(x, y, 8))},
		})
		return row.good(number).withDisc(shade{230, 200, 120}, x, y, 7)
	}, collected)
	l.upload(product, labels, pitted)
}

func collectCaps(l line, _ cardRow, product, text string) {
	for i, colour := range []shade{redShade, greenShade} {
		items := l.uploadGood(product, photographAll(func(int) scene { return capScene(colour) }, i*collected))
		classes := map[string]int32{inspection.WholeImage: int32(i + 1)}
		l.updateItems(product, &assayv1.UpdateTestItemsRequest{Items: items, Classes: classes, Yaml: text})
	}
}

func collectParts(l line, row cardRow, product, _ string) {
	for number, item := range l.uploadGood(product, photographAll(row.good, 0)) {
		labels := &assayv1.PartLabels{}
		for _, b := range looseBoxes(number) {
			labels.Boxes = append(labels.Boxes, &assayv1.PartBox{Box: proto.FromBox(b), Class: "disc"})
		}
		l.updateItems(product, &assayv1.UpdateTestItemsRequest{Items: []string{item}, PartLabels: labels})
	}
}

// releaseFirstRecipe makes a product that has the card's name, and releases its first recipe unchanged.
func (l line) releaseFirstRecipe(card string, row cardRow) {
	first := row.good(0).photograph(0)
	files := []formFile{{"image", "part.jpg", first}}
	for _, sample := range row.samples {
		files = append(files, formFile{"image", "sample.jpg", sample})
	}
	req := &assayv1.ProposeRecipeRequest{Card: card, Template: true, CycleTime: durationpb.New(testutil.LongBudget)}
	if row.region != (inspection.Box{}) {
		req.Region = proto.MapSlice(row.region.Polygon(), proto.FromPoint)
	}
	if row.choose != nil {
		row.choose(l, req)
	}
	var proposed assayv1.ProposeRecipeResponse
	check(l.postForm("/v1/collections/"+card+"/first-recipe", req, &proposed, files...))
	l.t.Logf("the first recipe:\n%s", proposed.GetYaml())
	if proposed.GetRefusal() != "" {
		l.t.Fatalf("the node proposes no settings: %s", proposed.GetRefusal())
	}
	edited := &assayv1.EditedRecipe{Yaml: proposed.GetYaml()}
	if req.GetTemplate() {
		edited.Templates = []*assayv1.TemplateFile{{Name: "part.jpg", Data: first}}
	}
	if row.taught == nil {
		var saved assayv1.SaveDraftResponse
		recipes := []*assayv1.ApplyRecipeRequest{{Yaml: edited.GetYaml(), Templates: edited.GetTemplates()}}
		testutil.NoError(l.t, l.postForm("/v1/drafts", &assayv1.SaveDraftRequest{Recipes: recipes, By: "eve"}, &saved))
		testutil.NoError(l.t, l.releaseDraft(saved.GetDraft().GetId()))
		return
	}
	row.collect(l, row, card, edited.GetYaml())
	teach := &assayv1.TeachCollectionRequest{Recipe: card, Edited: edited, Size: 128, By: "eve"}
	for i, tool := range row.taught {
		teach.Tool = tool
		teach.LaterTools = row.taught[i+1:]
		teach.NoDraft = len(teach.LaterTools) > 0
		// Teaching has the lowest priority, so on a busy machine it can outlast the deadline of an ordinary call.
		made, err := assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(l.t.Context(), teach)
		testutil.NoError(l.t, err)
		if !teach.GetNoDraft() {
			testutil.NoError(l.t, l.releaseDraft(made.GetDraft()))
		}
		l.t.Logf("after teaching:\n%s", made.GetYaml())
		edited.Yaml = made.GetYaml()
		edited.Models = append(edited.Models, made.GetModel().GetName()+"@"+made.GetModel().GetVersion())
	}
}

// readsRightly reports whether a judgement has read the code or the text of the row's good parts.
func (row cardRow) readsRightly(j inspection.Judgement) bool {
	if row.reads == "" || len(j.Regions) == 0 {
		return false
	}
	isCode := func(c inspection.CodeReading) bool { return c.Text == row.reads }
	isText := func(v inspection.Value) bool { return v.Name == "text" && v.Text == row.reads }
	return slices.ContainsFunc(j.Codes, isCode) || slices.ContainsFunc(j.Regions[0].Values, isText)
}

// Every card's first recipe passes a good part, and no image that a fault of the camera, the lamp or the line has
// spoiled. All taught images have the same light, so half the light is never within their range.
func TestNoCardPassesANuisance(t *testing.T) {
	t.Parallel()
	node := startLine(t, func(c *config.Config) {
		c.Models.Dir = t.TempDir()
		check(os.CopyFS(filepath.Join(c.Models.Dir, "tiny"), os.DirFS(testutil.RepoPath("benchmarks/models/tiny"))))
	})
	rows := cardRows(t)
	for _, card := range firstrecipe.Cards {
		t.Run(card.Name, func(t *testing.T) {
			row, exists := rows[card.Name]
			if !exists {
				t.Fatal("the card has no row: add a product for it to cardRows")
			}
			l := line{node.Node, t}
			l.releaseFirstRecipe(card.Name, row)
			l.WaitRecipeReady(card.Name)
			stream := l.NewCamera("top", func(c *camera.StreamConfig) {
				c.Station = card.Name
				c.Recipe = card.Name
			})
			good := row.good(100).photograph(100)
			for _, c := range []struct {
				name       string
				file       []byte
				passes     bool
				isReadable bool // A code or a text that is still read rightly may pass.
			}{
				{name: "good", file: good, passes: true},
				{name: "repeated", file: good},
				{name: "black", file: row.good(101).lit(0).photograph(101)},
				{name: "white", file: row.good(102).lit(100).photograph(102)},
				{name: "blurred", file: row.good(103).outOfFocus().photograph(103), isReadable: true},
				{name: "half the light", file: row.good(104).lit(0.5).photograph(104), isReadable: true},
				{name: "another product", file: otherProduct().photograph(105)},
				{name: "good again", file: row.good(106).photograph(106), passes: true},
			} {
				// Node.Judge would mark the frame as a deliberate repeat.
				o := l.WaitAnswer(must(stream.Send(l.Context(), inspection.Frame{
					Serial: card.Name + ", " + c.name,
					View:   "part",
					Image:  inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, c.file)},
				})))
				j := o.Answer.Judgement
				t.Logf("%s: %v %s %s", c.name, o.Verdict, o.Reason, j.Detail)
				isExcused := c.isReadable && row.readsRightly(j)
				if passes := o.Verdict == inspection.Pass; passes != c.passes && !isExcused {
					t.Errorf("%s: got %v, want it to pass: %v", c.name, o.Verdict, c.passes)
				}
			}
		})
	}
}
