package device

import (
	"fmt"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// SpecsOf returns the preprocessing settings for each image input in a model's manifest. The conversion is done here so
// that package imaging need not import package models.
func SpecsOf(m models.Manifest) ([]imaging.Spec, error) {
	var specs []imaging.Spec
	for i, in := range m.Inputs {
		s := imaging.Spec{
			Width:        in.Width,
			Height:       in.Height,
			ChannelsLast: in.Layout == models.NHWC,
			Uint8:        in.Type == models.Uint8,
			Scaled:       in.Decode == models.DecodeScaled,
			Binned:       in.Decode == models.DecodeBinned,
			Center:       in.Anchor != models.TopLeft,
			CropShare:    in.CropShare,
			Pad:          in.Pad,
			PadWithMean:  in.PadWithMean,
			Scale:        in.Scale,
			Mean:         in.Mean,
			Std:          in.Std,
		}
		s.Colour = map[models.Color]imaging.Colour{
			models.Gray: imaging.Gray,
			models.RGB:  imaging.RGB,
			models.BGR:  imaging.BGR,
		}[in.Color]
		s.Filter = map[models.Interpolation]imaging.Filter{
			models.Antialias: imaging.Antialias,
			models.Nearest:   imaging.Nearest,
			models.Linear:    imaging.Linear,
			models.Area:      imaging.Area,
		}[in.Interpolation]
		s.Resize = map[models.Resize]imaging.Resize{
			models.Letterbox:  imaging.Letterbox,
			models.Stretch:    imaging.Stretch,
			models.Crop:       imaging.Crop,
			models.ResizeNone: imaging.ResizeNone,
		}[in.Resize]
		for _, source := range in.Sources {
			s.Sources = append(
				s.Sources,
				map[models.Source]imaging.Source{
					models.SourceFrame:      imaging.FromFrame,
					models.SourceReference:  imaging.FromReference,
					models.SourceDifference: imaging.FromDifference,
				}[source],
			)
		}
		if err := s.Validate(); err != nil {
			return nil, fmt.Errorf("inputs[%d]: %w", i, err)
		}
		if i > 0 && s.Colour.Components() != specs[0].Colour.Components() {
			return nil, fmt.Errorf(
				"%w: inputs[%d].color: %s beside %s: a frame is decoded once, so all inputs must be grey or all colour",
				inspection.ErrInvalid, i, in.Color, m.Inputs[0].Color,
			)
		}
		specs = append(specs, s)
	}
	if len(specs) == 0 {
		return nil, fmt.Errorf("%w: inputs: the manifest has none", inspection.ErrInvalid)
	}
	return specs, nil
}

// NeedsReference reports whether any of the model's inputs needs a template.
func NeedsReference(specs []imaging.Spec) bool {
	for _, s := range specs {
		if s.NeedsReference() {
			return true
		}
	}
	return false
}
