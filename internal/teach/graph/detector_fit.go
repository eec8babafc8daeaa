package graph

import (
	"context"
	"math"
	"math/rand/v2"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
)

// The hyperparameters of a detector's training. ADR 0196 says how they were chosen.
const (
	// DetectorSteps is how many times the caller must call DetectorLearner.Step.
	DetectorSteps = 800
	// DetectorShards is the number of runs of the gradient graph in each step. The runs can use several cores.
	DetectorShards = 4
	// Each shard has two windows of at most windowSide x windowSide patches. One lies anywhere, and the other lies
	// within windowJitter patches of an object.
	shardWindows, windowSide, windowJitter = 2, 16, 6

	detectorRate    = 4e-3
	warmUpSteps     = 20
	detectorDropout = 0.2
	// A patch learns a box and a class only if its target score is above minBoxTarget.
	minBoxTarget = 0.2
	// priorLogit starts every score near 0.05, because most patches show background.
	priorLogit = -3
)

// NoClass is the class of a DetectorObject that teaches only its box.
const NoClass = -1

// DetectorObject is an object that a detector must find.
type DetectorObject struct {
	Box   inspection.Box // in px of the input
	Class int            // an index into Detector.Classes, or NoClass
}

// DetectorView is a training image, or an altered copy of one.
type DetectorView struct {
	Features []float32 // the output of Extractor.DetectorFeatures, of the shape [rows, columns, Channels]
	Objects  []DetectorObject
}

// patchTarget is what the head should give for one patch.
type patchTarget struct {
	score float32
	box   [4]float32
	class int
}

// patchPlace names one patch of a view.
type patchPlace struct{ view, row, column int }

// DetectorLearner trains the head of a Detector with AdamW. Go's matrix products are about twenty times too slow for
// this head, so the gradients come from an ONNX graph that the caller runs (see GradientGraph).
type DetectorLearner struct {
	detector Detector
	views    []DetectorView
	targets  [][]patchTarget // targets has an entry for each patch of each view.
	centres  []patchPlace    // centres has the patch at the centre of each object.
	// rows and columns give the size of a window, in patches.
	rows, columns int
	optimiser     *adamW
	random        *rand.Rand
	steps         int
	inputs        [DetectorShards][]float32
}

// NewDetectorLearner returns a learner for a detector whose exported fields are set. At least one view must have an
// object. The same views always give the same detector.
func NewDetectorLearner(d Detector, views []DetectorView) *DetectorLearner {
	l := &DetectorLearner{
		detector: d,
		views:    views,
		rows:     min(d.Size.rows(), windowSide),
		columns:  min(d.Size.columns(), windowSide),
		random:   rand.New(rand.NewPCG(4, 0)), //nolint:gosec // training needs no secure randomness
	}
	for i, v := range views {
		l.addTargets(i, v.Objects)
	}
	l.standardize()
	layers := headLayers(len(d.Classes))
	last := layers[len(layers)-1]
	l.optimiser = newAdamW(1, last.end())
	l.detector.parameters = l.optimiser.Weights
	for _, layer := range layers {
		deviation := math.Sqrt(2 / float64(layer.fanIn())) // He et al. 2015, arXiv 1502.01852
		if layer == last {
			deviation /= 10
		}
		for i := layer.start; i < layer.biasStart(); i++ {
			l.detector.parameters[i] = float32(deviation * l.random.NormFloat64())
		}
	}
	l.detector.parameters[last.biasStart()] = priorLogit
	return l
}

// addTargets computes a view's targets. The score is a Gaussian around each object's centre, and is 1 at the nearest
// patch. Where two Gaussians meet, the higher one decides.
func (l *DetectorLearner) addTargets(view int, objects []DetectorObject) {
	const minSide, sigmasPerSide, minSigma, reach = 0.3, 5, 0.4, 4
	rows, columns := l.detector.Size.rows(), l.detector.Size.columns()
	targets := make([]patchTarget, rows*columns)
	for _, o := range objects {
		cx, cy := (o.Box.X1+o.Box.X2)/2/Stride, (o.Box.Y1+o.Box.Y2)/2/Stride
		w, h := max(o.Box.W()/Stride, minSide), max(o.Box.H()/Stride, minSide)
		sigmaX, sigmaY := max(w/sigmasPerSide, minSigma), max(h/sigmasPerSide, minSigma)
		exponent := func(row, column int) float64 {
			x, y := (float64(column)+0.5-cx)/sigmaX, (float64(row)+0.5-cy)/sigmaY
			return -(x*x + y*y) / 2
		}
		centre := patchPlace{view, min(max(int(cy), 0), rows-1), min(max(int(cx), 0), columns-1)}
		l.centres = append(l.centres, centre)
		peak := exponent(centre.row, centre.column)
		for row := max(int(cy-reach*sigmaY), 0); row <= min(int(cy+reach*sigmaY), rows-1); row++ {
			for column := max(int(cx-reach*sigmaX), 0); column <= min(int(cx+reach*sigmaX), columns-1); column++ {
				t := &targets[row*columns+column]
				if score := float32(math.Exp(exponent(row, column) - peak)); score > t.score {
					*t = patchTarget{score: score, class: o.Class, box: [4]float32{
						float32(cx-float64(column)-0.5) / offsetUnit,
						float32(cy-float64(row)-0.5) / offsetUnit,
						float32(math.Log(w / sizeUnit)),
						float32(math.Log(h / sizeUnit)),
					}}
				}
			}
		}
	}
	l.targets = append(l.targets, targets)
}

