package graph

import "math"

// A model of the grade Multiscale runs its backbone twice on one input: at the finer scale on the input's own pixels,
// and at the coarser scale on the means of 2 x 2 pixels (ADR 0100). Each scale has its own Scorer. This file has the
// rules that join the scales twice: in Go for teaching, and as graph nodes for inspection.
const (
	finerPatch   = dinoStride
	coarserPatch = 2 * dinoStride
	// minScaleDistance is the least that an image's distance at one scale counts for. It is half the distance of a typical
	// good image, so new images hardly ever reach it. But an image that was taught can have the distance 0 at one scale.
	// That would hide a new scratch which only the other scale sees, and would magnify the rounding errors of int8.
	minScaleDistance = 0.5
)

// Scales returns an extractor for each scale at which a model looks at its input, with the coarsest first. Their
// Features graphs are used for teaching. Except in the grade Multiscale, the only scale is e itself.
func (e Extractor) Scales() []Extractor {
	if !e.Size.IsFinerScale() {
		return []Extractor{e}
	}
	coarser := e
	coarser.Size.Patch = coarserPatch
	return []Extractor{coarser, e}
}

// IsFinerScale reports whether s has the patches of the finer scale of the grade Multiscale.
func (s Size) IsFinerScale() bool { return s.Patch == finerPatch }

// JoinDistances returns an image's distance, given its distance at each scale. It is their geometric mean, so the
// result does not depend on how large each scale's distances typically are.
func JoinDistances(ofScales ...float64) float64 {
	if len(ofScales) == 1 {
		return ofScales[0]
	}
	return math.Sqrt(max(ofScales[0], minScaleDistance) * max(ofScales[1], minScaleDistance))
}

// JoinPatches returns the geometric mean for each patch of a model with the input s. It takes the patches' distances at
// each of the model's scales.
func (s Size) JoinPatches(ofScales ...[]float64) []float64 {
	if len(ofScales) == 1 {
		return ofScales[0]
	}
	joined := make([]float64, s.Patches())
	for p := range joined {
		coarser := p/s.columns()/2*(s.columns()/2) + p%s.columns()/2
		joined[p] = math.Sqrt(ofScales[0][coarser] * ofScales[1][p])
	}
	return joined
}

// scaleOutputs names the tensors that one scale computes.
type scaleOutputs struct {
	distance string // the image's distance, of the shape [n]
	patches  string // the patches' distances, of the shape [n, 1, rows, columns]
	classes  string // the probabilities of the classes, of the shape [n, classes, rows, columns], or ""
}

// joinScales adds the nodes that compute JoinDistances and Size.JoinPatches. The coarsest scale names the classes.
func (b *builder) joinScales(scales []scaleOutputs) scaleOutputs {
	if len(scales) == 1 {
		return scales[0]
	}
	coarser, finer := scales[0], scales[1]
	enlarge := func(x string) string {
		return b.opWith("Resize", attrs{"mode": "nearest"}, x, "", b.floats([]float32{1, 1, 2, 2}, 4))
	}
	raise := func(x string) string { return b.op("Max", x, b.scalar(minScaleDistance)) }
	joined := scaleOutputs{
		distance: b.op("Sqrt", b.op("Mul", raise(coarser.distance), raise(finer.distance))),
		patches:  b.op("Sqrt", b.op("Mul", enlarge(coarser.patches), finer.patches)),
	}
	if coarser.classes != "" {
		joined.classes = enlarge(coarser.classes)
	}
	return joined
}
