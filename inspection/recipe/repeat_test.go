package recipe

import (
	"fmt"
	"image"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func parseRepeated(region string) (*inspection.Recipe, error) {
	const text = `{name: tray, budget: 1s, image: {size: [1000, 800]},
regions: [{name: pocket, tool: t, %s}], tools: {t: {model: m, classes: {"*": {review_at: 0.5}}}}}`
	return Parse("", fmt.Appendf(nil, text, region), nil)
}

func TestRepeatCopiesARegionRowByRow(t *testing.T) {
	r, err := parseRepeated("box: [10, 20, 60, 80], repeat: {rows: 2, columns: 3, pitch_px: [100.4, 70]}")
	if err != nil || len(r.Regions) != 6 {
		t.Fatalf("got %+v, %v; want six regions", r, err)
	}
	g := r.Regions[5]
	if g.Name != "pocket-r2c3" || g.Tool != "t" || g.Rect() != image.Rect(211, 90, 261, 150) {
		t.Errorf("the last cell is %+v", g)
	}
	if got := inspection.CellOf(r.Regions[1].Name); got != (inspection.Cell{Row: 1, Column: 2}) {
		t.Errorf("the second cell is %+v, want row 1, column 2", got)
	}
}

func TestRepeatDividesABoxWithoutGaps(t *testing.T) {
	const text = "box: [3.5, 0, 1000, 800], repeat: {columns: %d, overlap_px: %d}"
	for columns := 1; columns <= 30; columns++ {
		for _, overlap := range []int{0, 7} {
			r, err := parseRepeated(fmt.Sprintf(text, columns, overlap))
			if err != nil {
				t.Fatal(err)
			}
			covered := r.Regions[0].Rect()
			for _, g := range r.Regions[1:] {
				if covered.Max.X-g.Rect().Min.X < overlap || g.Rect().Size() != r.Regions[0].Rect().Size() {
					t.Errorf("%d columns, overlap %d: %v follows %v", columns, overlap, g.Rect(), covered)
				}
				covered = covered.Union(g.Rect())
			}
			if covered != image.Rect(3, 0, 1000, 800) {
				t.Errorf("%d columns, overlap %d: the cells cover %v", columns, overlap, covered)
			}
		}
	}
}

func TestRepeatReportsEachFaultOnce(t *testing.T) {
	const box = "box: [0, 0, 200, 200], "
	const twin = "}, {name: pocket-r2c1, tool: t, box: [0, 0, 9, 9]"
	for want, region := range map[string]string{
		"exactly one of":              box + "repeat: {rows: 2}",
		"not a pair":                  box + "repeat: {rows: 2, pitch_px: 5}",
		"on top of each other":        box + "repeat: {rows: 2, pitch_px: [50, 0]}",
		"reaches beyond the image":    box + "repeat: {rows: 9, pitch_px: [0, 200]}",
		"less overlap":                box + "repeat: {rows: 2, overlap_px: 300}",
		"400 have a tool":             box + "repeat: {rows: 20, columns: 20, overlap_px: 0}",
		"over 1024 regions":           box + "repeat: {rows: 256, columns: 256, pitch_px: [1, 1]}",
		`"pocket-r2c1" appears twice`: box + "repeat: {rows: 2, overlap_px: 0}" + twin,
		"a polygon cannot be divided": "polygon: [[0, 0], [90, 0], [0, 90]], repeat: {rows: 2, overlap_px: 0}",
	} {
		if _, err := parseRepeated(region); err == nil || strings.Count(err.Error(), want) != 1 {
			t.Errorf("%s: got %v, want %q once", region, err, want)
		}
	}
}
