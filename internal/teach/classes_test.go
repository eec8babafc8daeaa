package teach

import (
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/proto"
)

func TestBadPartIsNoExampleOfAPassingClass(t *testing.T) {
	r := &inspection.Recipe{Classifier: &inspection.ClassifierRules{Classes: []inspection.SortClass{
		{Name: "screw", Number: 1, Pass: true},
		{Name: "hole", Number: 2},
	}}}
	item := func(id string, kind inspection.TestKind, number int) inspection.TestItem {
		return inspection.TestItem{
			ID:      id,
			Kind:    kind,
			Image:   inspection.ImageInfo{State: inspection.ImageKept},
			Classes: []inspection.ClassLabel{{Region: inspection.WholeImage, Number: number}},
		}
	}
	req := Request{choice: choice{judgedBad: map[string]bool{"scrapped": true, "hole": true}}}
	chosen, notes := classifier{}.chooseImages(r, req, []inspection.TestItem{
		item("screw", inspection.TestGood, 1),
		item("hole", inspection.TestDefect, 2),
		item("scratched", inspection.TestDefect, 1),
		item("scrapped", inspection.TestGood, 1),
		item("removed", inspection.TestGood, 3),
	})
	got := proto.MapSlice(chosen, inspection.TestItem.Name)
	if !slices.Equal(got, []string{"screw", "hole"}) || len(notes) != 2 || !strings.Contains(notes[1], "scrapped") {
		t.Errorf("got %q with the notes %q", got, notes)
	}
}

func TestLimitOfExamplesKeepsEveryImage(t *testing.T) {
	var all []worker.Example
	for _, id := range []inspection.ResultID{"a", "b"} {
		for _, region := range []string{"1", "2", "3"} {
			all = append(all, worker.Example{Frame: worker.Frame{ID: id, Region: region}})
		}
	}
	all[5].Origin.Class = "rare"
	leftOut := omissions{}
	got := proto.MapSlice(limitExamples(all, 3, leftOut), worker.Example.Key)
	if !slices.Equal(got, []string{"a/1", "a/2", "b/1", "b/3"}) || len(leftOut) != 1 {
		t.Errorf("got %q, and left out %v", got, leftOut)
	}
}
