package recipe_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func TestSetLimitKeepsTheLayout(t *testing.T) {
	const block = "reference:\n  align: silhouette\n  folder: t\n"
	for text, want := range map[string]string{
		block + "  area_px: [100, 110] # 100\n":      block + "  area_px: [95, 1200000] # 100\n",
		block + "  area_px:\n    - 100\n    - 110\n": block + "  area_px:\n    - 95\n    - 1200000\n",
		block: "reference:\n  area_px: [95, 1200000]\n  align: silhouette\n  folder: t\n",
		"reference: {align: silhouette, folder: t}\n": "reference: {area_px: [95, 1200000], align: silhouette, folder: t}\n",
	} {
		got, err := recipe.SetLimit([]byte(text+withoutShare), "reference.area_px", 95, 1.2e6)
		if string(got) != want+withoutShare {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	got, err := recipe.SetLimit([]byte("image: {min_mean: 40}\n"+withoutShare), "image.min_mean", 12.5)
	if string(got) != "image: {min_mean: 12.5}\n"+withoutShare {
		t.Errorf("got %q, %v; want the new min_mean", got, err)
	}
	shared := "image: {min_mean: &low 40, min_contrast: *low}\n" + withoutShare
	if _, err := recipe.SetLimit([]byte(shared), "image.min_mean", 12.5); !errors.Is(err, recipe.ErrLayout) {
		t.Errorf("with an alias that would widen a second limit: got %v, want ErrLayout", err)
	}
}

func TestSetObjectKeyChangesOnlyTheNamedRegion(t *testing.T) {
	const text = `name: nuts
tools:
  find: {model: finder, classes: {"*": {ignore: true}}}
  look: {model: nuts, classes: {"*": {review_at: 0.5}}}
regions:
  - {name: belt, tool: find, box: [0, 0, 640, 480]}
  - {name: first, tool: look, each: {of: belt, max: 9, size_px: [64, 64]}} # stays
  - name: second
    tool: look
    each:
      of: belt
      max: 9
image: {size: [640, 480]}
budget: 1s
`
	ranges := []inspection.ObjectRanges{{Limits: map[inspection.ObjectMeasure]inspection.Range{
		inspection.MeasureArea: {Min: 800, Max: 1.2e6},
	}}}
	const written = "ranges: [{area_px: [800, 1200000]}]"
	for _, old := range []string{
		"ranges: [{length_px: [1, 2]}]",
		"ranges:\n        - {area_px: [1, 2]}",
		"ranges:\n      - grey: [1, 2]\n        area_px:\n          - 1\n          - 20",
	} {
		with := func(ranges string) string {
			return strings.Replace(text, "      of: belt", "      "+ranges+" # stays\n      of: belt", 1)
		}
		if got, err := recipe.SetObjectRanges([]byte(with(old)), "second", ranges); string(got) != with(written) {
			t.Errorf("%s: got %v and\n%s", old, err, got)
		}
	}
	for region, want := range map[string]string{
		"first":  strings.Replace(text, "[64, 64]", "[120, 80]", 1),
		"second": strings.Replace(text, "      of: belt", "      size_px: [120, 80]\n      of: belt", 1),
		"belt":   "",
		"absent": "",
	} {
		got, err := recipe.SetObjectKey([]byte(text), region, "size_px", 120, 80)
		if string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %v and\n%s", region, err, got)
		}
	}
}
