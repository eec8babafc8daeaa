package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

func TestCountsComeWithTheirLimits(t *testing.T) {
	for want, parts := range map[string]models.HeldOut{
		`3 of 30 good parts, so up to 27 in 100.*\n.*is unknown`:  {GoodParts: 30, FalseCalls: 3},
		`0 of 10 bad parts, so up to 3 in 10.*\n.*too few.*\n17 `: {BadParts: 10, Found: 10},
		`2 of 10 .*\n.*too few.*\n34 `:                            {BadParts: 10, Found: 8},
		`3 of 10 .*\nIt misses over a fifth`:                      {BadParts: 10, Found: 7},
		`0 of 17 .* could be missed.\n$`:                          {BadParts: 17, Found: 17},
	} {
		var out strings.Builder
		if printCounts(&out, parts); !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("got %q, want %s", &out, want)
		}
	}
}

func TestDefectsThatShrinkAwayAreNamed(t *testing.T) {
	var out strings.Builder
	teachFlags{}.printResolution(&out, &teach.Model{PixelSize: 8, Defects: []teach.LearnedDefect{
		{Name: "dent", Boxes: []inspection.Box{{X2: 3, Y2: 3}}},
		{Name: "scratch", Boxes: []inspection.Box{{X2: 9, Y2: 9}, {X2: 40, Y2: 1.5}}},
		{Name: "unmarked"},
	}}, 40)
	const want = `8.0 camera pixels \(0.2 mm\).*24.0 .*\nWarning.*\n  1.5 px  scratch\nMove the camera`
	if !regexp.MustCompile(want).MatchString(out.String()) {
		t.Errorf("got %q, want %s", &out, want)
	}
}
