package learn

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
)

func TestTeachingTakesTheNewestWholeImagesWithinItsLimits(t *testing.T) {
	var items []inspection.TestItem
	add := func(n int, kind inspection.TestKind, use inspection.ImageUse, format inspection.ImageFormat) {
		for range n {
			id := fmt.Sprint(len(items))
			image := inspection.ImageInfo{State: inspection.ImageKept, Format: format, SHA256: id}
			at := time.Unix(int64(len(items)), 0)
			items = append(items, inspection.TestItem{ID: id, Kind: kind, Use: use, Image: image, At: at})
		}
	}
	add(301, inspection.TestGood, inspection.UseTeaching, inspection.FormatPNG)
	add(101, inspection.TestDefect, inspection.UseTeaching, inspection.FormatPNG)
	add(1, inspection.TestGood, inspection.UseTeaching, inspection.FormatReduced)
	add(1, inspection.TestGood, inspection.UseTesting, inspection.FormatPNG)
	add(1, inspection.TestFalseCall, "", inspection.FormatPNG)
	add(1, inspection.TestUndecided, inspection.UseTeaching, inspection.FormatPNG)
	chosen, notes := chooseTeaching(items, &inspection.Recipe{}, "m")
	if len(chosen) != 400 || len(notes) != 2 || !strings.HasSuffix(notes[0], "crops: 301, 0") ||
		!strings.HasSuffix(notes[1], "not kept: 402") {
		t.Errorf("got %d images and the notes %q", len(chosen), notes)
	}
	tray := &inspection.Recipe{
		Tools:   map[string]inspection.Tool{"t": {Model: inspection.ModelSelector{Name: "m"}}},
		Regions: slices.Repeat([]inspection.Region{{Tool: "t"}}, 10),
	}
	chosen, _ = chooseTeaching(items, tray, "m")
	if set := testset.NewSet("tray", chosen); set.Good() != 75 || set.Defective() != 75 {
		t.Errorf("got %v, want 1,500 crops, half of them of good trays", set.Counts)
	}
}

func TestLearningKeepsTheShareOfAChosenThreshold(t *testing.T) {
	for _, tc := range []struct {
		lineParts, flagged int
		chosen, share      float64
	}{
		{201, 50, 0.3505, 0.2488},
		{201, 1, 0.3995, 0.005},
		{201, 0, 0.7, 0.001},
		{49, 7, 0.455, 0.3334},
		{49, 1, 0.515, 0.0477},
		{0, 0, 0.7, 0.001},
	} {
		s := newScene()
		s.line.parts = s.line.parts[:tc.lineParts]
		s.line.stated = tc.share
		s.lifted = tc.chosen
		got := s.threshold(s.Draft)
		if flagged := countFrom(s.score(s.Draft).good, got); flagged != tc.flagged || got > 0.53 {
			t.Errorf("%+v: got the threshold %g, which flags %d", tc, got, flagged)
		}
	}
}
