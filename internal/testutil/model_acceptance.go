//go:build acceptance

package testutil

import "github.com/assay-vision/assay/models/modeltest"

// defaultModels is the shipped board model, because the acceptance tests report figures for it.
var defaultModels = modeltest.Dir
