package taught

import "fmt"

// The backbone takes (pixel - shift) / spread.
const (
	shift  = 127
	spread = 128
)

const manifestText = `# Written by assayd teach. The model knows good pictures alone: what is unlike all of them scores high.
task: anomaly
description: "Taught from %[1]d good pictures"
license: "the backbone is EfficientNet-lite0, Apache-2.0"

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

// Manifest returns the manifest of a taught model, or of a graph of which output alone is read.
func Manifest(s Size, pictures int, output string) []byte {
	tensors := "{map: " + output + "}"
	if output == MapOutput {
		tensors = "{map: " + MapOutput + ", score: " + ScoreOutput + "}"
	}
	return fmt.Appendf(nil, manifestText, pictures, Input, s.Width, s.Height, shift, spread, tensors)
}

const lightingText = `
lighting: # of the good pictures; other lighting is named in results and in the status, and refuses nothing
  brightness: [%.2f, %.2f]
  red_to_blue: [%.4f, %.4f]
`

// WithLighting appends the lighting of the training images to a manifest. Each range is [lowest, highest].
func WithLighting(manifest []byte, brightness, redToBlue []float64) []byte {
	return fmt.Appendf(manifest, lightingText, brightness[0], brightness[1], redToBlue[0], redToBlue[1])
}
