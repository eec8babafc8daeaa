// Package firstrecipe writes the first recipe of every new product, from a person's choices and from what was measured
// in good images. The page and the command line write no recipe themselves, so a guard that is added here protects
// every kind of product. The package reads no image and stores nothing.
package firstrecipe

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	defaultBudget = 2 * time.Second
	// maxShiftPx is how far a part may lie from the template with which an imported model compares it.
	maxShiftPx = 32
)

// Request contains a person's choices for a new product, and the facts of its images.
type Request struct {
	Name string
	// Card is the name of one of Cards. If it is empty, the recipe has no check, and the editor adds the first one.
	Card string
	// Region is the area that is checked, in px of the images. By default, it is the whole image. RegionName is the name
	// of that area, and defaults to Card.
	Region     inspection.Polygon
	RegionName string
	// Excluded has the areas that a model of the whole image does not inspect.
	Excluded []inspection.Region
	// Each names the card that checks each object of a card that finds objects. It may be empty if the check follows
	// later.
	Each string
	// Classes has the classes of a classifier, or the labels of an imported model. Their numbers are not used.
	Classes []inspection.SortClass
	// Model names an imported model, or the model that reads text. Threshold is the score from which an imported model's
	// defect fails the part, and ScoreFloor is the lowest score that the model reports.
	Model                 string
	Threshold, ScoreFloor float64

	PxPerMM     float64       // PxPerMM is 0 if the images have no known scale.
	Budget      time.Duration // Budget is the time allowed for a frame. It defaults to two seconds.
	ReviewShare float64       // ReviewShare is the recipe's review_share from 0 to 1, or 0 for the default.

	// HasTemplate makes the first image the product's template. Checks are drawn on a template, and an imported model
	// compares each frame with it. Reference is used instead if teaching has made a template.
	HasTemplate bool
	Reference   inspection.ReferenceSpec
	// UnseenMarginPx is the border of an imported model's template that may leave the image, or nil if nobody has said.
	UnseenMarginPx *float64

	// Sizes has the size of each image. Good has the measurements from which the image limits come. If Good is empty,
	// teaching must add the limits.
	Sizes []inspection.Size
	Good  []inspection.ImageFacts
	// IsTaught is true if the card's model has just learned these images, so that their limits are no proposal any more.
	IsTaught bool
	// Objects has the objects of each image, for the check Each. HaveOneSize is true if a person has given all boxes one
	// size, by only clicking on the objects.
	Objects     [][]inspection.Object
	HaveOneSize bool
	// Ask is needed for a card without a model, whose settings come from the first image.
	Ask Asker
}

// Recipe is the result of Propose.
type Recipe struct {
	YAML string
	// Refusal says why the first image gives no settings for the card's tool. YAML then has settings that a person must
	// complete.
	Refusal string
	// Questions says what the first image leaves open about the tool's settings.
	Questions []*assayv1.ProposalQuestion
}

// Propose returns the first recipe of a new product. The recipe is not valid yet if the request leaves something to the
// editor, such as a classifier's classes. An error for a wrong request wraps inspection.ErrInvalid.
func Propose(ctx context.Context, req Request) (out Recipe, err error) {
	card, each, err := req.cards()
	if err != nil {
		return out, err
	}
	if card.starts != nil || req.HasTemplate { // All pixels then refer to the first image.
		req.Sizes = req.Sizes[:min(len(req.Sizes), 1)]
	}
	checks, err := req.checks(ctx, card, each, &out)
	if err != nil {
		return out, err
	}
	var text strings.Builder
	fmt.Fprintf(&text, "# docs/reference/recipe.md explains each line.\nname: %s\n", quoted(req.Name))
	text.WriteString(req.referenceSection(card))
	text.WriteString(req.imageSection(card))
	text.WriteString(req.scaleLine())
	if req.ReviewShare > 0 {
		fmt.Fprintf(&text, "review_share: %.4g%%\n", 100*req.ReviewShare)
	}
	text.WriteString(checks)
	text.WriteString(req.lineSettings(card, each))
	out.YAML = text.String()
	return out, nil
}

