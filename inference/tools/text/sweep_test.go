package text_test

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inference/tools/text"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

const (
	width, height = 320, 48
	paper, ink    = 200, 30
	wholeLabel    = "box: [0, 0, 320, 48]"
	lot           = `expect: "LOT 20394725"`
	lineEnd       = 273 // lineEnd is the x coordinate at which the printed text ends, in pixels.
)

var runtime = sync.OnceValues(func() (*runtimes.Runtime, error) {
	return runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
})

// tool returns the YAML for a text tool with the given settings. The tool uses the real text recognition model, which
// scripts/text-model.sh installs.
func tool(keys string) string {
	return fmt.Sprintf("text: {%s, model_dir: %q}", keys, os.Getenv("ASSAY_TEST_TEXT_MODEL"))
}

func load(keys string) error {
	const yaml = "{name: a, budget: 1s, image: {size: any}, regions: [{name: r, tool: t, %s}], tools: {t: {%s}}}"
	r, err := recipe.Parse("a.yaml", fmt.Appendf(nil, yaml, wholeLabel, tool(keys)), nil)
	if err != nil {
		return err
	}
	networks, err := runtime()
	if err != nil {
		return err
	}
	return r.Tools["t"].Checker.Load(networks)
}

// label renders a line of text, and returns a function that gives the grey level at each point.
func label(t testing.TB, line string) func(x, y float64) float64 {
	t.Helper()
	coverage, err := parts.Print(line, width, height)
	if err != nil {
		t.Fatal(err)
	}
	return func(x, y float64) float64 { return paper + (ink-paper)*float64(coverage.GrayAt(int(x), int(y)).Y)/255 }
}

func judge(t testing.TB, p inspection.Pixels) tooltest.Ruling {
	return tooltest.Frame{Pixels: p}.Judge(t, wholeLabel, tool(lot))
}

func TestSweepsOfPrint(t *testing.T) {
	testenv.Need(t, load(lot))
	good := label(t, "LOT 20394725")
	covered := func(covers func(x, y, size float64) bool) func(tooltest.Step) inspection.Pixels {
		return func(s tooltest.Step) inspection.Pixels {
			return tooltest.Render(width, height, func(x, y float64) float64 {
				if covers(x, y, s.Size) {
					return s.Shade + s.Ground(x, y)
				}
				return good(x, y) + s.Ground(x, y)
			})
		}
	}
	wiped := covered(func(x, _, size float64) bool { return x < lineEnd && x > lineEnd-size })
	blot := covered(func(x, y, radius float64) bool { return math.Hypot(x-lineEnd-radius, y-24) < radius })
	empty := func(ground tooltest.Ground) inspection.Pixels {
		return wiped(tooltest.Step{Size: width, Shade: paper, Ground: ground})
	}
	tooltest.RunSweeps(
		t,
		tooltest.Subject{Judge: judge, Empty: empty},
		tooltest.Sweep{
			Fault:  "wiped",
			Sizes:  []float64{8, 20, 60},
			Beyond: 20,
			Shades: []float64{paper, ink},
			Draw:   wiped,
		},
		tooltest.Sweep{
			Fault:  "blot",
			Sizes:  []float64{10, 20, 90},
			Beyond: 10,
			Shades: []float64{ink, 110},
			Draw:   blot,
		},
	)
}

func TestLineThatTheModelCannotReadIsRefused(t *testing.T) {
	testenv.Need(t, load(lot))
	for keys, want := range map[string]string{
		`expect: "ДО 12"`:                      `"ДО"`,
		`expect: "SỬ {lot}"`:                   `"Ử"`,
		`expect: "{date}", date_format: YYYYг`: `"г"`,
	} {
		if err := load(keys); !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want a refusal that names %s", keys, err, want)
		}
	}
	if err := load(`expect: "批号：{lot} Größe 5 € {date} {time}", date_format: YDDD, offset_months: 18`); err != nil {
		t.Error(err)
	}
}

func TestUnknownLetterIsNotTakenForAbsent(t *testing.T) {
	testenv.Need(t, load(lot))
	for _, line := range []string{"LOT Д20394725", "LOT 2039Ж4725", "LOT 20394725Я"} {
		if got := judge(t, tooltest.Render(width, height, label(t, line))); got.Verdict == inspection.Pass {
			t.Errorf("%s passes as LOT 20394725", line)
		}
	}
	upright := label(t, "LOT 20394725 ■")
	down := tooltest.Frame{Pixels: tooltest.Render(height, width, func(x, y float64) float64 {
		return 255 - upright(y, height-x)
	})}
	got := down.Judge(t, "box: [0, 0, 48, 320]", tool(lot+", direction_deg: 90"))
	got.Want(t, inspection.Review, text.ClassUnexplainedInk)
}

func TestStrokesOfInkDoNotPass(t *testing.T) {
	testenv.Need(t, load(lot))
	good := label(t, "LOT 20394725")
	for name, covers := range map[string]func(x, y float64) bool{
		"a streak after the line": func(x, y float64) bool { return x > lineEnd+2 && math.Abs(y-24) < 5 },
		"a stroke through it":     func(_, y float64) bool { return math.Abs(y-24) < 1 },
	} {
		got := judge(t, tooltest.Render(width, height, func(x, y float64) float64 {
			if covers(x, y) {
				return ink
			}
			return good(x, y)
		}))
		if got.Verdict == inspection.Pass {
			t.Errorf("%s passes", name)
		}
	}
}

func TestSurroundingsOfGoodPrintAreNoInk(t *testing.T) {
	testenv.Need(t, load(lot))
	good := label(t, "LOT 20394725")
	darkWhere := func(isDark bool) float64 {
		if isDark {
			return 0.2
		}
		return 1
	}
	for name, light := range map[string]func(x, y float64) float64{
		"a curved pack":    func(x, _ float64) float64 { return math.Cos((x - 160) / 160) },
		"the label's edge": func(x, _ float64) float64 { return darkWhere(x > 300) },
		"a narrow margin":  func(x, _ float64) float64 { return darkWhere(x > lineEnd+8) },
		"a speck":          func(x, y float64) float64 { return darkWhere(math.Hypot(x-290, y-20) < 3) },
		"a printed frame": func(x, y float64) float64 {
			return darkWhere(math.Abs(max(math.Abs(x-160)-135, math.Abs(y-24)-21)) < 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := tooltest.Render(width, height, func(x, y float64) float64 { return good(x, y) * light(x, y) })
			judge(t, p).Want(t, inspection.Pass, "")
		})
	}
}
