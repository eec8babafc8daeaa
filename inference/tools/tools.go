// Package tools registers all the tools that a recipe can apply to a region of an image, such as a gauge or a code
// reader. Any program that parses recipes must import it.
//
// Each tool is a subpackage that implements inspection.Checker. Tools must build without cgo, because the command-line
// client validates recipes too. See inference/tools/README.md.
package tools

import (
	_ "github.com/assay-vision/assay/inference/tools/brightness"
	_ "github.com/assay-vision/assay/inference/tools/code"
	_ "github.com/assay-vision/assay/inference/tools/colour"
	_ "github.com/assay-vision/assay/inference/tools/colourarea"
	_ "github.com/assay-vision/assay/inference/tools/count"
	_ "github.com/assay-vision/assay/inference/tools/gauge"
	_ "github.com/assay-vision/assay/inference/tools/model"
	_ "github.com/assay-vision/assay/inference/tools/text"
)
