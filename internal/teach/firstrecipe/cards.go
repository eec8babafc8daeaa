package firstrecipe

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Card is one answer to the question what a new product checks. The page shows a card for each, and each form of
// "assay teach" stands for one.
type Card struct {
	Name string
	// Taught is true if the card's model must be taught before the recipe can run.
	Taught bool
	// Finds is true if the card only finds objects, each of which is then checked as Request.Each says.
	Finds bool

	// detector is set if the card's model is a taught detector.
	detector inspection.DetectorUse
	// needs says which image limits suit a product that has only this check.
	needs inspection.ImageNeeds
	// rules returns the keys that judge the output of the card's model, as lines of YAML. It is nil without a model.
	rules func(Request) string
	// starts contains the settings from which a tool without rules makes its proposal, as YAML. The first entry for
	// which the good image gives a proposal is taken.
	starts []string
}

// The names of the cards that other packages treat in their own way.
const (
	Surface = "surface"
	Model   = "model"
	Kind    = "kind"
	Print   = "print"
)

// Cards lists everything that a new product can check.
var Cards = []Card{
	{Name: Surface, Taught: true, needs: inspection.ImageNeeds{NeedsPart: true}, rules: fixed(reviewRule)},
	{
		Name:     "defects",
		Taught:   true,
		detector: inspection.DetectorDefects,
		needs:    inspection.ImageNeeds{NeedsPart: true, RefusesNoise: true, TellsNoProduct: true},
		rules:    fixed(thresholdRule(inspection.DoubtfulScore, inspection.FoundScore)),
	},
	{Name: Model, needs: inspection.ImageNeeds{NeedsPart: true}, rules: importedRules},
	{Name: Kind, Taught: true, rules: sortRules},
	{Name: "level", starts: []string{gauge("position", firstEdge+", direction_deg: 90")}},
	{Name: "edge", starts: []string{gauge("position", firstEdge+", direction_deg: 0")}},
	{Name: "circle", starts: []string{
		gauge("diameter", "caliper: {pick: first, ring: 0.6}"),
		gauge("diameter", "caliper: {pick: first, ring: 0.2}"), // for a circle that was drawn far too large
	}},
	{Name: "dimension", starts: []string{
		gauge("diameter", wholeEdge),
		gauge("largest_width", wholeEdge+", direction_deg: 90, "+
			"thread: {pitch: 10, pitch_tolerance: 1, max_root: 1, crests: 3}"),
		gauge("width", wholeEdge+", direction_deg: 90"),
	}},
	{Name: "count", starts: []string{"count: {object: dark, min: 1, max: 1, diameter_px: 40}"}},
	{
		Name:     "parts",
		Taught:   true,
		detector: inspection.DetectorCount,
		needs:    inspection.ImageNeeds{RefusesNoise: true},
		rules:    fixed(ignoreRule), // Teaching adds the count of each class.
	},
	{Name: "presence", starts: []string{"brightness: {min: 100, max: 150}"}},
	{Name: "area", starts: []string{"colour_area: {min: 50, max: 100}"}},
	{Name: "colour", starts: []string{"colour: {lab: [50, 0, 0], max_delta_e: 3, gamma: srgb}"}},
	{Name: "code", starts: []string{"code: {format: datamatrix}"}},
	{Name: Print, starts: []string{`text: {expect: "{lot}"}`}},
	{
		Name:     "objects",
		Taught:   true,
		Finds:    true,
		detector: inspection.DetectorFinder,
		needs:    inspection.ImageNeeds{IsLoose: true},
		rules:    fixed(ignoreRule),
	},
	{
		Name:   "contrast",
		Finds:  true,
		needs:  inspection.ImageNeeds{IsLoose: true},
		starts: []string{"count: {find_only: true}"},
	},
}

// objectCards names the cards that can check each object of a finder.
var objectCards = []string{Surface, Kind, Model}

const (
	firstEdge = "caliper: {pick: first}"
	// wholeEdge also looks for burrs and chips, and searches the whole region for a circle.
	wholeEdge = firstEdge + ", max_deviation: 0.1"
)

// gauge returns settings with which no part passes until a proposal has replaced the size. They have no min_contrast,
// so the proposal tries all channels and polarities.
func gauge(measure, search string) string {
	const format = "gauge: {measure: %s, unit: px, nominal: 0, tolerance: 0.1, object: dark, grey_outside: [0, 255], %s}"
	return fmt.Sprintf(format, measure, search)
}

// CardNamed returns the card with the given name. The error wraps inspection.ErrInvalid.
func CardNamed(name string) (Card, error) {
	var names []string
	for _, c := range Cards {
		names = append(names, c.Name)
	}
	if at := slices.Index(names, name); at >= 0 {
		return Cards[at], nil
	}
	return Card{}, fmt.Errorf("%w: there is no card %.40q: give one of %q", inspection.ErrInvalid, name, names)
}
