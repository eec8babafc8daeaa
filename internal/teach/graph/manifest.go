package graph

import (
	"fmt"
	"image"

	"github.com/assay-vision/assay/models"
)

// The built-in feature extractor expects each pixel to be normalised as (pixel - inputMean) / inputStd.
const (
	inputMean = 127
	inputStd  = 128
)

// Tensor copies an image to dst in the model's input layout, [3, height, width]. The image must already have the
// input's size.
func Tensor(dst []byte, im *image.NRGBA) {
	pixels := len(im.Pix) / 4
	for i := range pixels {
		for c := range 3 {
			dst[c*pixels+i] = im.Pix[4*i+c]
		}
	}
}

// InputOf returns the manifest's description of a model input with the given size.
func InputOf(s Size, decode models.Decode) models.Input {
	return models.Input{
		Name:          Input,
		Layout:        models.NCHW,
		Type:          models.Uint8,
		Width:         s.Width,
		Height:        s.Height,
		Color:         models.RGB,
		Sources:       []models.Source{models.SourceFrame},
		Decode:        decode,
		Resize:        models.Stretch,
		Interpolation: models.Area,
	}
}

// manifestText is the format string for a trained model's manifest. It lists only two batch sizes, because each size
// costs memory and warm-up time, and batching helps only on a GPU.
const manifestText = `# Written by teaching. What is unlike all good images scores high.
task: anomaly
description: %q
license: %q

inputs: # the good images were prepared in this way: any change moves the scores
  - name: %s
    layout: %s
    type: %s
    width: %d
    height: %d
    color: %s
    decode: %s
    resize: %s
    interpolation: %s

output:
  decoder: anomaly
  tensors: {map: ` + MapOutput + `, score: ` + ScoreOutput + `%s}
  score_floor: 0.01

labels: [%s]

batch_sizes: [1, 4]
`

// Manifest returns the manifest of a model that was trained on the given numbers of images. classes must equal
// Scorer.Classes.
func (e Extractor) Manifest(decode models.Decode, good, defective int, classes []string) []byte {
	description := fmt.Sprintf("Taught from %d good images", good)
	license := "the backbone is EfficientNet-lite0, Apache-2.0"
	if defective > 0 {
		description += fmt.Sprintf(" and %d with defects", defective)
	}
	if e.DINO != nil {
		description += ", grade " + string(e.Grade())
		license = "the backbone is DINOv2-small, Apache-2.0"
	}
	labels := Anomaly
	classTensor := ""
	for _, class := range classes {
		labels += fmt.Sprintf(", %q", class)
		classTensor = ", " + models.RoleScores + ": " + ClassOutput
	}
	in := InputOf(e.Size, decode)
	text := fmt.Appendf(nil, manifestText, description, license,
		in.Name, in.Layout, in.Type, in.Width, in.Height, in.Color, in.Decode, in.Resize, in.Interpolation,
		classTensor, labels)
	if len(e.Cells) > 0 {
		text = append(text, "\ncells: # the graph has a memory bank for each, in this order\n"...)
	}
	for _, cell := range e.Cells {
		text = fmt.Appendf(text, "  - %q\n", cell)
	}
	return text
}

const variantText = `
variants:
  - {name: %s, file: %s} # for the CPU; the training images' scores differ by %.3f (RMS)
`

// WithInt8 appends the int8 variant to a manifest. deviation is the RMS difference between the int8 and float scores.
func WithInt8(manifest []byte, deviation float64) []byte {
	return fmt.Appendf(manifest, variantText, Int8Variant, Int8File, deviation)
}

const lightingText = `
lighting: # of the good images; other lighting is named in results and in the status, and refuses nothing
  brightness: [%.2f, %.2f]
  red_to_blue: [%.4f, %.4f]
`

// WithLighting appends the lighting of the training images to a manifest. Each range is [lowest, highest].
func WithLighting(manifest []byte, brightness, redToBlue []float64) []byte {
	return fmt.Appendf(manifest, lightingText, brightness[0], brightness[1], redToBlue[0], redToBlue[1])
}
