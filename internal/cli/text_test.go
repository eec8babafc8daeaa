package cli_test

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/clitest"
)

func TestPrintGridFitsTerminalWidth(t *testing.T) {
	cols := func() []cli.Column {
		return []cli.Column{
			{Name: "ID"},
			{Name: "SERIAL", Width: 12},
			{Name: "CAMERA", DropPriority: 2},
			{Name: "MS", DropPriority: 1},
			{Name: "WHY"},
		}
	}
	rows := func() [][]string {
		return [][]string{
			{strings.Repeat("a", 32), "S-1", "line/station/camera", "1.2", "-"},
			{
				strings.Repeat("b", 32),
				strings.Repeat("long", 9),
				"line/station/camera",
				"10.2",
				strings.Repeat("a sentence ", 30),
			},
		}
	}
	for _, c := range []struct {
		width        int
		camera, time bool
	}{{64, false, false}, {70, false, true}, {120, true, true}, {0, true, true}} {
		var out bytes.Buffer
		a := &cli.App{Out: &out, Width: c.width}
		if err := a.PrintGrid(cols(), rows()); err != nil {
			t.Fatal(err)
		}
		text := out.String()
		if strings.Contains(text, "CAMERA") != c.camera || strings.Contains(text, "MS") != c.time {
			t.Errorf("at %d columns CAMERA must be shown: %v, MS: %v:\n%s", c.width, c.camera, c.time, text)
		}
		for line := range strings.Lines(text) {
			if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); c.width > 0 && n > c.width {
				t.Errorf("a line of %d characters at %d columns: %s", n, c.width, line)
			}
		}
		clitest.Contains(t, text, strings.Repeat("b", 32))
		if c.width == 0 {
			clitest.Contains(t, text, strings.Repeat("long", 9), strings.TrimSpace(strings.Repeat("a sentence ", 30)))
		}
	}
}

func TestControlCharactersDoNotReachTheTerminal(t *testing.T) {
	var out bytes.Buffer
	a := &cli.App{Out: &out, Width: 80}
	if err := a.PrintGrid([]cli.Column{{Name: "A"}, {Name: "B"}}, [][]string{{"\x1b[2J", "tab\there"}}); err != nil {
		t.Fatal(err)
	}
	if strings.ContainsAny(out.String(), "\x1b\t") {
		t.Errorf("got %q, want control characters quoted", out.String())
	}
	clitest.Contains(t, out.String(), `"\x1b[2J"`, `"tab\there"`)
	if got := cli.Sanitize("Prüfling 7 – ok"); got != "Prüfling 7 – ok" {
		t.Errorf("got %s, want what is printable as it is", got)
	}
	if got := cli.OneLine("first\n  second"); got != "first second" {
		t.Errorf("got %q, want one line", got)
	}
}

func TestARowLeavesOutTheNoteOnLighting(t *testing.T) {
	const note = "lighting differs: darker"
	j := inspection.Judgement{Source: inspection.SourceRule, Detail: "too blurred; " + note, LightingNote: note}
	o := camera.Outcome{Reason: inspection.ReasonImageLimits, Answer: &inspection.Answer{Judgement: j}}
	if got, want := cli.OutcomeSummary(o, nil), "IMAGE_LIMITS: too blurred"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestARowSaysWhyAFrameWasNotJudged(t *testing.T) {
	for _, c := range []struct {
		byModel        bool
		called         []string
		reason, detail string
		want           string
	}{
		{true, nil, "", "", "-"},
		{true, []string{"open"}, "DEFECT", "lighting differs: darker", "1 open"},
		{true, []string{"open", "open", "short"}, "DEFECT", "", "2 open, 1 short"},
		{false, []string{"open"}, "DEFECT", "the image before again", "DEFECT: the image before again: 1 open"},
		{true, []string{"open", "open"}, "COUNT", "2 open, 1 may be", "COUNT: 2 open, 1 may be: 2 open"},
		{false, nil, "REFERENCE", "no template\n\"x\"", `REFERENCE: no template "x"`},
		{false, nil, "DEADLINE", "", "DEADLINE"},
	} {
		if got := cli.VerdictSummary(c.byModel, c.called, c.reason, c.detail); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