// cards returns the cards that the request names, and checks that it has what they need. A card that is not named is
// zero.
func (req Request) cards() (card, each Card, err error) {
	if req.Card != "" {
		if card, err = CardNamed(req.Card); err != nil {
			return card, each, err
		}
	}
	const minCorners = 3
	switch {
	case len(req.Sizes) == 0 && (card.starts != nil || card.Finds && len(req.Region) == 0):
		err = fmt.Errorf("%w: the request has no image: give at least one of a good part", inspection.ErrInvalid)
	case len(req.Region) > 0 && len(req.Region) < minCorners:
		err = fmt.Errorf("%w: the region has no area: give it at least three corners", inspection.ErrInvalid)
	case req.Each != "" && (!card.Finds || !slices.Contains(objectCards, req.Each)):
		err = fmt.Errorf("%w: card %.40q cannot check each object of card %q: give one of %q with a card that finds "+
			"objects", inspection.ErrInvalid, req.Each, req.Card, objectCards)
	case req.Each != "":
		each, err = CardNamed(req.Each)
	}
	return card, each, err
}

// check is a tool with its name. Its keys are lines of YAML.
type check struct{ name, keys string }

// checks returns the part of the recipe that says what is checked. A model on the whole image needs no tool.
func (req Request) checks(ctx context.Context, card, each Card, out *Recipe) (_ string, err error) {
	modelOf := func(c Card) string {
		switch {
		case !c.Taught:
			return req.Model
		case card.Finds:
			return req.Name + "-" + c.Name
		}
		return req.Name
	}
	first := check{name: card.Name}
	switch {
	case card.Name == "":
		return "", nil
	case card.rules == nil:
		first.keys, err = card.proposeTool(ctx, req, out)
	default:
		first.keys = card.modelKeys(modelOf(card), req)
	}
	switch {
	case each.Name != "":
		return req.regionsAndTools(first, check{each.Name, each.modelKeys(modelOf(each), req)}), err
	case req.needsRegion(card):
		return req.regionsAndTools(first), err
	case card.Name == Kind:
		return first.keys + classForPLC, err
	}
	return first.keys + req.excludedRegions(), err
}

func (req Request) needsRegion(card Card) bool {
	return len(req.Region) > 0 || card.Finds || card.starts != nil
}

// regionsAndTools returns a region and a tool for the first check, and for each check of its objects.
func (req Request) regionsAndTools(first check, ofObjects ...check) string {
	var text strings.Builder
	name := cmp.Or(req.RegionName, first.name)
	area := req.Region
	if len(area) == 0 {
		size := usualSize(req.Sizes)
		area = inspection.Box{X2: float64(size.Width), Y2: float64(size.Height)}.Polygon()
	}
	fmt.Fprintf(&text, "%-30s # nothing else is inspected\n", "regions:")
	fmt.Fprintf(&text, "  - {name: %s, tool: %s, %s}\n", name, first.name, formatArea(area))
	for _, c := range ofObjects {
		fmt.Fprintf(&text, "  - {name: %[1]s, tool: %[1]s, each: %[2]s}\n", c.name, req.eachRule(name))
	}
	text.WriteString("tools:\n")
	for _, c := range append([]check{first}, ofObjects...) {
		fmt.Fprintf(&text, "  %s:\n", c.name)
		for line := range strings.Lines(c.keys) {
			text.WriteString("    " + line)
		}
	}
	return text.String()
}

