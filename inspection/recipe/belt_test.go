package recipe

import (
	"reflect"
	"strings"
	"testing"
)

const (
	recipeWithoutBelt = "name: eggs\nmodel: eggs\nimage: {size: [96, 96]}\nclasses: {'*': {review_at: 0.5}}\nbudget: 1s\n"
	leastBelt         = "belt: {model: a-belt@2, frame_px: [1280, 720], direction: down, max_speed_px: 300,\n" +
		"  part_px: [60, 70], window_px: [96, 96], image: {min_mean: 20}\n}\n"
)

func TestBeltHasDefaultsAndSurvivesBeingWritten(t *testing.T) {
	r, err := Parse("", []byte(leastBelt+recipeWithoutBelt), nil)
	if err != nil {
		t.Fatal(err)
	}
	if b := r.Belt; b.Line != 360 || b.Box.Dx() != 1280 || b.SmallSize.Width != 640 || r.Models()[1] != b.Detector {
		t.Errorf("got %+v with the models %v", b, r.Models())
	}
	r.Belt.Line = 300
	for _, text := range []string{recipeWithoutBelt, leastBelt + recipeWithoutBelt, recipeWithoutBelt + leastBelt} {
		edited, err := SetBelt([]byte(text), BeltYAML(r.Belt))
		if err != nil {
			t.Fatal(err)
		}
		if again, _ := Parse("", edited, nil); !reflect.DeepEqual(again.Belt, r.Belt) {
			t.Errorf("got %+v from:\n%s", again.Belt, edited)
		}
	}
}

func TestBeltIsRefusedWithItsCause(t *testing.T) {
	for _, c := range []struct{ want, old, with string }{
		{"one camera", "budget", "views: [top, side]\nbudget"},
		{"no ejector", "budget", "eject_only: true\nbudget"},
		{"image.size is", "window_px: [96, 96]", "window_px: [80, 80]"},
		{"does not fit", "[60, 70]", "[60, 170]"},
		{"beyond the frame", "direction", "box: [0, 0, 1300, 700], direction"},
		{"belt.line_px", "direction", "line_px: 900, direction"},
		{"belt.direction", "down", "sideways"},
	} {
		_, err := Parse("", []byte(strings.Replace(leastBelt+recipeWithoutBelt, c.old, c.with, 1)), nil)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q: got %v, want %q", c.with, err, c.want)
		}
	}
}

func TestPortableRenamesTheBeltsDetector(t *testing.T) {
	text, err := Portable([]byte(leastBelt+recipeWithoutBelt), Renaming{Models: map[string]string{"a-belt": "b"}})
	if err != nil || !strings.Contains(string(text), "b@2") {
		t.Errorf("got %v:\n%s", err, text)
	}
}
