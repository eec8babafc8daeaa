package count

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"image"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

var _ inspection.Assistant = checker{}

var faultCodes = map[string]string{
	notRound:    "not_round",
	otherGrey:   "other_grey",
	hollow:      "hollow",
	otherShape:  "other_shape",
	otherColour: "other_colour",
	tooSmall:    "too_small",
	foreign:     "other_grey",
}

// maxMarks limits the number of outlines, to keep the web page responsive.
const maxMarks = 2000

// Sketch outlines each blob that was found. A valid object is labelled with its number, and any other blob with what is
// wrong with it.
func (c checker) Sketch(crop *inspection.SavedCrop, output any) []inspection.Mark {
	if found, _ := output.(census); !found.refusal.IsZero() {
		return nil
	}
	crop, _ = c.correction.apply(crop)
	return c.outlines(pictureOf(crop))
}

func (c checker) outlines(crop *picture) (marks []inspection.Mark) {
	number := 0
	c.visitBlobs(crop, func(b blob, pixels vision.Region) {
		fault, _, _ := strings.Cut(b.fault, ":")
		mark := inspection.Mark{Role: inspection.MarkRejected, Label: cmp.Or(faultCodes[b.fault], faultCodes[fault])}
		if b.fault == "" {
			number++
		}
		switch {
		case len(marks) == maxMarks:
			return
		case b.fault != "":
		case float64(b.area) < c.minArea:
			mark.Label = "too_small"
		case float64(b.area) > c.maxArea:
			mark.Label = "too_large"
		default:
			mark = inspection.Mark{Role: inspection.MarkObject, Label: strconv.Itoa(number)}
		}
		mark.Points = inspection.Polygon(pixels.Outline()).Map(crop.ToFrame)
		marks = append(marks, mark)
	})
	return marks
}

const (
	// areaMargin widens the suggested area limits, to 15 % below the smallest object on the good part and 15 % above
	// the largest.
	areaMargin = 0.15
	// lightMargin is the fraction by which the lighting may vary. noiseMargin is an extra margin in grey levels, which
	// matters for very dark objects.
	lightMargin, noiseMargin = 0.25, 5
	// minProposedArea is the smallest object area, in pixels, for which settings are proposed. Smaller blobs are
	// assumed to be surface texture.
	minProposedArea = 30
	// These are the limits for calling an object round. Roundness is area / (π/4 * d²), where d is the longer side of
	// the bounding box. A disc scores 1, two touching discs at most 0.69, and an upright square 1.27.
	minRoundness, maxRoundness = 0.72, 1.12
)

// Propose suggests settings from a good part, assuming that the region's border shows the background. It never fixes
// the threshold, because a fixed threshold loses objects when the light changes. If the image can be read in several
// ways, it asks which outline is that of an object.
//
// It corrects uneven light if the background can be fitted, and ignores rails only if nothing else can be proposed.
func (c checker) Propose(ctx context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	refusal := errNoContrast
	var open []inspection.Question
	var searched []byte
	for _, wanted := range []correction{{shading: true}, {}, {shading: true, maxRailArea: maxArea}} {
		corrected, used := wanted.apply(good.SavedCrop)
		if used == (correction{}) && used != wanted {
			continue
		}
		// A strip with holes crosses the region too, but must not be taken for a rail.
		if wanted.maxRailArea > 0 && (used.maxRailArea == 0 || open != nil) {
			break
		}
		luma := vision.FromGray(corrected.Luma).Pix
		if bytes.Equal(luma, searched) { // In even light, the correction changes nothing.
			continue
		}
		searched = luma
		crop := pictureOf(corrected)
		threshold, darkMean, brightMean := crop.histogram.Otsu()
		if brightMean-darkMean < minContrast {
			continue
		}
		background := crop.border().Histogram(crop.Luma).Quantile(0.5)
		s := search{crop: crop, bright: background <= threshold, background: float64(background)}
		switch readings := s.readings(ctx, crop.histogram); {
		case len(readings) > 0 && (readings[0].id != readHoles || c.wantsHoles(good.Interview)):
			return used.addTo(s.propose(readings, good.Interview)), nil
		case len(readings) > 0:
			refusal = errOnlyHoles
			open = []inspection.Question{s.question(readings)}
		case errors.Is(refusal, errNoContrast):
			refusal = errNoObjects
		}
	}
	if good.Interview != nil {
		good.Interview.Questions = append(good.Interview.Questions, open...)
	}
	return nil, refusal
}

