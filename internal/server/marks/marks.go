// Package marks draws a result's defects into its image, for readers who do not have the review page.
package marks

import (
	"cmp"
	"image"
	"image/color"
	"image/draw"
	"math"
	"slices"
	"strings"

	xdraw "golang.org/x/image/draw"
	"golang.org/x/image/font"
	"golang.org/x/image/font/basicfont"
	"golang.org/x/image/math/fixed"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

var (
	failColour   = color.RGBA{R: 230, G: 20, B: 20, A: 255}
	reviewColour = color.RGBA{R: 255, G: 150, A: 255}
)

// pixelsPerUnit makes lines and letters grow with the image: by their own size for each so many pixels.
const pixelsPerUnit = 800

// Mark is one defect to draw.
type Mark struct {
	Outline inspection.Polygon // in pixels of the frame
	Label   string
	// IsDoubtful is true if the defect awaits a person's review, rather than failing the part.
	IsDoubtful bool
}

// Of returns the marks of the defects that count now: those that the recipe called and nobody has dismissed, and those
// that an operator confirmed or drew.
func Of(r *inspection.Result) (marks []Mark) {
	for _, d := range truth.Defects(r) {
		isConfirmed := d.Decision == inspection.RealDefect || d.Decision == inspection.Escape
		if !isConfirmed && (!d.Called || d.Decision == inspection.FalseCall) || d.Box == (inspection.Box{}) {
			continue
		}
		m := Mark{Outline: d.Polygon, IsDoubtful: !isConfirmed && d.Verdict != inspection.Fail}
		if len(m.Outline) == 0 {
			m.Outline = d.Box.Polygon()
		}
		// The font has only ASCII, so a class in another script is labelled with the plant's code.
		class, code := d.Named()
		m.Label = cmp.Or(ifASCII(class), ifASCII(code))
		marks = append(marks, m)
	}
	return marks
}

func ifASCII(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
		return ""
	}
	return text
}

// Draw draws the marks into a view, whose corner must be at 0, 0. The view shows the area `shown` of the frame, at any
// scale.
func Draw(view draw.Image, shown image.Rectangle, marks []Mark) {
	size := view.Bounds().Size()
	c := canvas{view: view, bounds: view.Bounds(), unit: 1 + max(size.X, size.Y)/pixelsPerUnit}
	toView := func(p inspection.Point) inspection.Point {
		return inspection.Point{
			X: (p.X - float64(shown.Min.X)) * float64(size.X) / float64(shown.Dx()),
			Y: (p.Y - float64(shown.Min.Y)) * float64(size.Y) / float64(shown.Dy()),
		}
	}
	for _, m := range marks {
		outline := m.Outline.Map(toView)
		b := outline.Bounds()
		box := image.Rect(int(b.X1), int(b.Y1), int(b.X2)+1, int(b.Y2)+1)
		if !box.Overlaps(c.bounds) {
			continue
		}
		colour := image.NewUniform(failColour)
		if m.IsDoubtful {
			colour = image.NewUniform(reviewColour)
		}
		c.stroke(outline, colour)
		c.label(m.Label, box.Inset(-2*c.unit), colour)
	}
}

type canvas struct {
	view   draw.Image
	bounds image.Rectangle
	unit   int               // unit is the factor by which lines and letters are enlarged.
	labels []image.Rectangle // labels contains the areas of the labels so far.
}

// stroke draws an outline. The line lies outside the outline, so that it does not hide a small defect, except where it
// would leave the image.
func (c *canvas) stroke(outline inspection.Polygon, colour image.Image) {
	b := outline.Bounds()
	radius := float64(c.unit)
	outward := func(at, centre float64, limit int) float64 {
		moved := at + math.Copysign(radius, at-centre)
		if at < -0.5 || at > float64(limit)+0.5 {
			return moved
		}
		return max(radius, min(moved, float64(limit)-radius))
	}
	outline = outline.Map(func(p inspection.Point) inspection.Point {
		return inspection.Point{
			X: outward(p.X, (b.X1+b.X2)/2, c.bounds.Dx()),
			Y: outward(p.Y, (b.Y1+b.Y2)/2, c.bounds.Dy()),
		}
	})
	for i, from := range outline {
		to := outline[(i+1)%len(outline)]
		// An operator's box may be of any size, so limit the work for one line.
		steps := 1 + int(min(math.Hypot(to.X-from.X, to.Y-from.Y), 1<<16))
		for step := range steps + 1 {
			t := float64(step) / float64(steps)
			at := image.Pt(int(math.Round(from.X+t*(to.X-from.X))), int(math.Round(from.Y+t*(to.Y-from.Y))))
			draw.Draw(c.view, image.Rectangle{Min: at, Max: at}.Inset(-c.unit), colour, image.Point{}, draw.Src)
		}
	}
}

// label writes a text above a box, or else below it, or else inside it. It leaves out a label that would cover another.
func (c *canvas) label(text string, box image.Rectangle, colour image.Image) {
	if text == "" {
		return
	}
	face := basicfont.Face7x13
	tag := image.NewRGBA(image.Rect(0, 0, len(text)*face.Advance+4, face.Height+2))
	draw.Draw(tag, tag.Rect, colour, image.Point{}, draw.Src)
	(&font.Drawer{Dst: tag, Src: image.White, Face: face, Dot: fixed.P(2, face.Ascent+1)}).DrawString(text)

	size := tag.Rect.Size().Mul(c.unit)
	left := max(0, min(box.Min.X, c.bounds.Dx()-size.X))
	for _, top := range []int{box.Min.Y - size.Y, box.Max.Y, max(box.Min.Y, 0)} {
		area := image.Rect(left, top, left+size.X, top+size.Y)
		if top >= 0 && area.Max.Y <= c.bounds.Dy() && !slices.ContainsFunc(c.labels, area.Overlaps) {
			xdraw.NearestNeighbor.Scale(c.view, area, tag, tag.Rect, draw.Src, nil)
			c.labels = append(c.labels, area)
			return
		}
	}
}
