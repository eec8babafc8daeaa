package graph

import (
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
)

// convolve applies one layer of the head to x, of the shape [patches, inputs]. Each window is padded with zeros.
func (l *DetectorLearner) convolve(layer headLayer, parameters, x []float64) (y []float64) {
	for p := range l.layout().patches {
		y = append(y, parameters[layer.biasStart():layer.end()]...)
		for tap := range layer.kernel * layer.kernel {
			down, right := tap/layer.kernel-layer.kernel/2, tap%layer.kernel-layer.kernel/2
			row, column := p/l.columns%l.rows+down, p%l.columns+right
			if row < 0 || row >= l.rows || column < 0 || column >= l.columns {
				continue
			}
			for in, v := range x[(p+down*l.columns+right)*layer.inputs:][:layer.inputs] {
				for out, w := range parameters[layer.start+(tap*layer.inputs+in)*layer.outputs:][:layer.outputs] {
					y[p*layer.outputs+out] += v * w
				}
			}
		}
	}
	return y
}

// loss computes in float64, and without the gradient graph, the loss that lossSlope describes.
func (l *DetectorLearner) loss(input []float64) (sum float64) {
	const boxWeight, huberDelta = 2, 0.2
	layout := l.layout()
	x := input[layout.features:layout.targets]
	for i, layer := range headLayers(len(l.detector.Classes)) {
		if i > 0 {
			for j := range x {
				x[j] = max(x[j], 0)
			}
		}
		x = l.convolve(layer, input, x)
	}
	width := boxOutputs + len(l.detector.Classes)
	for p := range layout.patches {
		output, target := x[p*width:][:width], input[layout.targets+p*layout.targetWidth:]
		sum += math.Log1p(math.Exp(output[0])) - target[0]*output[0]
		for i := 1; i < boxOutputs; i++ {
			miss := math.Abs(output[i] - target[i])
			huber := miss - huberDelta/2
			if miss < huberDelta {
				huber = miss * miss / (2 * huberDelta)
			}
			sum += boxWeight * target[boxWeightColumn] * huber
		}
		partition := 0.0
		for class, logit := range output[boxOutputs:] {
			partition += math.Exp(logit)
			sum -= target[firstClassColumn+class] * logit
		}
		sum += target[classWeightColumn] * math.Log(partition)
	}
	return sum
}

func TestDetectorGradientMatchesFiniteDifferences(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	// The grid is not square, so that a confusion of rows and columns shows.
	detector := Detector{Size: Size{Width: 5 * Stride, Height: 3 * Stride}, Classes: []string{"bolt", "nut"}}
	view := DetectorView{Objects: []DetectorObject{
		{Box: inspection.Box{X1: 0.2 * Stride, Y1: 0.1 * Stride, X2: 3 * Stride, Y2: 2.8 * Stride}, Class: 1},
		{Box: inspection.Box{X1: 3.5 * Stride, Y1: 1 * Stride, X2: 5 * Stride, Y2: 2 * Stride}, Class: NoClass},
	}}
	for range detector.Size.Patches() * Channels {
		view.Features = append(view.Features, float32(random.NormFloat64()))
	}
	l := NewDetectorLearner(detector, []DetectorView{view})
	l.fillInput(0, []window{l.drawWindow(false), l.drawWindow(true)})
	gradient := runGradientGraph(t, l)

	input := make([]float64, len(l.inputs[0]))
	for i, v := range l.inputs[0] {
		input[i] = float64(v)
	}
	check := func(layer int, name string, from, to int) {
		const step, samples = 1e-6, 8
		largest := 0.0
		for range samples {
			i := from + random.IntN(to-from)
			input[i] += step
			above := l.loss(input)
			input[i] -= 2 * step
			want := (above - l.loss(input)) / (2 * step)
			input[i] += step
			largest = max(largest, math.Abs(want))
			if got := float64(gradient[i]); math.Abs(got-want) > 1e-5+1e-3*math.Abs(want) {
				t.Errorf("layer %d, %s %d: got the slope %g, want %g", layer, name, i-from, got, want)
			}
		}
		if largest < 1e-3 {
			t.Errorf("layer %d: the slope of each tested %s is nearly 0, so the test shows nothing", layer, name)
		}
	}
	for i, layer := range headLayers(len(detector.Classes)) {
		check(i, "weight", layer.start, layer.biasStart())
		check(i, "bias", layer.biasStart(), layer.end())
	}
}

// runGradientGraph returns the gradient for the input of the learner's first shard.
func runGradientGraph(t *testing.T, l *DetectorLearner) []float32 {
	t.Helper()
	file, err := l.GradientGraph()
	if err != nil {
		t.Fatal(err)
	}
	rt, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer rt.Close()
	graph, err := rt.LoadGraph(file)
	if err != nil {
		t.Fatal(err)
	}
	defer graph.Close()
	outputs, err := graph.Run(diskcache.Bytes(l.inputs[0]), nil)
	if err != nil {
		t.Fatal(err)
	}
	return slices.Clone(outputs[0].Data)
}