var (
	errNoContrast = errors.New("nothing stands out from the background: draw the region closer around the objects")
	errNoObjects  = errors.New("the objects are neither round, nor separate and of one size: " +
		"draw the region around whole objects of one kind, on an even background")
	errOnlyHoles = errors.New("only holes can be counted here: if you want to count holes, " +
		"turn on \"Count only what the part encloses\" (enclosed: true) and propose again; " +
		"otherwise draw the region around whole objects of one kind, on an even background")
)

const objectQuestion = "object"

// wantsHoles reports whether the user has asked for holes, in an answer or with the key `enclosed`. Holes that are the
// only reading may be objects on a patch of light, and a further object beside that patch would pass. Propose therefore
// refuses, and leaves its question unanswered, until the user wants holes.
func (c checker) wantsHoles(interview *inspection.Interview) bool {
	return c.enclosed || interview != nil && interview.Answers[objectQuestion] == readHoles
}

// addTo writes the correction that a good part needed into a proposal.
func (c correction) addTo(p inspection.Proposal) inspection.Proposal {
	p["shading_correction"] = nil
	p["max_rail_area_px"] = nil
	if c.shading {
		p["shading_correction"] = true
	}
	if c.maxRailArea > 0 {
		p["max_rail_area_px"] = math.Ceil((1 + areaMargin) * c.maxRailArea)
	}
	return p
}

// question offers each reading as an option.
func (s search) question(readings []reading) inspection.Question {
	q := inspection.Question{ID: objectQuestion, Kind: inspection.QuestionObject}
	for _, r := range readings {
		q.Options = append(q.Options, inspection.QuestionOption{ID: r.id, Marks: r.checker.outlines(s.crop)})
	}
	return q
}

// propose asks which of the readings is right, and returns the settings of that reading.
func (s search) propose(readings []reading, interview *inspection.Interview) inspection.Proposal {
	chosen := readings[0]
	if len(readings) > 1 {
		chosen = readings[interview.Ask(s.question(readings))]
	}
	p := chosen.checker.proposal(len(chosen.objects))
	s.proposeAppearance(chosen.checker, p)
	return p
}

func (c checker) proposal(count int) inspection.Proposal {
	p := inspection.Proposal{
		"object":      "dark",
		"min":         count,
		"max":         count,
		"min_area_px": c.minArea,
		"max_area_px": c.maxArea,
		"grey":        []float64{c.grey.low, c.grey.high},
		"diameter_px": nil,
		"threshold":   nil,
		"fill_holes":  nil,
		"enclosed":    nil,
		"tones":       nil,
	}
	if c.bright {
		p["object"] = "bright"
	}
	if c.tones != nil {
		tones := make([]map[string]float64, len(c.tones))
		for i, t := range c.tones {
			tones[i] = map[string]float64{"grey": t.grey}
			if t.isObject() {
				tones[i]["min_share"] = t.minShare
			}
		}
		p["tones"] = tones
		p["object"] = nil
		p["grey"] = nil
	}
	if c.radius > 0 {
		p["diameter_px"] = 2 * c.radius
	}
	if c.enclosed {
		p["enclosed"] = true
	}
	if c.fillHoles {
		p["fill_holes"] = true
	}
	return p
}

// border returns the first and the last row of the region, and both ends of each other row.
func (p *picture) border() vision.Region {
	var inner vision.Region
	for _, r := range p.domain {
		if r.Y > 0 && r.Y < p.size.Y-1 && r.X2-r.X1 > 2 {
			inner = append(inner, vision.Run{Y: r.Y, X1: r.X1 + 1, X2: r.X2 - 1})
		}
	}
	return p.domain.Difference(inner)
}

// search finds settings for the count tool from the image of a good part. The settings must accept every blob in that
// image as an object.
type search struct {
	crop       *picture
	bright     bool
	background float64 // grey level
}

// run completes c, which says how to segment the image, with the first settings that fit the good part. The reading has
// no objects if no settings fit.
func (s search) run(ctx context.Context, c checker) reading {
	c.grey = anyGrey
	c.maxArea = maxArea
	solid := c.segment(s.crop).foreground
	plain, area := typicalBlob(solid, s.crop.size)
	if area < minProposedArea {
		return reading{}
	}
	if c.enclosed { // Holes do not touch each other, and may differ in size.
		c.minArea = area / 2
		return s.fit(c)
	}
	solid = solid.FillUp()
	filled, filledArea := typicalBlob(solid, s.crop.size)
	// Try several object radii:
	//   - The radius measured with holes filled suits rings and shiny objects.
	//   - The radius measured without filling suits touching objects, because filling also closes the gaps between
	//     them.
	//   - The smaller radii suit objects of mixed sizes.
	//   - A radius of 0 allows any shape.
	for _, radius := range slices.Compact([]float64{filled, plain, 0.85 * filled, 0.7 * filled, 0}) {
		c.radius = math.Floor(radius)
		if radius > 0 && radius < minDiameter/2 || ctx.Err() != nil {
			continue
		}
		c.fillHoles = radius == filled && area < (minSolidShare+areaMargin)*filledArea
		c.minArea = cmp.Or(math.Pi*radius*radius, area) / 2
		if fitted := s.fit(c); len(fitted.objects) > 0 {
			return fitted
		}
	}
	return reading{}
}

