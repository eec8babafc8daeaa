package inspection

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
)

// Cell identifies one copy of a region that repeats in a grid, such as one pocket of a blister pack. Row and Column
// start at 1, in the top left of the template image. The zero value means that the region does not repeat.
//
// A Cell is stored as part of the region's name, so that records, messages and clients need no extra field for it (ADR
// 0071).
type Cell struct{ Row, Column int }

// Name returns the name of this cell of a repeated region, such as pocket-r2c3.
func (c Cell) Name(region string) string { return fmt.Sprintf("%s-r%dc%d", region, c.Row, c.Column) }

var cellSuffix = regexp.MustCompile(`.-r([1-9]\d{0,2})c([1-9]\d{0,2})$`)

// CellOf parses the row and column from a region name such as "pocket-r2c3". It returns the zero Cell if the name has
// no such suffix.
func CellOf(region string) (c Cell) {
	if match := cellSuffix.FindStringSubmatch(region); match != nil {
		c.Row, _ = strconv.Atoi(match[1])
		c.Column, _ = strconv.Atoi(match[2])
	}
	return c
}

// FromFirstCell translates p from the first cell of a grid of regions to the matching point in cell g. This lets a
// position in a tool's settings apply to every cell. The offset is rounded to whole pixels, so that all cells give
// crops of the same size.
func (g Region) FromFirstCell(p Point) Point {
	return Point{X: p.X + math.Round(g.Offset.X), Y: p.Y + math.Round(g.Offset.Y)}
}
