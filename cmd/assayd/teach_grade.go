package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/eval"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/taught"
)

// buildRequest returns all of a training request but its good images.
func (t teachFlags) buildRequest(ctx context.Context, out io.Writer, modelsDir string) (req teach.Request, err error) {
	req = teach.Request{Side: t.size, RandomBank: t.randomBank}
	if req.Grade, req.Backbone, err = t.chooseGrade(out, modelsDir); err != nil || t.defects == "" {
		return req, err
	}
	if req.Grade != taught.Fine {
		return req, fmt.Errorf("%w: --defects needs grade fine: run `make fine`, and give --grade fine", usage.Err)
	}
	req.Defects, err = t.readDefects(ctx, out)
	return req, err
}

func (t teachFlags) chooseGrade(out io.Writer, modelsDir string) (taught.Grade, []byte, error) {
	grade := taught.Grade(t.grade)
	if grade != "" && grade != taught.Standard && grade != taught.Fine {
		return "", nil, fmt.Errorf("%w: --grade %q: want standard or fine", usage.Err, grade)
	}
	if grade != taught.Fine {
		return taught.Standard, nil, nil
	}
	backbone, err := teach.FindBackbone(modelsDir, t.models)
	if errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintf(out, "Warning: the model gets grade standard (%v). %s\n", err, teach.FineHint)
		return taught.Standard, nil, nil
	}
	return taught.Fine, backbone, err
}

// readDefects reads the COCO file of --defects. Classes do not matter.
func (t teachFlags) readDefects(ctx context.Context, out io.Writer) (defects []teach.DefectImage, err error) {
	set, err := eval.ReadCOCO(t.defects)
	if err != nil {
		return nil, fmt.Errorf("--defects: %w", err)
	}
	if len(set.Images) > maxTrainingImages {
		return nil, fmt.Errorf(
			"%w: --defects lists %d images: give at most %d",
			usage.Err,
			len(set.Images),
			maxTrainingImages,
		)
	}
	for _, note := range set.Notes {
		fmt.Fprintf(out, "Warning: %s: %s\n", t.defects, note)
	}
	boxes := make([][]inspection.Box, len(set.Images))
	for _, truth := range set.Truths {
		boxes[truth.Image] = append(boxes[truth.Image], truth.Box)
	}
	for i, im := range set.Images {
		name := filepath.Join(set.Dir, im.File)
		file, err := t.listImages([]string{name})
		if err != nil {
			return nil, fmt.Errorf("--defects: %w", err)
		}
		for p, err := range file.all(ctx) {
			if err != nil {
				return nil, fmt.Errorf("--defects: %s: %w", name, err)
			}
			defects = append(defects, teach.DefectImage{Name: name, Image: p.Image, Boxes: boxes[i]})
		}
	}
	return defects, nil
}
