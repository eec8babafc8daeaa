// Package tools registers every kind of region tool. A program that reads recipes imports it.
//
// Each kind is a folder here, behind inspection.Checker. The command line checks recipes too, so a kind must build
// without cgo. See "Adding a tool" in CONTRIBUTING.md.
package tools

import (
	_ "github.com/assay-vision/assay/inference/tools/brightness"
	_ "github.com/assay-vision/assay/inference/tools/code"
	_ "github.com/assay-vision/assay/inference/tools/colour"
	_ "github.com/assay-vision/assay/inference/tools/count"
	_ "github.com/assay-vision/assay/inference/tools/gauge"
	_ "github.com/assay-vision/assay/inference/tools/model"
	_ "github.com/assay-vision/assay/inference/tools/text"
)
