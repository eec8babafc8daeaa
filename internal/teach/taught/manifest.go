package taught

import (
	"fmt"
	"image"
)

// The backbone takes (pixel - inputMean) / inputStd.
const (
	inputMean = 127
	inputStd  = 128
)

// Tensor returns an image of the input's size as a node feeds it to the model: [3, height, width].
func Tensor(im *image.NRGBA) []float32 {
	pixels := len(im.Pix) / 4
	out := make([]float32, 3*pixels)
	for i := range pixels {
		for c := range 3 {
			out[c*pixels+i] = (float32(im.Pix[4*i+c]) - inputMean) / inputStd
		}
	}
	return out
}

const manifestText = `# Written by assayd teach. What is unlike all good images scores high.
task: anomaly
description: %[1]q
license: %[8]q

inputs:
  - name: %[2]s
    layout: NCHW
    width: %[3]d
    height: %[4]d
    color: rgb
    resize: stretch
    interpolation: area
    mean: [%[5]d]
    std: [%[6]d]

output:
  decoder: anomaly
  tensors: %[7]s
  score_floor: 0.01

labels: [anomaly]
`

// Manifest returns the manifest of a model that was trained on the given numbers of images.
func (e Extractor) Manifest(good, defective int) []byte {
	description := fmt.Sprintf("Taught from %d good images", good)
	license := "the backbone is EfficientNet-lite0, Apache-2.0"
	if defective > 0 {
		description += fmt.Sprintf(" and %d with defects", defective)
	}
	if e.DINO != nil {
		description += ", grade fine"
		license = "the backbones are EfficientNet-lite0 and DINOv2-small, both Apache-2.0"
	}
	tensors := "{map: " + MapOutput + ", score: " + ScoreOutput + "}"
	return fmt.Appendf(
		nil,
		manifestText,
		description,
		e.Mask.input(),
		e.Size.Width,
		e.Size.Height,
		inputMean,
		inputStd,
		tensors,
		license,
	)
}

// TensorManifest lets a runtime open the graph of Features (3 channels) or Similarity (1 channel).
func TensorManifest(channels, height, width int) []byte {
	color := "gray"
	if channels == 3 {
		color = "rgb"
	}
	return fmt.Appendf(nil, `task: anomaly
inputs: [{name: %s, layout: NCHW, color: %s, height: %d, width: %d, resize: stretch}]
output: {decoder: anomaly, tensors: {map: %s}}
labels: [anomaly]
`, Input, color, height, width, TensorOutput)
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