// fit tunes c's grey and area limits to the objects on the sample part. On failure, the reading has no objects.
// It iterates, because new limits can change which objects are found.
func (s search) fit(c checker) reading {
	const rounds = 4
	for round := range rounds {
		objects := s.objects(c)
		if len(objects) == 0 {
			break
		}
		smallest := float64(slices.MinFunc(objects, byArea).area)
		largest := float64(slices.MaxFunc(objects, byArea).area)
		if round > 0 && c.minArea <= (1-areaMargin/2)*smallest && (1+areaMargin/2)*largest <= c.maxArea {
			return reading{checker: c, objects: objects}
		}
		if round == 0 && c.tones == nil {
			c.grey = s.levelsOf(objects)
		}
		c.minArea = math.Floor((1 - areaMargin) * smallest)
		c.maxArea = math.Ceil((1 + areaMargin) * largest)
		if c.passesTwoAsOne() || c.grey.low >= c.grey.high {
			break
		}
	}
	return reading{}
}

// objects tries out the settings c, and returns the blobs that they find. It returns nil if any blob is implausible,
// because the settings are then wrong.
func (s search) objects(c checker) (all []blob) {
	inner := s.crop.Luma.Rect.Inset(1)
	suits := true
	var longestWhole, longestCut float64
	c.visitBlobs(s.crop, func(b blob, pixels vision.Region) {
		all = append(all, b)
		suits = suits && b.fault == ""
		length := float64(max(b.bounds.Dx(), b.bounds.Dy()))
		if !b.bounds.In(inner) {
			longestCut = max(longestCut, length)
			return
		}
		longestWhole = max(longestWhole, length)
		roundness := pixels.Area() / (math.Pi / 4 * length * length)
		suits = suits && (c.radius == 0 || minRoundness <= roundness && roundness <= maxRoundness)
	})
	// An object that is cut off by the border should be no longer than a whole object. A longer blob at the border
	// means that these settings mistake background for an object.
	if !suits || longestCut > (1+areaMargin)*longestWhole {
		return nil
	}
	return all
}

// levelsOf returns the range of grey levels of the objects, plus a margin for lighting changes. The range always
// excludes the background's grey level.
func (s search) levelsOf(objects []blob) levels {
	own := levels{low: math.MaxUint8}
	for _, b := range objects {
		own.low = min(own.low, float64(b.lower))
		own.high = max(own.high, float64(b.upper))
	}
	low := max((1-lightMargin)*own.low-noiseMargin, 0)
	high := min((1+lightMargin)*own.high+noiseMargin, math.MaxUint8)
	if s.bright {
		low = max(low, s.background+minContrast/2)
	} else {
		high = min(high, s.background-minContrast/2)
	}
	return levels{math.Floor(low), math.Ceil(high)}
}

// typicalBlob returns the radius and area of a typical blob in m. A blob's radius is that of the largest circle that
// fits inside it. The typical blob has the median radius, with blobs weighted by area.
func typicalBlob(m vision.Region, imageSize image.Point) (radius, area float64) {
	type size struct{ radius, area float64 }
	var sizes []size
	var total float64
	depths := m.Depths(imageSize)
	for _, pixels := range m.Components() {
		var deepest uint32 // Positive numbers sort like their bits, and integers are compared faster.
		for _, r := range pixels {
			for _, depth := range depths[r.Y*imageSize.X:][r.X1:r.X2] {
				deepest = max(deepest, math.Float32bits(depth))
			}
		}
		sizes = append(sizes, size{float64(math.Float32frombits(deepest)), pixels.Area()})
		total += pixels.Area()
	}
	slices.SortFunc(sizes, func(a, b size) int { return cmp.Compare(a.radius, b.radius) })
	for _, s := range sizes {
		if total -= 2 * s.area; total <= 0 {
			return s.radius, s.area
		}
	}
	return 0, 0
}
