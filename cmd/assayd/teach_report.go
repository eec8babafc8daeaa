package main

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// These files describe the latest teaching run. They are stored next to the model's version folders.
const (
	inputImageFile = "as-seen.png"
	scoresFile     = "held-out.csv"
)

// doubtfulHeading is printed above the list of images whose scores contradict their labels. The text urges caution: if
// the user relabels a real defect as good, the model learns to pass that defect.
const doubtfulHeading = "These images score like the other label. The model may well be wrong, so look at each part.\n" +
	"Change a label only if the part itself shows that the label is wrong:"

// printCounts prints how many validation parts the model wrongly flagged or missed. Each count comes with an upper
// confidence limit for the error rate.
func printCounts(out io.Writer, parts models.HeldOut) {
	fmt.Fprintf(out, "  It wrongly flagged %d of %d good parts, so up to %s could be flagged.\n",
		parts.FalseCalls, parts.GoodParts, teach.UpperLimit(parts.FalseCalls, parts.GoodParts))
	if parts.BadParts == 0 {
		fmt.Fprintln(out, "How many defects it misses is unknown. To find out, teach again with images of bad parts.")
		return
	}
	missed := parts.BadParts - parts.Found
	fmt.Fprintf(out, "  It missed %d of %d bad parts, so up to %s could be missed.\n",
		missed, parts.BadParts, teach.UpperLimit(missed, parts.BadParts))
	if float64(missed)/float64(parts.BadParts) > teach.MaxMissed {
		fmt.Fprintln(out, "It misses over a fifth. These help, in this order: better light and optics, "+
			"boxes around the defects,\nmore parts, a longer --cycle-time.")
	} else if needed := teach.BadPartsNeeded(missed); needed > parts.BadParts {
		fmt.Fprintf(out, "These are too few bad parts to tell whether it misses less than a fifth.\n"+
			"%d bad parts in all would do, if it finds all the new ones.\n", needed)
	}
}

// printValidation prints the model's results on held-out parts, and how training used the bad parts.
func printValidation(out io.Writer, model *teach.Model) {
	v := model.Validation
	fmt.Fprintln(out, "\nThe model was tested on parts that it had not seen. The limits have 95 % confidence.")
	printCounts(out, v.Parts())
	if v.Defective == 0 {
		return
	}
	switch {
	case v.DefectHead:
		fmt.Fprintf(out, "It has a classifier. The AUROC is %.1f without it, and %.1f with it.\n",
			100*v.NearestAUROC, 100*v.AUROC)
	case !v.Labelled:
		fmt.Fprintf(out, "It has learned nothing from the bad parts: that takes %d or more.\n", teach.MinDefects)
	default:
		fmt.Fprintf(out, "A classifier did not improve the AUROC of %.1f, so the bad parts only test the model.\n",
			100*v.AUROC)
	}
	if v.DefectHead {
		fmt.Fprintf(out, "It has learned from %d boxes.\n", model.Boxes())
	} else if model.Boxes() > 0 {
		fmt.Fprintf(out, "The %d boxes were read, but only a classifier uses them.\n", model.Boxes())
	}
	if len(model.Classes) > 0 {
		fmt.Fprintf(out, "It names these classes: %s.\n", strings.Join(model.Classes, ", "))
	}
	printContradicted(out, v)
}

func labelOf(s teach.HeldOutScore) string {
	if s.Defective {
		return "bad"
	}
	return "good"
}

func printContradicted(out io.Writer, v teach.Validation) {
	if len(v.Contradicted) > 0 {
		fmt.Fprintln(out, "\n"+doubtfulHeading)
	}
	for _, s := range v.Contradicted {
		fmt.Fprintf(out, "  %.2f  labelled %-4s  %s\n", s.Score, labelOf(s), s.Name)
	}
}

// writeReportFiles writes two files for the user to check: a sample of the model's input image, and a CSV file with the
// validation score of each image.
func (t teachFlags) writeReportFiles(model *teach.Model) error {
	rows := [][]string{{"image", "part", "label", "score"}}
	for _, s := range model.Validation.Scores {
		rows = append(rows, []string{s.Name, s.Part, labelOf(s), fmt.Sprint(s.Score)})
	}
	var scores bytes.Buffer
	if err := csv.NewWriter(&scores).WriteAll(rows); err != nil {
		return err
	}
	return errors.Join(
		writeFile(filepath.Join(t.modelDir(), scoresFile), scores.Bytes()),
		writePNG(filepath.Join(t.modelDir(), inputImageFile), model.InputImage()),
	)
}

// printResolution prints the size of the smallest defect that the model can see. pxPerMM is 0 if the scale is unknown.
func (t teachFlags) printResolution(out io.Writer, model *teach.Model, pxPerMM float64) {
	length := func(px float64) string {
		if pxPerMM > 0 {
			return fmt.Sprintf("%.1f camera pixels (%.2g mm)", px, px/pxPerMM)
		}
		return fmt.Sprintf("%.1f camera pixels", px)
	}
	fmt.Fprintf(out, "\n%s shows an image as the model sees it.\n"+
		"One of its pixels covers %s, so it may not see a defect narrower than %s.\n",
		filepath.Join(t.modelDir(), inputImageFile),
		length(model.PixelSize), length(teach.MinDefectPixels*max(model.PixelSize, 1)))
	var small strings.Builder
	for _, d := range model.Defects {
		if d.TooSmall() {
			fmt.Fprintf(&small, "  %.1f px  %s\n", d.Narrowest(), d.Name)
		}
	}
	if small.Len() > 0 {
		fmt.Fprintf(out, "Warning: these marked defects shrink to less than %d of the model's pixels:\n%s"+
			"Move the camera closer, teach a tool on a smaller region or on a grid of regions, "+
			"or give a larger --size.\n", teach.MinDefectPixels, &small)
	}
}
