package learn

import (
	"cmp"
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// withFiles converts uploaded files to training examples. The returned Source can load the image of an uploaded file or
// of a recorded result.
func (s *Service) withFiles(
	ctx context.Context,
	p product,
	files []inspection.LabelledFile,
) ([]frame, worker.Source, error) {
	var frames []frame
	byID := map[string]inspection.LabelledFile{}
	for i, file := range files {
		im, err := file.Read()
		if err != nil {
			return nil, nil, err
		}
		checksums := models.Checksums(im.Data.Bytes())
		f := frame{
			Frame: worker.Frame{
				ID:     inspection.ResultID(fmt.Sprintf("file %d, %s", i+1, file.Name)),
				Recipe: p.recipeNames()[0],
			},
			label:  good,
			usable: true,
			// An uploaded file has no serial, so use its hash as the part's key. If the same image also exists as a
			// production frame, the two then count as one part.
			part: models.ImageKeys(checksums),
		}
		f.file = cmp.Or(file.Name, string(f.ID))
		f.item = &inspection.TestItem{ID: string(f.ID), Kind: inspection.TestGood, File: f.file}
		// Store the image, so that any node can test the new model on it.
		if f.item.Image, err = s.deps.TestSets.Keep(ctx, im); err != nil {
			return nil, nil, err
		}
		f.item.Image.XXH128 = checksums.XXH128
		if file.Defective {
			f.item.Kind = inspection.TestDefect
			f.label = defective
			f.class = namedClass([]inspection.Disposition{{Kind: inspection.JudgedBad, Class: file.Class}})
			f.boxes = file.Boxes
		}
		byID[string(f.ID)] = file
		examples, err := p.examplesOfFile(f)
		if err != nil {
			return nil, nil, err
		}
		frames = append(frames, examples...)
	}
	return frames, func(ctx context.Context, id string) (inspection.Image, error) {
		if file, uploaded := byID[id]; uploaded {
			return file.Read()
		}
		return testset.ReadImage(ctx, s.deps.Images, inspection.ResultID(id))
	}, nil
}
