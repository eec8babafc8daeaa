package collectioncmd

import (
	"errors"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestTeachRefusesWrongFlagsBeforeItCallsTheNode(t *testing.T) {
	for typed, want := range map[string]string{
		"good":                             "--name",
		"--name=x --recipe=x.yaml good":    "either",
		"--recipe=x.yaml --draft=1 good":   "--draft with --name",
		"--name=x --review-share=0.2 good": "percent sign",
		"--name=x --grade=finest good":     "standard, fine or multiscale",
		"--name=x --box=1,2,3 good":        "left,top,right,bottom",
		"--name=x --pass=red good":         "--classes",
		"--name=x --release --override":    "--reason",
	} {
		cmd := TeachCommand(&cli.App{Out: io.Discard})
		cmd.SilenceErrors = true
		cmd.SilenceUsage = true
		cmd.SetArgs(strings.Fields(typed))
		if err := cmd.Execute(); !errors.Is(err, usage.Err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want a usage error that says %q", typed, err, want)
		}
	}
}

func wantMatch(t *testing.T, got *strings.Builder, want string) {
	t.Helper()
	if !regexp.MustCompile(want).MatchString(got.String()) {
		t.Errorf("got %q, want %s", got.String(), want)
	}
}

func TestCountsComeWithTheirLimits(t *testing.T) {
	for want, report := range map[string]*assayv1.TeachingReport{
		`3 of 30 good parts, so up to 27 in 100.*\n.*is unknown.*\n$`: {GoodParts: 30, FalseCalls: 3},
		`0 of 10 bad parts, so up to 3 in 10.*\n.*too few.* 17 `:      {BadParts: 10, Found: 10},
		`2 of 10 .*\n.*too few.* 34 `:                                 {BadParts: 10, Found: 8},
		`3 of 10 .*\nIt misses over a fifth`:                          {BadParts: 10, Found: 7},
		`0 of 17 .* could be missed.\nThe bad parts only test`:        {BadParts: 17, Found: 17},
		`fewer than 20 good parts`:                                    {GoodParts: 19},
	} {
		var out strings.Builder
		printCounts(&out, report)
		wantMatch(t, &out, want)
	}
}

func TestReportSaysWhichDefectsTheModelCanSee(t *testing.T) {
	var out strings.Builder
	printInspectedArea(&out, &assayv1.TeachingReport{PixelSize: 8, PixelSizeMm: 0.2})
	wantMatch(t, &out, `covers 8.0 px \(0.2 mm\) .* narrower than 24.0 px \(0.6 mm\)`)
	// Enlarging an image adds no detail.
	printInspectedArea(&out, &assayv1.TeachingReport{PixelSize: 0.5})
	wantMatch(t, &out, `covers 0.5 px .* narrower than 3.0 px`)
}

func TestReportNamesTheImagesThatNeedALook(t *testing.T) {
	outlier := assayv1.ImageWarning_IMAGE_WARNING_OUTLIER
	var out strings.Builder
	printFindings(&out, []*screened{
		{Name: "ordinary", Score: 0.3},
		{
			Name:     "belt",
			Score:    0.48,
			Warnings: []assayv1.ImageWarning{outlier, assayv1.ImageWarning_IMAGE_WARNING_WOULD_PASS},
		},
		{Name: "stripes", Score: 0.9, Warnings: []assayv1.ImageWarning{outlier}},
		{Name: "faint", Score: 0.49, Defective: true, Misjudged: true},
		{Name: "scratch", Score: 0.6, Defective: true, SmallDefect: true},
	})
	wantMatch(t, &out, `^\n.*left out.*\n  0.90  stripes\n  0.48  belt\n\n.*would PASS.*\n  0.48  belt\n`+
		`\n.*were missed.*\n  0.49  faint\n\n.*shrink.*\n  0.60  scratch\n$`)
}
