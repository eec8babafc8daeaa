package draft

import (
	"github.com/assay-vision/assay/inspection"
)

// Version is one recipe with its models, either as it is active or as a draft would release it.
type Version struct {
	ResolvedRecipe
	Draft  Draft  // Draft is zero for the active version.
	Source Recipe // Source has the recipe's text, and the revision on which an edit of that text is based.
	// Binding is the digest of the recipe's binding to its cameras, on which the measurement of a test image depends.
	Binding string
}

// Amendment is a change to a Version.
type Amendment struct {
	YAML       []byte                // the recipe's new text
	Models     []inspection.ModelRef // the model versions to activate
	By, Reason string
}

// Release is the state of a product after one change to its recipe, its models, or both.
type Release struct {
	Number int // the position in the product's history, from 1
	// Change is the last configuration revision that the release wrote. It gives the author, reason and time.
	Change inspection.ConfigRevision
	Recipe inspection.ConfigRevision
	Models []inspection.ModelRef

	ChecksChanged, ThresholdsChanged, ModelChanged bool
}