func (req Request) excludedRegions() string {
	if len(req.Excluded) == 0 {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%-30s # the model is blind here: these may grow, but not shrink\n", "regions:")
	for _, g := range req.Excluded {
		fmt.Fprintf(&text, "  - {name: %s, kind: exclude, %s}\n", g.Name, formatPolygon(g.Polygon))
	}
	return text.String()
}

func (req Request) referenceSection(card Card) string {
	folder := req.Name + "-template"
	switch {
	case !req.HasTemplate:
		return recipe.ReferenceYAML(req.Reference, folder)
	case card.Name == Model:
		shift, margin := float64(maxShiftPx), ""
		if px := req.UnseenMarginPx; px != nil {
			shift = max(shift, math.Ceil(math.Hypot(*px, *px))) // The margin holds along each axis.
			margin = fmt.Sprintf("  unseen_margin_px: %g\n", *px)
		}
		return fmt.Sprintf(
			"reference:\n  folder: %q\n  align: translation\n  max_shift_px: %g\n%s",
			folder,
			shift,
			margin,
		)
	}
	return fmt.Sprintf("reference:\n  folder: %q\n", folder)
}

// imageSection returns the image's size and limits. If teaching has not measured the images, the limits are marked as
// proposed, so that teaching and further good images may replace them.
func (req Request) imageSection(card Card) string {
	needs := card.needs
	// An imported model knows its product only through templates, each of which may show another board.
	needs.TellsNoProduct = needs.TellsNoProduct || card.Name == Model && !req.HasTemplate
	limits := inspection.LimitsFor(req.Good, needs)
	size := usualSize(req.Sizes)
	// The pixels of a region would be wrong in an image of another size.
	if !req.needsRegion(card) && slices.ContainsFunc(req.Sizes, func(s inspection.Size) bool { return s != size }) {
		size = inspection.Size{}
	}
	limits.Size = map[string]inspection.Size{"*": size}
	if len(req.Good) == 0 || req.IsTaught {
		return limits.YAML()
	}
	marks := proto.MapSlice(limits.Numbers(), inspection.ImageLimit.String)
	return limits.YAML() + "  proposed: {" + strings.Join(marks, ", ") + "}\n"
}

func (req Request) scaleLine() string {
	if req.PxPerMM == 0 {
		return ""
	}
	return fmt.Sprintf("px_per_mm: %g\n", req.PxPerMM)
}

// lineSettings returns the keys that say how the product runs on a line.
func (req Request) lineSettings(card, each Card) string {
	const leastScore, leastTaughtScore = 0.05, 0.1
	isTaught := card.Taught || each.Taught
	var text strings.Builder
	if isTaught {
		fmt.Fprintf(&text, "report_at: %g\n", max(leastTaughtScore, req.ScoreFloor))
	} else if card.Name == Model || each.Name == Model {
		fmt.Fprintf(&text, "report_at: %g\n", max(leastScore, req.ScoreFloor))
	}
	if card.detector != "" {
		fmt.Fprintf(&text, "max_candidates: %d\n", inspection.MaxPartBoxes)
	}
	fmt.Fprintf(&text, "budget: %s\n", cmp.Or(req.Budget, defaultBudget))
	if card.rules != nil || each.rules != nil {
		text.WriteString("fallback: REVIEW\n")
	}
	switch {
	case !isTaught || req.HasTemplate: // The editor sets limits from whole images of parts that have passed.
		text.WriteString("keep: {pass: 1MB/s}\n")
	case card.detector != "" || card.Finds:
		text.WriteString("keep: {pass: 1/100}\n")
	default:
		text.WriteString("keep: {pass: 1/100, reduced: true} " +
			"# passed frames: one in 100 at full size, the others as the model saw them\n")
	}
	if isTaught {
		fmt.Fprintf(&text, "%-30s # of the passed frames go to review, to measure escapes\n",
			"spot_check: "+inspection.TaughtSpotCheck)
	}
	return text.String()
}

// usualSize returns the most common of the sizes. Among equally common ones, the first to reach that count wins.
func usualSize(sizes []inspection.Size) (usual inspection.Size) {
	counts := map[inspection.Size]int{}
	for _, size := range sizes {
		if counts[size]++; counts[size] > counts[usual] {
			usual = size
		}
	}
	return usual
}

func formatSize(s inspection.Size) string { return fmt.Sprintf("[%d, %d]", s.Width, s.Height) }

// formatArea returns the key `box` for an upright rectangle, and else the key `polygon`.
func formatArea(p inspection.Polygon) string {
	if b := (inspection.Area{Polygon: p}).Bounds(); slices.Equal(p, b.Polygon()) {
		return fmt.Sprintf("box: [%g, %g, %g, %g]", b.X1, b.Y1, b.X2, b.Y2)
	}
	return formatPolygon(p)
}

func formatPolygon(p inspection.Polygon) string {
	var corners []string
	for _, corner := range p {
		corners = append(corners, fmt.Sprintf("[%g, %g]", corner.X, corner.Y))
	}
	return "polygon: [" + strings.Join(corners, ", ") + "]"
}

// plainName matches the names that YAML reads as text without quotes, apart from its three keywords.
var plainName = regexp.MustCompile(`^[a-z][a-z0-9_-]*$`)

func quoted(name string) string {
	if plainName.MatchString(name) && !slices.Contains([]string{"true", "false", "null"}, name) {
		return name
	}
	return strconv.Quote(name)
}
