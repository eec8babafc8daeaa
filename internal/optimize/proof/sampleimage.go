package proof

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/jpeg"
	"image/png"
	"math"
	"slices"

	"github.com/assay-vision/assay/models"
)

// encodeSample undoes the preprocessing of one sample, and returns the image files of its frame and its template. The
// template is nil if the model needs none.
func encodeSample(inputs []models.Input, tensors [][]byte) (frame, template []byte, err error) {
	first := inputs[0]
	sources := map[models.Source][]float64{}
	for i, in := range inputs {
		for at, source := range in.Sources {
			if in.Width == first.Width && in.Height == first.Height {
				sources[source] = pixelsOf(in, tensors[i], at)
			}
		}
	}
	own, reference := sources[models.SourceFrame], sources[models.SourceReference]
	if difference := sources[models.SourceDifference]; difference != nil && (own == nil || reference == nil) {
		own, reference = fromDifference(own, reference, difference)
	}
	if own == nil {
		own = reference
	}
	if reference == nil {
		reference = own
	}
	if frame, err = encodePixels(first, own); err != nil || !slices.ContainsFunc(inputs, models.Input.NeedsReference) {
		return frame, nil, err
	}
	template, err = encodePixels(first, reference)
	return frame, template, err
}

// fromDifference completes a frame and a template, of which at least one is nil, so that they have the given difference.
func fromDifference(frame, template, difference []float64) (newFrame, newTemplate []float64) {
	for i, d := range difference {
		value := max(d, 0)
		if frame != nil {
			value = frame[i]
		} else if template != nil {
			value = template[i] + d
		}
		newFrame = append(newFrame, value)
		newTemplate = append(newTemplate, value-d)
	}
	return newFrame, newTemplate
}

// pixelsOf returns the grey or RGB values of the source with the given index, row by row.
func pixelsOf(in models.Input, tensor []byte, source int) []float64 {
	components := in.Color.Components()
	area := in.Width * in.Height
	pixels := make([]float64, area*components)
	for c := range components {
		channel := source*components + c
		start, step := channel*area, 1
		if in.Layout == models.NHWC {
			start, step = channel, in.Channels()
		}
		mean, std := in.Mean[c%len(in.Mean)], in.Std[c%len(in.Std)]
		if in.Sources[source] == models.SourceDifference {
			mean = 0
		}
		to := c
		if in.Color == models.BGR {
			to = components - 1 - c
		}
		for i := range area {
			at := start + i*step
			if in.Type == models.Uint8 {
				pixels[i*components+to] = float64(tensor[at])
			} else {
				value := math.Float32frombits(binary.NativeEndian.Uint32(tensor[4*at:]))
				pixels[i*components+to] = (float64(value)*std + mean) / in.Scale
			}
		}
	}
	return pixels
}

// encodePixels returns a PNG file, or a JPEG file if the PNG would be too large for a golden set.
func encodePixels(in models.Input, pixels []float64) ([]byte, error) {
	var values []uint8
	for i, v := range pixels {
		values = append(values, uint8(min(max(math.Round(v), 0), math.MaxUint8)))
		if in.Color != models.Gray && i%3 == 2 {
			values = append(values, math.MaxUint8) // alpha
		}
	}
	area := image.Rect(0, 0, in.Width, in.Height)
	var picture image.Image = &image.RGBA{Pix: values, Stride: 4 * in.Width, Rect: area}
	if in.Color == models.Gray {
		picture = &image.Gray{Pix: values, Stride: in.Width, Rect: area}
	}
	var file bytes.Buffer
	err := png.Encode(&file, picture)
	if err == nil && file.Len() > models.MaxGoldenFileBytes {
		file.Reset()
		err = jpeg.Encode(&file, picture, nil)
	}
	return file.Bytes(), err
}
