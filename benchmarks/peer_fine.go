package benchmarks

import (
	"bytes"
	"context"
	"fmt"
	"image/jpeg"
	"os"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
)

// prepareFine teaches a model of the grade fine from photographs of 20 good commutators, and of w.badParts defective
// ones. The frames to inspect show other commutators, and the first one is defective.
func (w *peerWorkload) prepareFine(ctx context.Context) error {
	const goodImages = 20
	w.model = "commutator"
	w.keeps = taughtKeeps
	bad, err := w.readPhotos("test/defect", 1)
	if err != nil {
		return err
	}
	good, err := w.readPhotos("test/good", largeFrames-1)
	if err != nil {
		return err
	}
	w.frames = slices.Concat(bad, good)

	images := filepath.Join(w.dir, "images")
	for label, count := range map[string]int{"good": goodImages, "defect": w.badParts} {
		frames, err := w.readPhotos("train/"+label, count)
		if err == nil && count > 0 {
			err = writeFrames(filepath.Join(images, label), frames)
		}
		if err != nil {
			return err
		}
	}
	if w.badParts == 0 {
		images = filepath.Join(images, "good")
	}
	return w.teachFine(ctx, images, train.AlignNone)
}

// teachFine writes a model of the grade fine and its recipe, from a folder of images.
func (w *peerWorkload) teachFine(ctx context.Context, images string, align train.AlignChoice) error {
	if _, err := os.Stat(filepath.Join(w.config.BackboneDir, train.BackboneFile)); err != nil {
		return notMeasuredError{"the backbone is missing: run make fine MODELS=" + w.config.BackboneDir}
	}
	// The cycle time becomes the recipe's budget, which must allow for the wait behind the other frames in flight.
	return w.teach(ctx, "--grade=fine", "--align="+string(align), "--cycle-time=60s", images)
}

// readPhotos returns the first `count` JPEG files in a folder of the data set that is named like the model, unchanged.
func (w *peerWorkload) readPhotos(folder string, count int) (frames []inspection.Frame, _ error) {
	folder = filepath.Join("teach", w.model, folder)
	files, _ := filepath.Glob(filepath.Join(w.config.Data, folder, "*.jpg"))
	if len(files) < count {
		return nil, notMeasuredError{fmt.Sprintf("$INSPECTION_DATA/%s has fewer than %d images", folder, count)}
	}
	for _, file := range files[:count] {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		header, err := jpeg.DecodeConfig(bytes.NewReader(data))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		frames = append(frames, inspection.Frame{View: "top", Image: inspection.Image{
			Format: inspection.FormatJPEG,
			Width:  header.Width,
			Height: header.Height,
			Data:   inspection.NewBuffer(nil, data),
		}})
	}
	return frames, nil
}
