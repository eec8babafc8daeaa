//go:build acceptance

package text_test

import (
	"fmt"
	"image"
	"image/draw"
	_ "image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	_ "golang.org/x/image/bmp"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// These tests print the figures in benchmarks/print.md. `make eval SUITE=tools` runs them.

func photograph(t *testing.T, path string) inspection.Pixels {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	decoded, _, err := image.Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	grey := image.NewGray(decoded.Bounds())
	draw.Draw(grey, grey.Rect, decoded, image.Point{}, draw.Src)
	size := inspection.Size{Width: grey.Rect.Dx(), Height: grey.Rect.Dy()}
	return inspection.Pixels{Size: size, Channels: 1, Bytes: grey.Pix}
}

func cpuMillis() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}

// tally counts the results of good lines, and of the same lines with a wrong expected text.
type tally struct {
	lines, passed, changed, escapes int
	millis                          float64
}

func (n *tally) String() string {
	return fmt.Sprintf("%d of %d good lines pass, and %d of %d wrong ones; %.1f ms of CPU a line",
		n.passed, n.lines, n.escapes, n.changed, n.millis/float64(n.lines))
}

func checkerFor(t *testing.T, keys, line string) inspection.Checker {
	return tooltest.Recipe(t, tool(fmt.Sprintf("%s, expect: %q", keys, line))).Tools["t"].Checker
}

// add reads a line once, and judges the reading against the right text and the wrong ones. It returns the text read.
func (n *tally) add(t *testing.T, p inspection.Pixels, box image.Rectangle, keys, right string, wrong []string) string {
	crop := &inspection.SavedCrop{
		Of:     inspection.Region{Polygon: inspection.BoxOf(box).Polygon()},
		Luma:   &image.Gray{Pix: p.Bytes[box.Min.Y*p.Width+box.Min.X:], Stride: p.Width, Rect: box.Sub(box.Min)},
		Pixels: p,
	}
	checker := checkerFor(t, keys, right)
	start := cpuMillis()
	output, err := checker.Run(crop)
	if err != nil {
		t.Fatal(err)
	}
	result := checker.Judge(inspection.Observation{Output: output})
	n.millis += cpuMillis() - start
	n.lines++
	if result.Defects == nil && result.Undetermined == "" {
		n.passed++
	} else {
		t.Logf("  %d, %s: %s: %s", n.lines, right, result.Defects[0].Class, result.Defects[0].Detail)
	}
	for i, line := range wrong {
		// If the right text has passed, little probability is left for the wrong ones, so a sample of them will do.
		if result.Defects == nil && i%9 != n.lines%9 {
			continue
		}
		n.changed++
		if checkerFor(t, keys, line).Judge(inspection.Observation{Output: output}).Defects == nil {
			n.escapes++
			t.Logf("  %s passes as %s", right, line)
		}
	}
	return result.Values[0].Text
}

// changed returns every text in which one character of the set is replaced by another. It leaves fields alone.
func changed(line, set string) (all []string) {
	fixed, _, _ := strings.Cut(line, "{")
	for i, r := range fixed {
		for _, other := range set {
			if other != r && strings.ContainsRune(set, r) {
				all = append(all, line[:i]+string(other)+line[i+1:])
			}
		}
	}
	return all
}

const digits, noKeys = "0123456789", "verify_signs: false"

// defaults states only a key's default value, so that the expected line decides whether signs are verified.
const defaults = "pass_at: 0.9"

// Each wrong print lacks the sign or the point of its expected line.
func TestPrintOfSignedNumbers(t *testing.T) {
	testenv.Need(t, load(lot))
	for _, keys := range []string{noKeys, defaults} {
		var lines, stopped, escapes int
		for _, format := range []string{"DOSE %d.5 MG", "NET 0,%d L", "KEEP -%d C", "SPH +%d.25"} {
			for number := 1; number < 40; number += 4 {
				right := fmt.Sprintf(format, number)
				wrong := strings.NewReplacer(".", "", ",", "", "-", "", "+", "").Replace(right)
				passes := func(shown string) bool {
					f := tooltest.Frame{Pixels: tooltest.Render(width, height, label(t, shown))}
					got := f.Judge(t, wholeLabel, tool(fmt.Sprintf("%s, expect: %q", keys, right)))
					return got.Verdict == inspection.Pass
				}
				lines++
				if !passes(right) {
					stopped++
				}
				if passes(wrong) {
					escapes++
				}
			}
		}
		t.Logf("%s: %d of %d good prints are stopped, and %d of %[3]d wrong ones pass", keys, stopped, lines, escapes)
		if keys == defaults && escapes > 0 {
			t.Error("MISSED: no wrong print may pass by default")
		}
	}
}

func TestPrintOnCans(t *testing.T) {
	testenv.Need(t, load(lot))
	files, _ := filepath.Glob(filepath.Join(testenv.DataDir(t), "photos/cans/*.bmp"))
	var plain, searched tally
	for _, file := range files {
		p := photograph(t, file)
		for i, box := range []image.Rectangle{image.Rect(222, 164, 380, 195), image.Rect(222, 192, 380, 222)} {
			line := []string{"20170825", "36217:{digits:2}"}[i]
			keys := fmt.Sprintf(
				"verify_signs: true, search_px: 30, search_deg: 12, lines_above: %d, lines_below: %d",
				i,
				1-i,
			)
			plain.add(t, p, box, noKeys, line, changed(line, digits))
			searched.add(t, p, box, keys, line, changed(line, digits))
		}
	}
	t.Logf("fixed boxes: %v", &plain)
	t.Logf("with the search: %v, or %.2f times as much", &searched, searched.millis/plain.millis)
	if searched.passed < 16 || searched.escapes > 0 {
		t.Error("MISSED: at least 16 good lines must pass, and no wrong one")
	}
}