// standardize measures the mean and the standard deviation of each feature over all patches.
func (l *DetectorLearner) standardize() {
	const minVariance = 1e-6
	var sums, squares [Channels]float64
	for _, view := range l.views {
		for at := 0; at < len(view.Features); at += Channels {
			for c, v := range view.Features[at : at+Channels] {
				sums[c] += float64(v)
				squares[c] += float64(v) * float64(v)
			}
		}
	}
	n := float64(len(l.views) * l.detector.Size.Patches())
	l.detector.mean = make([]float32, Channels)
	l.detector.scale = make([]float32, Channels)
	for c, sum := range sums {
		mean := sum / n
		l.detector.mean[c] = float32(mean)
		l.detector.scale[c] = float32(1 / math.Sqrt(max(squares[c]/n-mean*mean, minVariance)))
	}
}

// Detector returns the detector. It must be called after the last Step.
func (l *DetectorLearner) Detector() *Detector { return new(l.detector) }

// window is a part of a view that one step learns.
type window struct {
	corner patchPlace
	gains  [Channels]float32 // gains standardises the features, and is 0 for the channels that are dropped out.
}

func (l *DetectorLearner) drawWindow(nearObject bool) (w window) {
	rows, columns := l.detector.Size.rows(), l.detector.Size.columns()
	middle := patchPlace{l.random.IntN(len(l.views)), l.random.IntN(rows), l.random.IntN(columns)}
	if nearObject {
		middle = l.centres[l.random.IntN(len(l.centres))]
		middle.row += l.random.IntN(2*windowJitter+1) - windowJitter
		middle.column += l.random.IntN(2*windowJitter+1) - windowJitter
	}
	w.corner = patchPlace{
		view:   middle.view,
		row:    min(max(middle.row-l.rows/2, 0), rows-l.rows),
		column: min(max(middle.column-l.columns/2, 0), columns-l.columns),
	}
	for c, scale := range l.detector.scale {
		if l.random.Float32() >= detectorDropout {
			w.gains[c] = scale / (1 - detectorDropout)
		}
	}
	return w
}

// Step makes one step of training. It calls `run` concurrently, once for each shard from 0 to DetectorShards-1. That
// function must run GradientGraph on the input, and return the output, which must stay valid until Step returns. The
// error is that of `run` or of ctx.
func (l *DetectorLearner) Step(ctx context.Context, run func(shard int, input []float32) ([]float32, error)) error {
	var windows [DetectorShards][shardWindows]window
	for shard := range windows {
		for i := range shardWindows {
			windows[shard][i] = l.drawWindow(i%2 == 1)
		}
	}
	var gradients [DetectorShards][]float32
	var weights [DetectorShards]float32
	err := parallel.Try(ctx, DetectorShards, func(_ *struct{}, shard int) (err error) {
		weights[shard] = l.fillInput(shard, windows[shard][:])
		gradients[shard], err = run(shard, l.inputs[shard])
		return err
	})
	if err != nil {
		return err
	}
	// The loss is divided by the total weight of the objects' patches, so that its scale does not depend on their number.
	total := float32(0)
	for _, weight := range weights {
		total += weight
	}
	for _, gradient := range gradients {
		l.optimiser.accumulate(0, 1/max(total, 1), gradient)
	}
	l.steps++
	cosine := (1 + math.Cos(math.Pi*float64(l.steps)/DetectorSteps)) / 2
	l.optimiser.step(detectorRate*min(float64(l.steps)/warmUpSteps, 1)*cosine, 0)
	return nil
}

// fillInput writes a shard's input as gradientLayout describes it, and returns the sum of its patches' weights.
func (l *DetectorLearner) fillInput(shard int, windows []window) (total float32) {
	layout := l.layout()
	if l.inputs[shard] == nil {
		l.inputs[shard] = make([]float32, layout.end)
	}
	input := l.inputs[shard]
	copy(input, l.detector.parameters)
	clear(input[layout.targets:])
	features, targets := input[layout.features:], input[layout.targets:]
	for i := range windows {
		w := &windows[i]
		for p := range l.rows * l.columns {
			patch := (w.corner.row+p/l.columns)*l.detector.Size.columns() + w.corner.column + p%l.columns
			for c, v := range l.views[w.corner.view].Features[patch*Channels:][:Channels] {
				features[c] = (v - l.detector.mean[c]) * w.gains[c]
			}
			t := l.targets[w.corner.view][patch]
			targets[0] = t.score
			if t.score > minBoxTarget {
				copy(targets[1:], t.box[:])
				targets[boxWeightColumn] = t.score
				total += t.score
				if t.class != NoClass {
					targets[classWeightColumn] = t.score
					targets[firstClassColumn+t.class] = t.score
				}
			}
			features, targets = features[Channels:], targets[layout.targetWidth:]
		}
	}
	return total
}
