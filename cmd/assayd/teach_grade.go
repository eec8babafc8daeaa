package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// registerChoiceFlags adds the flags that determine the model's grade (standard or fine), input size and threshold.
func (t *teachFlags) registerChoiceFlags(f *pflag.FlagSet) {
	f.DurationVar(&t.cycleTime, "cycle-time", 0,
		"time from one part to the next, such as 1.5s; the model may use half of it (default: asked for, or else 1s)")
	f.IntVar(&t.views, "views", 1, "number of images per part; the cycle time and review share are divided among them")
	f.StringVar(&t.reviewShare, "review-share", "",
		"share of the good parts that may go to review; a larger share finds fainter defects "+
			"(default: 10%, or 5% from 150 good parts on)")
	f.StringVar(&t.grade, "grade", "",
		"standard, or fine, which is slower and misses fewer defects (default: automatic, or standard with --size)")
	f.BoolVar(&t.ignoreColour, "ignore-colour", false,
		"do not compare colours, so that the light may change its colour; "+
			"the model remembers this until you give --ignore-colour=false")
	f.IntVar(&t.size, "size", 0, fmt.Sprintf(
		"side of the model's input in px, %d to %d; larger is slower (default: automatic; with --grade, "+
			"%d for standard and %d for fine)",
		taught.MinSide,
		taught.MaxSide,
		taught.Standard.DefaultSide(),
		taught.Fine.DefaultSide(),
	))
}

// request builds a training request from the flags, with a progress bar. The caller adds the images.
func (t teachFlags) request(out io.Writer, modelsDir string) (req teach.Request, err error) {
	req = teach.Request{
		Grade:       taught.Grade(t.grade),
		Side:        t.size,
		CycleTime:   t.cycleTime,
		RunsPerPart: t.views,
		Progress:    trainingProgress(),
	}
	if req.Grade != "" && req.Grade != taught.Standard && req.Grade != taught.Fine {
		return req, fmt.Errorf("%w: --grade %q: want standard or fine", usage.Err, req.Grade)
	}
	if t.views < 1 {
		return req, fmt.Errorf("%w: --views %d: give 1 or more", usage.Err, t.views)
	}
	if req.ReviewShare, err = parseReviewShare(t.reviewShare); err != nil {
		return req, err
	}
	chooses := t.grade == "" && t.size == 0
	if !chooses && req.Grade != taught.Fine {
		return req, nil
	}
	if chooses && t.cycleTime == 0 && isInteractive() {
		req.CycleTime = askCycleTime(os.Stdin, out)
	}
	if req.Backbone, err = teach.FindBackbone(modelsDir, t.models); !errors.Is(err, fs.ErrNotExist) {
		return req, err
	}
	if !chooses {
		fmt.Fprintf(out, "Warning: the model gets grade standard (%v). %s\n", err, teach.FineHint)
		req.Grade = taught.Standard
	}
	return req, nil
}

// colourUse returns whether the next version of the named model compares colours. Unless --ignore-colour was given, the
// choice of the model's newest version remains.
func (t teachFlags) colourUse(out io.Writer, name string, newest int) models.ColourUse {
	ignores := t.ignoreColour
	file := filepath.Join(t.models, name, strconv.Itoa(newest), models.ManifestFile)
	if text, err := os.ReadFile(file); err == nil && !t.statesColour {
		m, err := models.ParseManifest(file, text)
		ignores = err == nil && m.Training.Colour == models.ColourIgnored
	}
	if ignores {
		fmt.Fprintf(out, "The model %s ignores colour, so a part of the wrong colour may pass. "+
			"To compare colours, give --ignore-colour=false.\n", name)
	}
	return teach.ColourUseFor(ignores)
}

func isInteractive() bool {
	return term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stdout.Fd()))
}

func parseReviewShare(text string) (float64, error) {
	if text == "" {
		return 0, nil
	}
	number, hasUnit := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if inRange := percent >= 0.1 && percent <= 100*teach.MaxReviewShare; err != nil || !hasUnit || !inRange {
		return 0, fmt.Errorf("%w: --review-share %q: give 0.1%% to 50%%, with the percent sign", usage.Err, text)
	}
	return percent / 100, nil
}

// askCycleTime prompts for the line's cycle time. It returns 0 if the answer is empty.
func askCycleTime(in io.Reader, out io.Writer) time.Duration {
	answers := bufio.NewScanner(in)
	for {
		fmt.Fprint(out, "How many seconds pass from one part to the next? [1] ")
		answers.Scan()
		answer := strings.TrimSpace(answers.Text())
		if answer == "" {
			return 0
		}
		for _, unit := range []string{"", "s"} {
			if d, err := time.ParseDuration(answer + unit); err == nil && d > 0 {
				return d
			}
		}
		fmt.Fprintf(out, "%q is no time: type a number, such as 0.5.\n", answer)
	}
}

// trainingProgress returns a callback that draws one progress bar for each model trained. It returns nil if stderr is
// not a terminal.
func trainingProgress() func(done, total int) {
	if !term.IsTerminal(int(os.Stderr.Fd())) {
		return nil
	}
	var bar *progressbar.ProgressBar
	trained := 0
	return func(done, total int) {
		if done == 1 {
			trained++
			bar = progressbar.NewOptions(total, progressbar.OptionSetWriter(os.Stderr),
				progressbar.OptionClearOnFinish(), progressbar.OptionSetDescription(fmt.Sprint("model ", trained)))
		}
		_ = bar.Set(done)
	}
}

// printChoice lists the candidate models that training compared. It then prints how many parts per second the chosen
// model can inspect.
func printChoice(out io.Writer, c teach.Choice) {
	if len(c.Candidates) > 1 {
		printCandidates(out, c.Candidates)
	}
	printRate(out, c)
}

func printRate(out io.Writer, c teach.Choice) {
	fmt.Fprintf(out, "On one core of this machine, the model allows %.1f parts a second.\n", c.PartsPerSecond())
	if 2*c.PartTime > c.CycleTime {
		fmt.Fprintf(out, "Warning: it needs over half of the cycle time of %s. "+
			"Use more cores or a smaller --size, or state --cycle-time.\n", c.CycleTime)
	}
}

func printCandidates(out io.Writer, candidates []teach.Candidate) {
	const row = "  %-10s%-12s%-13s%s\n"
	fmt.Fprintf(out, "\n"+row, "GRADE", "INPUT", "TIME A PART", "HELD-OUT AUROC")
	for _, c := range candidates {
		result := "-"
		if c.AUROC > 0 {
			result = fmt.Sprintf("%.1f", 100*c.AUROC)
		}
		if c.TooSlow {
			result += "     too slow"
		} else if c.Chosen {
			result = fmt.Sprintf("%-6schosen", result)
		}
		input := fmt.Sprintf("%d x %d", c.Size.Width, c.Size.Height)
		fmt.Fprintf(out, row, c.Grade, input, c.PartTime.Round(time.Millisecond), result)
	}
	fmt.Fprintln(out)
}

// printFallbacks explains why training could not freely choose the best model. If several models have the same reason,
// it is printed only once.
func printFallbacks(out io.Writer, choices ...teach.Choice) {
	printed := map[teach.Fallback]bool{"": true}
	for _, c := range choices {
		if !printed[c.Fallback] {
			fmt.Fprintf(out, "\n%s\n", c.Note())
		}
		printed[c.Fallback] = true
	}
}
