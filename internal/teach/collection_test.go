package teach

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

func TestTeachingTakesTheNewestImagesAndDecisionsDisplaceNoOrdinaryOnes(t *testing.T) {
	var items []inspection.TestItem
	c := choice{decisions: map[string]decision{}}
	add := func(n int, kind inspection.TestKind, format inspection.ImageFormat, isDecision bool) {
		for range n {
			id := fmt.Sprint(len(items))
			image := inspection.ImageInfo{State: inspection.ImageKept, Format: format, SHA256: id}
			items = append(
				items,
				inspection.TestItem{ID: id, Kind: kind, Image: image, At: time.Unix(int64(len(items)), 0)},
			)
			if isDecision {
				c.decisions[id] = decision{regions: []string{""}}
			}
		}
	}
	choose := func(r *inspection.Recipe) (map[group]int, string) {
		chosen, notes := c.chooseTeaching(items, r, "m")
		counts := map[group]int{}
		for _, it := range chosen {
			counts[c.groupOf(it)]++
		}
		return counts, strings.Join(notes, "\n") + "\n"
	}
	add(301, inspection.TestGood, inspection.FormatPNG, false)
	add(101, inspection.TestDefect, inspection.FormatPNG, false)
	add(1, inspection.TestGood, inspection.FormatReduced, false)
	add(199, inspection.TestFalseCall, inspection.FormatPNG, true)
	add(1, inspection.TestFalseCall, inspection.FormatPNG, false)
	add(1, inspection.TestGood, inspection.FormatPNG, true)
	add(1, inspection.TestEscape, inspection.FormatReduced, true)
	counts, notes := choose(&inspection.Recipe{})
	if want := map[group]int{
		chosenBad:  100,
		chosenGood: 300,
		decidedBad: 1,
		addedGood:  200,
	}; !maps.Equal(
		counts,
		want,
	) {
		t.Errorf("got %v images, want %v", counts, want)
	}
	for _, want := range []string{"in all: 0\n", "in all: 301\n", "not kept: 402\n", "in all: 603\n"} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes %q lack %q", notes, want)
		}
	}
	tray := &inspection.Recipe{
		Tools:   map[string]inspection.Tool{"t": {Model: inspection.ModelSelector{Name: "m"}}},
		Regions: slices.Repeat([]inspection.Region{{Tool: "t"}}, 10),
	}
	if counts, _ = choose(tray); !maps.Equal(counts, map[group]int{chosenBad: 75, chosenGood: 75}) {
		t.Errorf("got %v, want 1,500 crops, half of them of ordinary good trays", counts)
	}
	req := Request{items: items[403:], choice: c}
	if err := (surface{}).checkEnough(req); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a model from decisions alone: got %v, want a refusal", err)
	}
}

func TestTeachingAgainDropsNoExampleSilently(t *testing.T) {
	earlier, _ := newPlant(decided("a", "", "false_call"), decided("gone", "", "real")).teach(t, wholeFrames, true)
	for _, name := range []string{"unused", "reserved", "lacking"} {
		earlier = append(earlier, models.TrainingImage{File: name + ".png", Part: []string{"bytes of " + name}})
	}
	p := newPlant(decided("a", "", "false_call"), decided("new", "", "false_call"))
	p.addFile("unused", inspection.TestGood, "")
	p.addFile("reserved", inspection.TestGood, inspection.UseTesting)
	images, notes := p.teach(t, wholeFrames, false, earlier...)
	if got := describe(images); got != "good a, good unused" || images[0].Added || !images[1].Added {
		t.Errorf("got %+v, want the learned file as an ordinary image, and the learned false call", images)
	}
	for _, want := range []string{"for testing: reserved", "seat@1 has learned: result gone, lacking.png"} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes %q lack %q", notes, want)
		}
	}
}

func TestImagesOfOnePartShareAFold(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var req Request
		for i := range rapid.IntRange(10, 40).Draw(t, "frames") {
			it := inspection.TestItem{
				ID:     fmt.Sprint("r", i),
				Serial: fmt.Sprint(rapid.IntRange(0, 60).Draw(t, "serial")),
			}
			it.Image.SHA256 = fmt.Sprintf("%016d", rapid.IntRange(0, 200).Draw(t, "image"))
			req.items = append(req.items, it)
		}
		var task worker.TrainTask
		New(Deps{}).addExamples(&task, req)
		for _, a := range req.items {
			for _, b := range req.items {
				isSame := a.Serial == b.Serial || a.Image.SHA256 == b.Image.SHA256
				if isSame && (task.Parts[a.ID] == "" || task.Parts[a.ID] != task.Parts[b.ID]) {
					t.Fatalf("%s and %s show one part, and are in the groups %v", a.ID, b.ID, task.Parts)
				}
			}
		}
	})
}
