package models

import (
	"crypto/sha256"
	"fmt"
	"image"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

const (
	// noMask is the CropSpec.Mask of a located part without a mask.
	noMask = "none"
	// digestLength is how many hexadecimal digits of a SHA-256 a CropSpec keeps.
	digestLength = 16
)

// templateKeys returns the sorted keys of the templates with which a region of the given view may be located.
func templateKeys(ref inspection.ReferenceSpec, view string) []string {
	if _, ok := ref.Templates[view]; ok {
		return []string{view}
	}
	return slices.Sorted(maps.Keys(ref.Templates))
}

// withReference returns c with the template and the mask that ref has under the given key. The argument `area` is the
// crop in pixels of the template, and is empty for the whole template.
func (c CropSpec) withReference(ref inspection.ReferenceSpec, key string, area image.Rectangle) CropSpec {
	digest := ref.Templates[key].Digest
	c.Template = digest[:min(len(digest), digestLength)]
	c.Mask = noMask
	mask := slices.DeleteFunc(slices.Clone(ref.Mask), func(a inspection.Area) bool {
		return a.Template != "" && a.Template != key
	})
	if len(mask) > 0 && ref.Align.Locates() {
		c.Mask = maskDigest(mask, ref.MaskMarginPx)
		c.Masked = area.Empty() || !covers(mask, area)
	}
	return c
}

// maskDigest identifies a mask to the nearest pixel, whatever the order of its pieces.
func maskDigest(mask []inspection.Area, marginPx float64) string {
	var pieces []string
	for _, a := range mask {
		pieces = append(pieces, fmt.Sprint(inspection.Polygon(a.Polygon).Map(func(p inspection.Point) inspection.Point {
			return inspection.Point{X: math.Floor(p.X + 0.5), Y: math.Floor(p.Y + 0.5)}
		})))
	}
	slices.Sort(pieces)
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, pieces, math.Round(marginPx))))[:digestLength]
}

// covers reports whether one piece of the mask contains every pixel of the area.
func covers(mask []inspection.Area, area image.Rectangle) bool {
	return slices.ContainsFunc(mask, func(piece inspection.Area) bool {
		inside := 0
		for span := range piece.Spans(area) {
			inside += span.Dx() * span.Dy()
		}
		return inside == area.Dx()*area.Dy()
	})
}

// HasTemplateOf reports whether the given crop is located with the template with which crop c was learned. An unknown
// template is not compared.
func (c CropSpec) HasTemplateOf(given CropSpec) bool {
	return c.Template == "" || given.Template == "" || c.Template == given.Template
}

// HasMaskOf reports whether the given crop has the mask with which crop c was learned. An unknown mask is not compared,
// and neither are two masks that hide nothing of their crops.
func (c CropSpec) HasMaskOf(given CropSpec) bool {
	return c.Mask == "" || given.Mask == "" || c.Mask == given.Mask || !c.Masked && !given.Masked
}

// LacksReference reports whether the crop depends on a template that the manifest does not name. Assay has recorded
// the template since version 0.7.0.
func (c CropSpec) LacksReference() bool {
	return c.Template == "" &&
		!slices.Contains([]string{inspection.AlignNone.String(), locatingObjects, locatingUprightObjects}, c.Locating)
}