func TestPrintOnBottlesAndPacks(t *testing.T) {
	testenv.Need(t, load(lot))
	dir := filepath.Join(testenv.DataDir(t), "text")
	table, err := os.ReadFile(filepath.Join(dir, "expected.csv"))
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^([bp].*?),([^\r\n]*)`).FindAllStringSubmatch(string(table), -1)
	pointInNumber := regexp.MustCompile(`\d ?[.,] ?\d`)
	const search = "search_px: %d, search_deg: 10"
	for _, c := range []struct {
		keys    string
		degrees float64
		least   int
	}{
		{noKeys, 0, 62},
		{defaults, 0, 62},
		{"verify_signs: true", 0, 62},
		{"join_dots: true", 0, 62},
		{search, 0, 62},
		{search + ", verify_signs: true, join_dots: true, alike: UV", 0, 62},
		{noKeys, 5, 0},
		{search, 5, 56},
	} {
		t.Run(fmt.Sprint(c.keys, " at ", c.degrees), func(t *testing.T) {
			var n tally
			var points, pointsRead int
			for _, row := range rows {
				p := photograph(t, filepath.Join(dir, row[1]))
				box := image.Rect(0, 0, p.Width, p.Height)
				if c.degrees != 0 {
					p, box = slanted(p, c.degrees)
				}
				var wrong []string
				if c.least > 0 {
					wrong = changed(row[2], digits)
				}
				read := n.add(t, p, box, strings.Replace(c.keys, "%d", fmt.Sprint(box.Dy()), 1), row[2], wrong)
				printed := len(pointInNumber.FindAllString(row[2], -1))
				points += printed
				pointsRead += min(len(pointInNumber.FindAllString(read, -1)), printed)
			}
			t.Logf("%v; %d of %d points between digits are read", &n, pointsRead, points)
			if n.passed < c.least || 200*n.escapes > n.changed {
				t.Errorf("MISSED: at least %d good lines must pass, and at most 1 wrong one in 200", c.least)
			}
		})
	}
}

// slanted puts a line on a larger sheet of its median grey, turns it, and moves it down by half its height. The box is
// where the line was before.
func slanted(p inspection.Pixels, degrees float64) (_ inspection.Pixels, box image.Rectangle) {
	line := vision.Raster{Pix: p.Bytes, W: p.Width, H: p.Height, Channels: 1}
	sheet, margin := vision.HistogramOf(p.Bytes).Quantile(0.5), 2*p.Height
	box = line.Bounds().Add(image.Pt(margin, margin))
	return moved(box.Max.X+margin, box.Max.Y+margin, func(x, y float64) float64 {
		if !image.Pt(int(x), int(y)).In(box) {
			return float64(sheet)
		}
		return line.At(x-float64(margin), y-float64(margin))
	}, degrees, complex(0, float64(p.Height)/2)), box
}

// Each letter and digit is printed six times, among other neighbours each time.
func TestPrintOnDotFonts(t *testing.T) {
	testenv.Need(t, load(lot))
	const distinct = digits + "ABCDEFGHJKLMNPQRSTUVWXYZ"
	fold := strings.NewReplacer("O", "0", "I", "1", " ", "").Replace
	for _, font := range []dotFont{font5x5, font5x7, {3, 7, 9}} {
		var escapes []int
		for _, keys := range []string{noKeys, "join_dots: true", "join_dots: true, search_px: 30, search_deg: 10"} {
			var n tally
			confusions := map[string]int{}
			random, all := rand.New(rand.NewPCG(1, 2)), []byte(distinct+"IO")
			for range 6 {
				random.Shuffle(len(all), func(i, k int) { all[i], all[k] = all[k], all[i] })
				for line := range slices.Chunk(all, 6) {
					box := image.Rect(0, 0, 50*(font.columns+1)+30, 9*font.rows)
					p := tooltest.Render(
						box.Dx(),
						box.Dy(),
						font.print(t, 20, float64(2*font.rows)+2.5, "LOT "+string(line)),
					)
					want := fold("LOT" + string(line))
					read := n.add(t, p, box, keys, want, changed(want, distinct)[3*(len(distinct)-1):])
					got := []rune(fold(strings.ToUpper(read)))
					if len(got) != len(want) {
						confusions["another length"]++
						continue
					}
					for i, r := range want {
						if got[i] != r {
							confusions[fmt.Sprintf("%c as %c", r, got[i])]++
						}
					}
				}
			}
			t.Logf("%d x %d, %s: %v; %v", font.columns, font.rows, keys, &n, confusions)
			escapes = append(escapes, n.escapes)
		}
		if escapes[1] > escapes[0] {
			t.Error("MISSED: joining the dots must not let more wrong lines pass")
		}
	}
}
