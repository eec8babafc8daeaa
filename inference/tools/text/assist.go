package text

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
	"github.com/assay-vision/assay/inspection"
)

var _ inspection.Assistant = checker{}

// Sketch puts a box around each character that was read.
func (c checker) Sketch(_ *inspection.SavedCrop, output any) (marks []inspection.Mark) {
	seen, _ := output.(lattice)
	for i, g := range seen.glyphs {
		if g.character == ' ' {
			continue
		}
		half := inputHeight / 3.0
		if i > 0 {
			half = min(half, (g.x-seen.glyphs[i-1].x)/2)
		}
		if i+1 < len(seen.glyphs) {
			half = min(half, math.Abs(seen.glyphs[i+1].x-g.x)/2)
		}
		box := inspection.Box{X1: (g.x - half) / seen.width, Y1: 0.1, X2: (g.x + half) / seen.width, Y2: 0.9}
		outline := box.Polygon().Map(seen.place.toFrame)
		marks = append(marks, inspection.Mark{Role: inspection.MarkText, Points: outline, Label: string(g.character)})
	}
	return marks
}

// Propose reads the text on a good part, and suggests it as the text to expect. It assumes that the text runs along the
// region's longer side. The text stays literal, except for plausible dates and the numbers that the user has freed.
func (c checker) Propose(ctx context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	var firstRefusal error
	for _, c := range c.candidates(good) {
		c.line = ""
		output, err := c.Run(good)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		seen, _ := output.(lattice)
		if foldAll(seen.best) == "" {
			continue
		}
		// Ask nothing yet, because the text may be upside down.
		c.learn(seen.best, inspection.GoodPart{Time: good.Time})
		// c.template is the expected text, which affects the check for stray ink. It has just changed, so run the tool
		// again.
		if output, err = c.Run(good); err != nil {
			return nil, err
		}
		marking := inspection.Marking{Time: good.Time, AnyIfUnknown: true}
		result := c.Judge(inspection.Observation{Output: output, Marking: marking})
		if len(result.Defects) == 0 && result.Undetermined == "" {
			c.learn(seen.best, good)
			return c.proposal(), nil
		}
		firstRefusal = cmp.Or(firstRefusal,
			fmt.Errorf("%q was read, but not clearly: draw the region closely around one line", seen.best))
	}
	return nil, cmp.Or(firstRefusal, errors.New("no text can be read: draw the region closely around one line"))
}

// candidates lists the settings with which Propose tries to read a good part, in the order of preference.
func (c checker) candidates(good inspection.GoodPart) (all []checker) {
	turns := []int{0, 2}
	if size := good.Luma.Rect.Size(); size.Y > size.X {
		turns = []int{1, 3, 0}
	}
	c.verifySigns = c.verifySigns || !c.statesSigns
	stated := c.search
	for _, c.quarterTurns = range turns {
		if !stated.isDeclined() {
			if c.search = stated.propose(good, c.quarterTurns); c.search.isOn() {
				all = append(all, c)
			}
		}
		c.search = stated
		all = append(all, c)
	}
	for _, joined := range slices.Clone(all) {
		if !joined.joinDots {
			joined.joinDots = true
			all = append(all, joined)
		}
	}
	return all
}

func (c checker) proposal() inspection.Proposal {
	p := inspection.Proposal{"expect": c.line, "direction_deg": 90 * c.quarterTurns, "pass_at": c.passAt}
	c.dates.AddTo(p)
	c.search.addTo(p)
	p["verify_signs"] = c.verifySigns
	if c.joinDots {
		p["join_dots"] = true
	}
	return p
}

// learn replaces the template's line and dates by those of a good part, on which the given text was read.
func (t *template) learn(text string, good inspection.GoodPart) {
	text = strings.NewReplacer("{", "", "}", "").Replace(text)
	t.line = t.dates.Ask(good, text, t.dates.FindNumbers(text, good.Time), fieldFor)
	t.alike = t.alike.withAccentsOf(t.dates.MonthNames())
}

var timeOrDigits = regexp.MustCompile(`^\d\d:\d\d|\d{1,99}`)

// fieldFor is a printed.Writer for the key expect.
func fieldFor(piece, meaning string) string {
	switch meaning {
	case printed.Fixed:
		return piece
	case printed.Digits:
		return timeOrDigits.ReplaceAllStringFunc(piece, func(run string) string {
			if strings.Contains(run, ":") {
				return "{time}"
			}
			return fmt.Sprintf("{digits:%d}", len(run))
		})
	}
	return "{" + meaning + "}"
}
