package autolimit

import (
	"context"

	"github.com/assay-vision/assay/inspection"
)

// Fitter is an Adjustable that offers candidates for the settings that are not limits, such as the edge that calipers
// take or the range of a colour. The labelled images then choose among the candidates. See ADR 0175.
type Fitter interface {
	Adjustable
	// Candidates returns a short list of changes to the tool's settings. The most plausible candidate comes first,
	// because it wins a tie. Each candidate costs one run of the tool on every labelled image.
	//
	// A candidate need not state limits, because it gets them from the good images before it is judged. It is dropped
	// if the tool refuses its settings, or if it changes a key that may not change.
	Candidates(context.Context, Examples) []inspection.Proposal
}

// Examples is what a Fitter may know when it offers candidates. It lacks the bad images, which only choose.
type Examples struct {
	// Good contains 1 to 20 of the tool's regions from the good images, in colour if the images have colour. An image
	// may be wrongly labelled, so prefer medians to extremes.
	Good []*inspection.SavedCrop
	// MayChange reports whether a key is still marked as proposed, or is absent and was never proposed. The key is
	// written as in Limit.Min, such as "hue" or "caliper.pick".
	MayChange func(key string) bool
}
