package firstrecipe

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	_ "github.com/assay-vision/assay/inference/tools"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var good = inspection.ImageFacts{Width: 640, Height: 480, Mean: 100, Contrast: 40, Sharpness: 500, SharpnessScale: 2}

// requestFor returns a complete request. Its Asker gives the answers in turn, and then a proposal without changes.
func requestFor(t *testing.T, card string, answers ...*assayv1.RegionSketch) Request {
	return Request{
		Name:    "007",
		Card:    card,
		Model:   "text-1",
		Classes: []inspection.SortClass{{Name: `good: "yes"`, Pass: true}, {Name: "bent"}},
		Sizes:   []inspection.Size{{Width: 640, Height: 480}},
		Good:    []inspection.ImageFacts{good},
		Ask: func(_ context.Context, text string) (*assayv1.RegionSketch, error) {
			if _, err := recipe.Parse("the trial", []byte(text), nil); err != nil {
				t.Errorf("%v in\n%s", err, text)
			}
			if len(answers) == 0 {
				return &assayv1.RegionSketch{Proposal: "{}"}, nil
			}
			answer := answers[0]
			answers = answers[1:]
			return answer, nil
		},
	}
}

func mustPropose(t *testing.T, req Request) (Recipe, *inspection.Recipe) {
	t.Helper()
	out, err := Propose(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	r, err := recipe.Parse("the new recipe", []byte(out.YAML), nil)
	if err != nil {
		t.Fatalf("%v in\n%s", err, out.YAML)
	}
	return out, r
}

// The page's test reads the same file.
func TestCardsAreThoseOfThePage(t *testing.T) {
	data, err := os.ReadFile("testdata/cards.json")
	var want []string
	if err := errors.Join(err, json.Unmarshal(data, &want)); err != nil {
		t.Fatal(err)
	}
	if got := proto.MapSlice(Cards, func(c Card) string { return c.Name }); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEveryCardGetsAValidRecipeWithImageLimits(t *testing.T) {
	spoilt := map[string]func(*inspection.ImageFacts){
		"black":   func(f *inspection.ImageFacts) { f.Mean = 0 },
		"white":   func(f *inspection.ImageFacts) { f.Mean = 255 },
		"blurred": func(f *inspection.ImageFacts) { f.Sharpness /= 10 },
	}
	for _, card := range Cards {
		for _, region := range []inspection.Polygon{nil, {{X: 9, Y: 9}, {X: 600, Y: 20}, {X: 300, Y: 400}}} {
			req := requestFor(t, card.Name)
			if req.Region = region; card.Finds {
				req.Each = Surface
			}
			_, r := mustPropose(t, req)
			if r.Name != "007" || r.ImageNeeds() != card.needs || r.Image.Violation(good) != "" {
				t.Errorf(
					"%s: got the name %s and the needs %+v, want %+v",
					card.Name,
					r.Name,
					r.ImageNeeds(),
					card.needs,
				)
			}
			for name, spoil := range spoilt {
				f := good
				if spoil(&f); r.Image.Violation(f) == "" {
					t.Errorf("%s: a %s image is within the limits", card.Name, name)
				}
			}
		}
	}
}

func TestAToolTakesTheFirstProposal(t *testing.T) {
	refusal := func(text string) *assayv1.RegionSketch { return &assayv1.RegionSketch{Refusal: text} }
	proposal := &assayv1.RegionSketch{Proposal: `{"nominal": 24, "thread": null, "caliper": {"min_contrast": 9}}`}
	question := &assayv1.RegionSketch{Refusal: "which?", Questions: []*assayv1.ProposalQuestion{{Id: "edge"}}}
	for _, c := range []struct {
		answers       []*assayv1.RegionSketch
		refusal, tool string
	}{
		{
			[]*assayv1.RegionSketch{refusal("no circle"), proposal},
			"",
			"measure: largest_width, unit: px, nominal: 24, tolerance: 0.1, object: dark, grey_outside: [0, 255], " +
				"caliper: {pick: first, min_contrast: 9}, max_deviation: 0.1, direction_deg: 90}",
		},
		{[]*assayv1.RegionSketch{refusal("no circle"), refusal("b"), refusal("c")}, "no circle", "measure: diameter"},
		{[]*assayv1.RegionSketch{refusal("no circle"), question}, "which?", "measure: diameter"},
	} {
		out, _ := mustPropose(t, requestFor(t, "dimension", c.answers...))
		if out.Refusal != c.refusal || !strings.Contains(out.YAML, c.tool) {
			t.Errorf("got the refusal %q and\n%swant %q and %s", out.Refusal, out.YAML, c.refusal, c.tool)
		}
	}
}

func TestTheRuleForObjectsComesFromTheObjects(t *testing.T) {
	rectangle := func(w, h float64) inspection.Object {
		b := inspection.Box{X2: w, Y2: h}
		return inspection.Object{Box: b, Outline: b.Polygon()}
	}
	for _, c := range []struct {
		each        string
		objects     []inspection.Object
		haveOneSize bool
		want        string
	}{
		{Surface, nil, false, "max: 10, margin_px: 2}"},
		{Kind, slices.Repeat([]inspection.Object{rectangle(80, 60)}, 7), false, "max: 14, margin_px: 5}"},
		{Surface, []inspection.Object{rectangle(80, 60)}, true, "max: 10, margin_px: 25}"},
		{Surface, []inspection.Object{rectangle(100, 30)}, false, "margin_px: 5, upright: true}"},
		{Model, []inspection.Object{rectangle(100, 30)}, false, "margin_px: 5}"},
	} {
		req := requestFor(t, "contrast")
		req.Each = c.each
		req.Objects = [][]inspection.Object{c.objects}
		req.HaveOneSize = c.haveOneSize
		if out, _ := mustPropose(t, req); !strings.Contains(out.YAML, c.want) {
			t.Errorf("got\n%swant %s", out.YAML, c.want)
		}
	}
}

func TestOnlyARegionNeedsOneImageSize(t *testing.T) {
	usual := inspection.Size{Width: 640, Height: 480}
	for card, want := range map[string]inspection.Size{"parts": {}, "objects": usual} {
		req := requestFor(t, card)
		if card == "objects" {
			req.Each = Surface
		}
		req.Sizes = []inspection.Size{{Width: 320, Height: 240}, usual, usual}
		if _, r := mustPropose(t, req); r.Image.Size["*"] != want {
			t.Errorf("%s: got the size %v, want %v", card, r.Image.Size, want)
		}
	}
}

func TestWrongChoicesAreRefused(t *testing.T) {
	for want, change := range map[string]func(*Request){
		"there is no card":         func(r *Request) { r.Card = "smell" },
		"has no image":             func(r *Request) { r.Sizes = nil },
		"three corners":            func(r *Request) { r.Region = inspection.Polygon{{}, {X: 9}} },
		"cannot check each object": func(r *Request) { r.Each = Surface },
	} {
		req := requestFor(t, "level")
		change(&req)
		_, err := Propose(t.Context(), req)
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
