package models

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

const (
	// Undivided is the cell name shared by all regions that are not divided into a grid. See CellOf.
	Undivided = "*"
	// maxCells is the number of indices that fit in one byte.
	maxCells = 256
)

// Cells names the grid cells of a model that inspects an area cell by cell. Each cell has its own memory bank of good
// examples. The first byte of the model's input is an index into Cells, and selects the bank. See ADR 0100.
type Cells []string

// CellOf returns the name of region g in a Cells list: g.Name if g is one cell of a grid, and Undivided otherwise.
// Repeated regions, such as the pockets of a tray, all get Undivided because they should look alike.
func CellOf(g inspection.Region) string {
	if g.Divided {
		return g.Name
	}
	return Undivided
}

// Tag writes the index of the named cell into pixels[0]. This is how the model learns which grid cell a resized crop
// shows. Tag does nothing if c is empty. If c does not contain the cell, the error wraps inspection.ErrInvalid.
func (c Cells) Tag(pixels []byte, cell string) error {
	if len(c) == 0 {
		return nil
	}
	index := slices.Index(c, cell)
	if index < 0 {
		return fmt.Errorf("%w: the model was taught for other cells of a divided area: teach it again",
			inspection.ErrInvalid)
	}
	pixels[0] = byte(index) //nolint:gosec // there are at most maxCells
	return nil
}

// Check verifies that the model was trained on every grid cell that recipe r inspects. If the recipe has several checks
// (tools), pass the result of Recipe.ForTool.
func (c Cells) Check(r *inspection.Recipe) error {
	if len(c) == 0 {
		return nil
	}
	const format = "regions: the model was taught for the cells %s to %s, and does not know %s: teach it again"
	if !slices.ContainsFunc(r.Regions, func(g inspection.Region) bool { return g.Tool != "" }) {
		return fmt.Errorf(format, c[0], c[len(c)-1], "the whole image")
	}
	for _, g := range r.Regions {
		if g.Tool != "" && !slices.Contains(c, CellOf(g)) {
			return fmt.Errorf(format, c[0], c[len(c)-1], g.Name)
		}
	}
	return nil
}

func (d *manifestParser) validateCells(cells Cells, inputs []Input) {
	if len(cells) > maxCells {
		d.errorf("cells", "%d cells: want at most %d", len(cells), maxCells)
	}
	if len(cells) > 0 && (len(inputs) != 1 || inputs[0].Type != Uint8) {
		d.errorf("cells", "a cell's index is passed as a byte of the image: want one input of type uint8")
	}
}
