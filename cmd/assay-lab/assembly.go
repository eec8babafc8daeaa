package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
)

const assemblyProduct = "housing"

// assemblyRecipe is the format string for the demo's recipe. Its arguments are the regions, the serial number's
// pattern, and the tool that reads the lot number. The recipe is written before its models are trained, so reject_at is
// hard-coded to 0.5, the value that `assay teach` will propose.
const assemblyRecipe = `name: ` + assemblyProduct + `
noun: {en: housing, zh-CN: 泵壳}
reference:
  folder: templates
  align: rigid
  mask: [{box: [160, 260, 800, 700]}]
regions:
%stools:
  screws:
    model: screw-seat
    classes:
      seated: {expect: 1, present_at: 0.8, label: {en: Seated screw, zh-CN: 已装螺钉}}
      "*": {reject_at: 0.5}
  seal: {model: seal-seat, classes: {"*": {reject_at: 0.5}}}
  surface: {model: pump-face, classes: {"*": {reject_at: 0.5}}}
  serial: {code: {format: datamatrix, pattern: %q}, sets: serial}
  bore: {gauge: {measure: diameter, object: dark, unit: mm, nominal: 5.6, tolerance: 0.05, max_deviation: 0.1,
                 caliper: {pick: strongest}, grey_outside: [0, 255]}}
%spx_per_mm: 10
budget: 2s
fallback: REVIEW
keep: {pass: all}
`

// These constants are the numbers of good and defective parts that the demo generates, for training (taught...) and for
// inspection (lot...).
const (
	taughtGood = 20
	// taughtPerFault is the number of training images of each fault. With fewer, training would put the threshold too
	// close to the scores of good parts, and some of them would fail.
	taughtPerFault = 30
	lotGood        = 30
	lotPerFault    = 6
	// Each synthetic part is generated from a number, and each seed has its own range of numbersPerSeed numbers.
	// Training uses the first half of the range, and inspection the second.
	numbersPerSeed = 1000
)

// runAssembly runs the assembly demo. It trains models on labelled images of pump housings, and then inspects housings
// that were not used in training.
func runAssembly(ctx context.Context, a *cli.App, o demo.Options, seed uint64, textModel string) error {
	fmt.Fprintf(a.Out, "Drawing pump housings at any angle into %s ...\n", o.Dir)
	recipe, err := writeAssemblyRecipe(filepath.Join(o.Dir, "my-recipes"), textModel)
	if err != nil {
		return err
	}
	if err := writeLabelledHousings(filepath.Join(o.Dir, "labelled"), seed*numbersPerSeed+1); err != nil {
		return err
	}
	fmt.Fprintf(a.Out, "\n$ cat my-recipes/%s.yaml\n%s", assemblyProduct, recipe)

	node, err := demo.StartEmptyNode(ctx, a, o.Dir)
	if err != nil {
		return err
	}
	defer node.Stop()
	err = demo.Teach(ctx, a, "--recipe", filepath.Join(o.Dir, "my-recipes", assemblyProduct+".yaml"),
		"--grade", "standard", "--release", filepath.Join(o.Dir, "labelled"))
	if err != nil {
		return err
	}
	if err := node.WaitReady(ctx, reportLongWaits()); err != nil {
		return err
	}
	faults := append(assembly.Faults(), assembly.WideBore)
	if textModel == "" {
		fmt.Fprintln(a.Out, "\nThe printed lot is skipped: it needs --text-model FOLDER. See docs/how-to/print.md.")
	} else {
		faults = append(faults, assembly.OldLot)
	}
	lot := newHousingLot(seed*numbersPerSeed+numbersPerSeed/2, faults)
	fmt.Fprintf(a.Out, "\n%d new housings and an empty belt pass the camera, which sends no serials.\n\n",
		len(lot)-1)
	if err := inspectHousings(ctx, a, lot); err != nil {
		return err
	}
	if o.Stay == 0 {
		fmt.Fprintf(a.Out, "\n'%s assembly --stay 600' keeps the node up, to see the results on its page.\n",
			cli.ProgramPath())
		return nil
	}
	fmt.Fprintf(a.Out, "\nThe results, with their regions: http://%s/#results\n  %s --addr %s results\n",
		node.HTTP, assayPath(), node.GRPC)
	demo.Wait(ctx, o.Stay)
	return nil
}

