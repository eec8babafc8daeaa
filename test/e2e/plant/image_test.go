package plant

import (
	"bytes"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"math/rand/v2"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// flaw is the strength of a simulated defect, in grey levels added to the image. The test model gives a faint flaw a
// score of about 0.2.
type flaw byte

const (
	flawless flaw = 0
	faint    flaw = 64 // Only a recipe revision with isStrict set reports a faint flaw.
	distinct flaw = 160
)

// look describes what one simulated image shows. Each part is a panel of two circuit boards.
type look struct {
	flaws [2]flaw
	// otherPart, if set, makes the image show the wrong part and that part's serial code. The value is the wrong part's
	// index.
	otherPart    *int
	isUnreadable bool
	// hasNeighbour is true if the image shows two parts: the expected part, lying on its back, and a neighbour. Any
	// flaws are drawn on the neighbour.
	hasNeighbour bool
	// isCrowded is true if the tray holds more loose parts than the recipe allows. None of them has a flaw.
	isCrowded bool
	// isLagging is true if the camera still uses the exposure of its previous image, even if the recipe has changed.
	isLagging bool
	// calledNode is the index of the node that gets the image in a unary call. It is nil if the image is streamed.
	calledNode *int
}

func (l look) String() string {
	names := map[flaw]string{flawless: "good", faint: "faint defect", distinct: "defect"}
	text := names[l.flaws[0]] + " | " + names[l.flaws[1]]
	if l.isLagging {
		text += " (the camera keeps its last exposure)"
	}
	if l.calledNode != nil {
		text += " (in a unary call)"
	}
	switch {
	case l.otherPart != nil:
		return fmt.Sprintf("%s, but with the code of part %d", text, *l.otherPart)
	case l.isUnreadable:
		return text + ", without a readable code"
	case l.isCrowded:
		return text + ", with too many loose parts"
	case l.hasNeighbour:
		return "on its back, beside a neighbour with " + text
	}
	return text
}

// These rectangles define the layout of a simulated part, in pixels of the template image.
var (
	templateBox = image.Rect(0, 0, 176, 120)
	panelBox    = image.Rect(8, 8, 168, 112)
	notchBox    = image.Rect(20, 92, 70, 104) // The notch lets the node work out the panel's orientation.
	boardBoxes  = [2]image.Rectangle{image.Rect(18, 18, 82, 82), image.Rect(94, 18, 158, 82)}
	codeBox     = image.Rect(176, 0, 256, 80)
	// In a cell with objects, the second board is one of a few loose boards that lie anywhere on a tray.
	trayBox = image.Rect(0, 120, 256, 220)
)

// maxObjects is the largest number of loose boards that the recipe allows. The tray has room for one more.
const maxObjects = 2

func (l layout) frameBox() image.Rectangle {
	if l.locator {
		return image.Rect(-16, -16, 192, 272)
	}
	if l.objects {
		return templateBox.Union(trayBox)
	}
	return templateBox.Union(codeBox)
}

// fill paints a box in the given grey with random noise. Without the noise, identical images would make the node think
// that the camera is frozen.
func fill(im *image.Gray, box image.Rectangle, grey byte) {
	for y := box.Min.Y; y < box.Max.Y; y++ {
		for x := box.Min.X; x < box.Max.X; x++ {
			im.Pix[im.PixOffset(x, y)] = grey - 2 + rand.N[byte](5)
		}
	}
}

// The grey levels of a simulated image.
const beltGrey, panelGrey, boardGrey = 20, 150, 65

// paintFlaw paints a flaw on the top left quarter of a board.
func paintFlaw(im *image.Gray, board image.Rectangle, f flaw) {
	fill(im, image.Rectangle{Min: board.Min, Max: board.Min.Add(board.Size().Div(2))}, boardGrey+byte(f))
}

// paintTray paints loose boards at random places. One of them has the flaw of the second board.
func paintTray(im *image.Gray, l look) {
	const pitch, margin = 80, 8
	count := 1 + rand.N(maxObjects)
	if l.isCrowded {
		count = maxObjects + 1
	}
	for i, place := range rand.Perm(maxObjects + 1)[:count] {
		corner := trayBox.Min.Add(image.Pt(place*pitch+margin+rand.N(margin), margin+rand.N(2*margin)))
		board := image.Rectangle{Min: corner, Max: corner.Add(boardBoxes[1].Size())}
		fill(im, board, boardGrey)
		if i == 0 {
			paintFlaw(im, board, l.flaws[1])
		}
	}
}

func paintPanel(bounds image.Rectangle, flaws [2]flaw) *image.Gray {
	im := image.NewGray(bounds)
	fill(im, bounds, beltGrey)
	fill(im, panelBox, panelGrey)
	fill(im, notchBox, boardGrey)
	for i, box := range boardBoxes {
		fill(im, box.Inset(-2), boardGrey)
		paintFlaw(im, box, flaws[i])
	}
	return im
}

func (c *cell) paint(l look, code string) inspection.Image {
	im := paintPanel(c.frameBox(), l.flaws)
	if l.hasNeighbour {
		fill(im, panelBox.Add(image.Pt(0, 136)), panelGrey)
	}
	if c.objects {
		paintTray(im, l)
	}
	if c.codes && !l.isUnreadable {
		mark := codetest.Mark{Text: code, X: 40, Y: 40, ModulePx: 4}
		draw.Draw(im, codeBox, codetest.Draw(c.plant.t, codeBox.Dx(), codeBox.Dy(), mark), image.Point{}, draw.Src)
	}
	return codetest.Raw(im)
}

// template is the PNG of a flawless panel. It is painted only once, because new random noise would change the recipe's
// digest.
var template = func() []byte {
	var file bytes.Buffer
	// Encode cannot fail, because the image is valid and the writer is a bytes.Buffer.
	_ = png.Encode(&file, paintPanel(templateBox, [2]flaw{}))
	return file.Bytes()
}()

func corners(box image.Rectangle) string {
	return fmt.Sprintf("[%d, %d, %d, %d]", box.Min.X, box.Min.Y, box.Max.X, box.Max.Y)
}

// recipeRequest returns the request that makes a revision active.
func (l layout) recipeRequest(product *recipe, r revision) *assayv1.ApplyRecipeRequest {
	name := product.name
	request := &assayv1.ApplyRecipeRequest{By: engineer, Reason: reason, Override: true}
	limit := 0.5
	if r.isStrict {
		limit = 0.06
	}
	limit += float64(r.edit) / 1e5
	head := fmt.Sprintf("name: %s\nbudget: 1m\nkeep: {pass: all}\nviews: [%s]\n", name, r.viewName())
	head += fmt.Sprintf("eject_only: %t\n", r.isStrict) // The oracle ignores this key, which must change no answer.
	tools := fmt.Sprintf("tools:\n  surface: {model: tiny, classes: {'*': {reject_at: %v}}}\n", limit)
	if l.sorts {
		tools = "tools:\n  surface: " + sorterTool(r) + "\n"
	}
	regions := "regions:\n"
	places := [2]string{"box: " + corners(boardBoxes[0]), "box: " + corners(boardBoxes[1])}
	if l.objects {
		regions += fmt.Sprintf("  - {name: tray, tool: finder, box: %s}\n", corners(trayBox))
		tools += "  finder: {count: {find_only: true, object: bright, min_contrast: 25, min_area_px: 1000}}\n"
		places[1] = fmt.Sprintf("each: {of: tray, max: %d}", maxObjects)
	}
	for i, place := range places {
		regions += fmt.Sprintf("  - {name: board-%d, unit: '%[1]d', tool: surface, %s}\n", i+1, place)
	}
	if l.codes {
		regions += fmt.Sprintf("  - {name: mark, tool: reader, box: %s}\n", corners(codeBox))
		tools += "  reader: {code: {format: datamatrix, pattern: '(?P<serial>.*)/(?P<lot>.*)'}, " +
			"matches: [serial, lot]}\n"
	}
	if l.locator {
		head += fmt.Sprintf("reference: {folder: %s, align: rigid, mask: [{box: %s}]}\n", name, corners(panelBox))
		request.Templates = []*assayv1.TemplateFile{{Name: r.viewName() + ".png", Data: template}}
	} else {
		head += fmt.Sprintf("image: {size: [%d, %d]}\n", l.frameBox().Dx(), l.frameBox().Dy())
	}
	if exposure := product.exposureOf(r); exposure != 0 {
		head += fmt.Sprintf("camera_settings: {'*': {exposure_us: %v}}\n", exposure)
	}
	if l.challengeParts {
		head += fmt.Sprintf("challenge: {after: [changeover], overdue: stop, grace: %v, ", challengeGrace)
		head += fmt.Sprintf("parts: {%s: {verdict: PASS}, %s: {verdict: FAIL}}}\n", goodChallengePart, badChallengePart)
	}
	request.Yaml = head + regions + tools
	return request
}
