package count

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection/recipe"
)

type toneKeys struct {
	// The grey level on a good part. Values: 0 to 255. Required.
	Grey float64 `yaml:"grey"`
	// The smallest share of each object that must have this tone. Values: 0.01 to 1. Default: the tone belongs to the
	// background.
	MinShare float64 `yaml:"min_share"`
}

// tone is one of the few grey levels of which a scene consists, such as that of the foil, the pockets or the tablets.
type tone struct {
	grey float64
	// minShare is the smallest share of an object that must have this tone. It is 0 for a tone of the background.
	minShare float64
}

func (t tone) isObject() bool     { return t.minShare > 0 }
func (t tone) isBackground() bool { return t.minShare == 0 }

// palette lists the tones of a scene. It segments an image by minimum-distance classification, which can separate what
// no single threshold can.
type palette []tone

const maxTones = 5

func parseTones(s recipe.Settings) (p palette) {
	for _, key := range []string{"object", "grey", "threshold"} {
		if s.Has(key) {
			s.Fail(key, "remove it, or remove tones", "the key tones already says how the objects look")
		}
	}
	if s.Len("tones") <= maxTones { // A longer list stays unread, and is refused below.
		for _, keys := range s.Mappings("tones", toneKeys{}) {
			keys.Require("grey", "write the grey level on a good part")
			p = append(p, tone{keys.Number("grey", 0, math.MaxUint8), keys.Number("min_share", 0.01, 1)})
		}
	}
	if !slices.ContainsFunc(p, tone.isObject) || !slices.ContainsFunc(p, tone.isBackground) {
		s.Fail("tones", "give min_share to the tones of the objects, and not to those of the background",
			"it must have 2 to %d tones, of both kinds", maxTones)
	}
	return p
}

// nearest returns the index of the tone that is nearest to a grey level, and their distance.
func (p palette) nearest(grey int) (index int, distance float64) {
	distance = math.Inf(1)
	for i, t := range p {
		if d := math.Abs(t.grey - float64(grey)); d < distance {
			index = i
			distance = d
		}
	}
	return index, distance
}

// inLightOf returns the palette, made brighter or darker by up to lightMargin so that it fits an image best.
func (p palette) inLightOf(h *vision.Histogram) (best palette) {
	const steps = 10
	// On a black background, empty pockets can fit as well as dim tablets do. A change of the light therefore has a
	// cost, which is this many grey levels for each step.
	const stepCost = 0.02
	least := math.Inf(1)
	for step := -steps; step <= steps; step++ {
		lit := slices.Clone(p)
		for i := range lit {
			lit[i].grey = min(lit[i].grey*(1+lightMargin*float64(step)/steps), math.MaxUint8)
		}
		cost := 0.0
		for v, n := range h {
			_, distance := lit.nearest(v)
			cost += n * (distance + stepCost*math.Abs(float64(step)))
		}
		if cost < least {
			least = cost
			best = lit
		}
	}
	return best
}

// withoutTransitions corrects a mask of objects. A blurred edge between two tones passes through the tones between
// them, and so leaves a gap in an object or a thin ring in the background. Both are up to twice the radius wide.
func (p palette) withoutTransitions(m vision.Region, radius float64, size image.Point) vision.Region {
	liesBetweenOthers := func(is func(tone) bool) bool {
		return slices.ContainsFunc(p, func(t tone) bool {
			return is(t) && slices.ContainsFunc(p, func(o tone) bool { return !is(o) && o.grey < t.grey }) &&
				slices.ContainsFunc(p, func(o tone) bool { return !is(o) && o.grey > t.grey })
		})
	}
	if liesBetweenOthers(tone.isBackground) {
		m = m.Close(radius, size)
	}
	if liesBetweenOthers(tone.isObject) { // a morphological opening
		m = m.Erode(radius, size).Dilate(radius, size)
	}
	return m
}

// shares returns the share of the pixels that each tone has. A pixel that is far from every tone counts for none.
func (p palette) shares(h *vision.Histogram) (shares [maxTones]float64) {
	if p == nil {
		return shares
	}
	all := 0.0
	for v, n := range h {
		all += n
		if i, distance := p.nearest(v); distance <= max(lightMargin*p[i].grey, minContrast) {
			shares[i] += n
		}
	}
	for i := range shares {
		shares[i] /= max(all, 1)
	}
	return shares
}

// accepts reports whether a blob has enough of each tone to be an object.
func (p palette) accepts(b blob) bool {
	for i, t := range p {
		if b.toneShares[i] < t.minShare {
			return false
		}
	}
	return true
}