// writeAssemblyRecipe writes the demo's recipe into dir, together with a template image of a good part. It returns the
// recipe's text.
func writeAssemblyRecipe(dir, textModel string) (text string, _ error) {
	checked := append(assembly.Regions(), assembly.BoreAndLot()[0])
	lotTool := ""
	if textModel != "" {
		folder, err := filepath.Abs(textModel)
		if err != nil {
			return "", err
		}
		checked = append(checked, assembly.BoreAndLot()[1])
		lotTool = fmt.Sprintf("  lot: {text: {expect: \"LOT {lot}\", model_dir: %q}}\n", folder)
	}
	var regions strings.Builder
	for _, r := range checked {
		b := r.Box
		fmt.Fprintf(&regions, "  - {name: %s, tool: %s, box: [%g, %g, %g, %g]}\n",
			r.Name, r.Tool, b.X1, b.Y1, b.X2, b.Y2)
	}
	text = fmt.Sprintf(assemblyRecipe, regions.String(), assembly.SerialPattern, lotTool)
	upright, err := assembly.Template().WithBoreAndLot().Draw()
	if err != nil {
		return "", err
	}
	template, err := synthetic.PNG(upright)
	return text, errors.Join(err, writeInFolder(filepath.Join(dir, "templates"), assemblyProduct+".png", template),
		writeInFolder(dir, assemblyProduct+".yaml", []byte(text)))
}

// writeLabelledHousings generates the training images in the folder layout that `assay teach` expects. Good parts go
// into good/, and defective parts into a folder for their class, whose annotations.json marks the faulty regions.
func writeLabelledHousings(dir string, first uint64) error {
	classes := map[assembly.Fault]string{
		assembly.Good:         "good",
		assembly.MissingScrew: "missing",
		assembly.MissingSeal:  "missing",
		assembly.Scratch:      "scratch",
	}
	faults := slices.Concat(slices.Repeat([]assembly.Fault{assembly.Good}, taughtGood),
		slices.Repeat([]assembly.Fault{assembly.MissingScrew, assembly.MissingSeal, assembly.Scratch}, taughtPerFault))
	byClass := map[string][]assembly.Part{}
	for _, p := range housings(first, faults) {
		data, err := p.JPEG()
		if err != nil {
			return err
		}
		if err := writeInFolder(filepath.Join(dir, classes[p.Fault]), p.Code+".jpg", data); err != nil {
			return err
		}
		if p.Fault != assembly.Good {
			byClass[classes[p.Fault]] = append(byClass[classes[p.Fault]], p)
		}
	}
	for class, parts := range byClass {
		if err := writeInFolder(
			filepath.Join(dir, class),
			"annotations.json",
			assembly.Annotations(parts),
		); err != nil {
			return err
		}
	}
	return nil
}

func newHousingLot(first uint64, faults []assembly.Fault) []assembly.Part {
	round := slices.Concat(slices.Repeat([]assembly.Fault{assembly.Good}, lotGood/lotPerFault), faults)
	return housings(first, append(slices.Repeat(round, lotPerFault), assembly.Absent))
}

// housings returns one simulated pump housing for each entry in faults. The part numbers start at `first`.
func housings(first uint64, faults []assembly.Fault) []assembly.Part {
	parts := make([]assembly.Part, len(faults))
	for i, fault := range faults {
		parts[i] = assembly.New(first+uint64(i), fault).WithBoreAndLot()
	}
	return parts
}

func writeInFolder(dir, name string, data []byte) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, name), data, 0o600)
}
