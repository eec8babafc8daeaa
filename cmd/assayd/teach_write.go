package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"image"
	"image/png"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// writeVersion saves a surface model and its report to disk.
func (t teachFlags) writeVersion(ctx context.Context, cfg config.Config, version int, model *teach.Model) error {
	files, _, err := model.Version(ctx, node.TeachConfig(cfg), models.Training{}, nil)
	if err != nil {
		return fmt.Errorf("write the model: %w", err)
	}
	if err := t.saveVersion(version, files); err != nil {
		return err
	}
	return t.writeReportFiles(model)
}

// saveVersion writes the files of a model version. It fills a temporary folder and then renames the folder, so that a
// node never loads an incomplete version.
func (t teachFlags) saveVersion(version int, files map[string][]byte) error {
	if err := os.MkdirAll(t.modelDir(), 0o755); err != nil { //nolint:gosec // a model is for everybody
		return fmt.Errorf("write the model: %w", err)
	}
	// The folder's name starts with a dot, so that nodes do not load the folder as a model.
	temp, err := scratch.NewDir(t.models, ".teach-", scratch.SizeOf(files))
	if err != nil {
		return fmt.Errorf("write the model: %w", err)
	}
	defer temp.Close()
	dir := filepath.Join(temp.Path, t.name, strconv.Itoa(version))
	if err := teach.WriteFiles(dir, files); err != nil {
		return fmt.Errorf("write the model: %w", err)
	}
	if err := os.Rename(dir, filepath.Join(t.modelDir(), strconv.Itoa(version))); err != nil {
		return fmt.Errorf("write the model: %w", err)
	}
	return nil
}

func writeFile(name string, data []byte) error {
	return os.WriteFile(name, data, 0o644) //nolint:gosec // a model is for everybody
}

func writePNG(name string, im image.Image) error {
	var data bytes.Buffer
	// Compress lightly, because the default level takes as long as inference.
	quick := png.Encoder{CompressionLevel: png.BestSpeed}
	if err := quick.Encode(&data, im); err != nil {
		return err
	}
	return writeFile(name, data.Bytes())
}

// reportOutliers lists the training images that are labelled good but look anomalous to the model. It also writes a
// heatmap of each such image.
func (t teachFlags) reportOutliers(out io.Writer, model *teach.Model) error {
	dir := filepath.Join(t.modelDir(), "outliers")
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("draw the outliers: %w", err)
	}
	called := slices.DeleteFunc(slices.Clone(model.Images), func(p teach.ScoredImage) bool {
		return p.Score < reviewScore && !p.Excluded && !p.KeptOutlier
	})
	if len(called) == 0 {
		return nil
	}
	slices.SortStableFunc(called, func(a, b teach.ScoredImage) int {
		return cmp.Compare(b.Score, a.Score)
	})
	if err := os.MkdirAll(dir, 0o755); err != nil { //nolint:gosec // images beside a model
		return fmt.Errorf("draw the outliers: %w", err)
	}
	var outliers, suspects []string
	var names []string // names lists the outliers' files for the "learn" command that is suggested below.
	for i, p := range called {
		name := fmt.Sprintf("%02d-%s.png", i+1, strings.TrimSuffix(filepath.Base(p.Name), filepath.Ext(p.Name)))
		if err := writePNG(filepath.Join(dir, name), drawHeatmap(p)); err != nil {
			return fmt.Errorf("draw the outliers: %w", err)
		}
		line := fmt.Sprintf("  %.2f  %s\n", p.Score, p.Name)
		if p.Excluded {
			outliers = append(outliers, line)
			names = append(names, usage.ShellPath(t.fileOf(p.Name)))
		} else if !model.Validation.Labelled || p.KeptOutlier {
			// List the images that look unusual but were still used in training, unless the validation report covers
			// them.
			suspects = append(suspects, line)
		}
	}
	if len(outliers) > 0 {
		fmt.Fprintf(
			out,
			"\nThese are unlike the rest (an empty fixture, a bad part, another product?) and were left out:\n"+
				"%sIf the parts are good after all, add them once a node runs:\n  %s %s\n",
			strings.Join(outliers, ""),
			t.learnCommand(),
			strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), " "),
		)
	}
	if len(suspects) > 0 {
		fmt.Fprintf(
			out,
			"\nThese differ most from the others. If a part is not good, take its image out and teach again, "+
				"or parts like it will pass:\n%s",
			strings.Join(suspects, ""),
		)
	}
	fmt.Fprintf(out, "%s shows where they differ.\n", dir)
	return nil
}
