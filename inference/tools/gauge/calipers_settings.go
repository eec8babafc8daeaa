package gauge

import (
	"cmp"

	"github.com/assay-vision/assay/inspection/recipe"
)

type caliperKeys struct {
	// What the calipers see of each pixel. In `yellow_blue`, yellow is bright and blue is dark. In `red_green`, red is
	// bright and green is dark. All greys have the level 128 in both, so that a white reflection is no edge. `object`,
	// `min_contrast`, `grey_outside` and `grey_inside` refer to this channel. With a colour channel, a grey frame is
	// UNDETERMINED. Values: `grey`, `yellow_blue`, `red_green`. Default: `grey`.
	Channel string `yaml:"channel"`
	// Which edge each caliper takes, of those that have the polarity of `object` and reach `min_contrast`. A circle is
	// scanned from the outside in, and a width from both sides. Values: `first`, `last`, `strongest`. Default: `first`.
	Pick string `yaml:"pick"`
	// The weakest edge that counts. The contrast of an edge is the difference between the mean grey levels just before
	// and just behind it. Values: grey values, 2 to 250. Default: 20.
	MinContrast float64 `yaml:"min_contrast"`
	// The share of the calipers whose edge must lie on the fitted line or circle. The tool reports that share as
	// `agreement`. A smaller share is FAIL with the defect `edge_not_found`. Values: percent, 30 to 100. Default: 60,
	// or 100 for a largest or smallest width whose edges are not traced, because that width could lie at any caliper
	// that finds no edge.
	MinAgreement float64 `yaml:"min_agreement"`
	// The inner radius of the ring in which a circle is searched, as a fraction of the outer radius. The outer circle
	// is the largest that fits the box of the region or feature. Values: 0 to 0.98. Default: 0, the whole disc.
	Ring float64 `yaml:"ring"`
	// The number of calipers that search for each edge. Each caliper averages over its share of the edge, but over no
	// more than 12 px, or 3 px if the edge is then traced for `max_deviation`, `two_point_px` or `thread`. Values: 6 to
	// 2000. Default: one for each 5 px, up to 32 for a line and 72 for a circle, or up to 12 and 24 if the edge is
	// traced. A largest or smallest width has one for each 2 px.
	Count int `yaml:"count"`
	// The standard deviation of the Gaussian filter along each caliper. Raise it for a blurred edge. Values: px, 0.5 to
	// 20. Default: 1.5.
	SmoothingPx float64 `yaml:"smoothing_px"`
	// How far a caliper's edge may lie from the fitted shape and still agree. Values: px, 0.5 to 1000. Default: 1 % of
	// the edge's length or of the ring's diameter, but at least 2. A wide ring gets up to 2 %.
	OutlierPx float64 `yaml:"outlier_px"`
	// The point at which a `position` is 0. With this key, the limits stay valid when the region is resized. A
	// position with `masters` needs it. Values: `[x, y]`, in the coordinates of the regions. Default: the lower left
	// corner of the region.
	Datum []float64 `yaml:"datum"`
}

// These are the values of the recipe key `pick`.
const (
	pickFirst     = "first"
	pickLast      = "last"
	pickStrongest = "strongest"
)

// anyObject is the value of the recipe key `object` that accepts edges of both polarities.
const anyObject = "any"

const (
	defaultContrast    = 20
	defaultAgreement   = 60
	leastAgreement     = 30
	defaultSmoothingPx = 1.5
	leastContrast      = 2
	fewestCalipers     = 6
)

// search contains the caliperKeys of one feature. Except for channel, a field is zero if the recipe lacks its key.
type search struct {
	channel                                                 channel
	pick                                                    string
	minContrast, minAgreement, ring, smoothingPx, outlierPx float64
	count                                                   int
}

// parseCalipers reads the key `caliper` of the gauge and of its features. The features and masters must have been read.
func (g *checker) parseCalipers(s recipe.Settings) {
	if !s.Require("caliper", "write caliper: {pick: first}") {
		return
	}
	common := s.Mapping("caliper", caliperKeys{})
	if g.measure != position {
		forbid(common, "datum")
	} else if common.Has("datum") {
		at := common.Numbers("datum", 2, -longest, longest)
		g.datum = new(complex(at[0], at[1]))
	} else if len(g.masters)+len(g.unmeasured) > 0 {
		common.Require("datum", "write the region's lower left corner as [x, y], from which the masters were measured")
	}
	shared := parseSearch(common, search{channel: greyChannel})
	for i := range g.features {
		g.features[i].search = shared
		g.features[i].isTraced = g.maxDeviation > 0 || g.twoPointPx > 0 || g.thread != nil
		g.features[i].isLevel = g.measure == position || g.measure == distance && g.features[i].arcDeg == 0
	}
	if !g.hasBoxes() {
		requireStartShade(s)
		if len(g.features) > 0 && g.features[0].arcDeg == 0 {
			forbid(common, "ring")
		}
	} else if len(g.features) == len(pairKeys) {
		for i, key := range pairKeys {
			of := s.Mapping(key, featureKeys{})
			requireStartShade(of)
			if of.Has("caliper") {
				own := of.Mapping("caliper", caliperKeys{})
				forbid(own, "datum")
				g.features[i].search = parseSearch(own, shared)
			}
		}
	}
}

func parseSearch(s recipe.Settings, inherited search) search {
	if s.Has("ring") {
		inherited.ring = s.Number("ring", 0, 0.98)
	}
	named := s.Choice("channel", string(greyChannel), string(yellowBlue), string(redGreen))
	return search{
		channel:      cmp.Or(channel(named), inherited.channel),
		pick:         cmp.Or(s.Choice("pick", pickFirst, pickLast, pickStrongest), inherited.pick),
		minContrast:  cmp.Or(s.Number("min_contrast", leastContrast, 250), inherited.minContrast),
		minAgreement: cmp.Or(s.Number("min_agreement", leastAgreement, 100), inherited.minAgreement),
		ring:         inherited.ring,
		smoothingPx:  cmp.Or(s.Number("smoothing_px", 0.5, 20), inherited.smoothingPx),
		outlierPx:    cmp.Or(s.Number("outlier_px", 0.5, 1000), inherited.outlierPx),
		count:        cmp.Or(int(s.Number("count", fewestCalipers, 2000)), inherited.count),
	}
}

func requireStartShade(s recipe.Settings) {
	s.Require("grey_outside", "write the grey levels in which each caliper must begin, or [0, 255] for any")
}
