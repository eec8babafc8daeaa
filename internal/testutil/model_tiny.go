//go:build !acceptance

package testutil

import "github.com/assay-vision/assay/models/modeltest"

// defaultModels returns the models.dir of a new node. See WithBoardModel.
var defaultModels = modeltest.TinyDir
