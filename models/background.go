package models

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Background says what a surface model sees around the part. The recipe decides this, but a model works only with the
// background that it was taught with, because any other background looks like a defect to it.
type Background string

// The values of Background, as a manifest spells them.
const (
	BackgroundVisible Background = "visible" // The model sees the pixels of the frame.
	BackgroundMasked  Background = "masked"  // Everything outside reference.mask has one colour.
	BackgroundPainted Background = "painted" // Everything around the part's silhouette has one colour.
)

// BackgroundOf returns the background that a surface model sees if its recipe has the given reference.
func BackgroundOf(ref inspection.ReferenceSpec) Background {
	switch {
	case ref.PaintBackground:
		return BackgroundPainted
	case ref.Align.Locates() && len(ref.Mask) > 0:
		return BackgroundMasked
	}
	return BackgroundVisible
}

// BackgroundIn returns the background that recipe r shows to the named surface model.
func BackgroundIn(r *inspection.Recipe, model string) Background {
	ref := r.Reference
	ref.PaintBackground = slices.ContainsFunc(r.ModelTools(), func(tool string) bool {
		return r.Tool(tool).Model.Name == model && r.PaintsFor(tool)
	})
	return BackgroundOf(ref)
}

// Suits reports whether the named model, which was taught with the background b, can be used in recipe r. An unknown
// background suits every recipe. A mask does not count in a recipe with tools, because their regions usually lie within
// the mask, where it changes no pixel.
func (b Background) Suits(r *inspection.Recipe, model string) bool {
	seen := BackgroundIn(r, model)
	return b == "" || b == seen || len(r.Tools) > 0 && b != BackgroundPainted && seen != BackgroundPainted
}
