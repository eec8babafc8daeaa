package inspection

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
)

// Cell is a place in a region that repeats in rows and columns. Both count from 1, at the top left of the template.
// The zero value stands for a region that does not repeat.
//
// Only the region's name carries the cell, so that it reaches every record, message and client. See ADR 0126.
type Cell struct{ Row, Column int }

// Name returns the name of this cell of a repeated region, such as pocket-r2c3.
func (c Cell) Name(region string) string { return fmt.Sprintf("%s-r%dc%d", region, c.Row, c.Column) }

var cellSuffix = regexp.MustCompile(`.-r([1-9]\d{0,2})c([1-9]\d{0,2})$`)

// CellOf returns the cell that a region's name ends with, or the zero value.
func CellOf(region string) (c Cell) {
	if match := cellSuffix.FindStringSubmatch(region); match != nil {
		c.Row, _ = strconv.Atoi(match[1])
		c.Column, _ = strconv.Atoi(match[2])
	}
	return c
}

// FromFirstCell moves a point from the first cell of a repeated region into this one. The point moves by whole pixels,
// so that all cells give crops of one size. A tool uses it for those of its settings that are places in its region.
func (g Region) FromFirstCell(p Point) Point {
	return Point{X: p.X + math.Round(g.Offset.X), Y: p.Y + math.Round(g.Offset.Y)}
}
