package graph

import (
	"context"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/blas/blas32"
	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/models"
)

// Pooling is the way in which a Classifier combines the features of an image's patches.
type Pooling string

const (
	// Anywhere takes the mean and the maximum over all patches, so it suits parts that move.
	Anywhere Pooling = "anywhere"
	// InPlace keeps all patches in their order. It tells left from right, and needs parts that lie still.
	InPlace Pooling = "in place"
)

const (
	// ridge is the regularisation of the regression, for a kernel whose blocks have a variance of 1.
	ridge = 0.05
	// A block is scaled as if it had at least this variance. Otherwise rounding errors, or a slight tint on
	// grey parts, would be enlarged until they counted as much as a real difference.
	minVariance       = 1e-3
	minColourVariance = 0.05
	// Cross-validation chooses between these two shares of the kernel for the colour.
	lowColourShare  = 0.1
	highColourShare = 0.5
)

// SortExample is one labelled image for FitClassifier.
type SortExample struct {
	Features []float32 // the output of the graph of Extractor.SortFeatures
	Class    int       // counted from 0
	Group    int       // Examples with the same Group, which is 0 or more, are held out together.
}

// HeldOutAnswer is the answer for an example from a Classifier that was fitted without the example's group.
type HeldOutAnswer struct {
	Best, Second int // the two classes with the highest scores
	Lead         float64
	// Novel is true if the image is unlike the examples of Best. Classifier.Calibrate sets this field.
	Novel bool
}

// IsClose reports whether the two best classes are too close for a clear answer.
func (a HeldOutAnswer) IsClose() bool { return a.Lead <= models.MinLead }

// Classifier is a taught classifier: a ridge regression on the backbone's features, with tests for "unsure" (ADR 0196).
type Classifier struct {
	Extractor Extractor
	regression

	classes   int
	examples  []SortExample
	mean      []float32 // mean is the mean of the examples' features.
	variances []float64 // variances has the mean squared distance from that mean for each block.
	tests     []noveltyTest
}

// regression is a ridge regression in its dual form, to targets of 1 for an example's class and 0 for the others.
type regression struct {
	Pooling      Pooling
	HeldOut      []HeldOutAnswer // one for each example
	colourShare  float64
	coefficients *mat.Dense // one row for each example, and one column for each class
	squaredError float64    // the total over the held-out scores
}

// FitClassifier fits a regression for each pooling and share of colour, and keeps the regression with the least error in
// cross-validation. Each class needs examples in two groups or more. Call Calibrate before Graph.
func FitClassifier(ctx context.Context, e Extractor, classes int, examples []SortExample) (*Classifier, error) {
	l := e.sortLayout()
	n := len(examples)
	s := &Classifier{Extractor: e, classes: classes, examples: examples, mean: make([]float32, l.length())}
	for _, x := range examples {
		blas32.Axpy(1/float32(n), vector(x.Features), vector(s.mean))
	}
	var grams []*mat.SymDense
	for _, b := range l.blocks {
		gram, err := s.gram(ctx, b)
		if err != nil {
			return nil, err
		}
		least := minVariance
		if b.isColour {
			least = minColourVariance
		}
		if b.pooling == InPlace {
			least *= math.Sqrt(float64(e.Size.Patches())) // A real difference may cover only a few of the patches.
		}
		grams = append(grams, gram)
		s.variances = append(s.variances, max(gram.Trace()/float64(n), least))
	}
	for _, share := range []float64{lowColourShare, highColourShare} {
		best := Classifier{examples: examples}
		for _, pooling := range []Pooling{Anywhere, InPlace} {
			r, err := s.regress(grams, pooling, share)
			if err != nil {
				return nil, fmt.Errorf("fit the classifier: %w", err)
			}
			if best.HeldOut == nil || r.squaredError < best.squaredError {
				best.regression = r
			}
		}
		// Colour changes with the light, so it gets the high share only if that gives more right answers.
		if s.HeldOut == nil || best.Loss() < s.Loss() {
			s.regression = best.regression
		}
	}
	return s, nil
}

// gram returns the dot products of all pairs of centred examples within one block.
func (s *Classifier) gram(ctx context.Context, b block) (*mat.SymDense, error) {
	const chunk = 1024 // Short stretches stay in the cache, and keep the float32 sums accurate.
	gram := mat.NewSymDense(len(s.examples), nil)
	rows := make([][]float32, len(s.examples))
	for from := b.from; from < b.to && ctx.Err() == nil; from += chunk {
		for i := range rows {
			rows[i] = s.centred(i, from, min(from+chunk, b.to))
		}
		parallel.For(len(rows), func(k int) {
			for i := k; i < len(rows); i++ {
				gram.SetSym(k, i, gram.At(k, i)+float64(dot(rows[i], rows[k])))
			}
		})
	}
	return gram, ctx.Err()
}

// centred returns a copy of a stretch of an example's features, minus their mean.
func (s *Classifier) centred(example, from, to int) []float32 {
	x := slices.Clone(s.examples[example].Features[from:to])
	blas32.Axpy(-1, vector(s.mean[from:to]), vector(x))
	return x
}

// blockWeights returns the factor of each block's dot product in the kernel. It is 0 for the other pooling's blocks.
func (s *Classifier) blockWeights(pooling Pooling, colourShare float64) []float64 {
	blocks := s.Extractor.sortLayout().blocks
	shares := map[bool]float64{true: colourShare, false: 1 - colourShare}
	counts := map[bool]float64{}
	for _, b := range blocks {
		if b.pooling == pooling {
			counts[b.isColour]++
		}
	}
	weights := make([]float64, len(blocks))
	for i, b := range blocks {
		if b.pooling == pooling {
			weights[i] = shares[b.isColour] / counts[b.isColour] / s.variances[i]
		}
	}
	return weights
}

// regress fits one regression to the backbone's features.
func (s *Classifier) regress(grams []*mat.SymDense, pooling Pooling, colourShare float64) (regression, error) {
	kernel := mat.NewSymDense(len(s.examples), nil)
	for i, weight := range s.blockWeights(pooling, colourShare) {
		floats.AddScaled(kernel.RawSymmetric().Data, weight, grams[i].RawSymmetric().Data)
	}
	r, err := crossValidate(kernel, s.examples, s.classes)
	r.Pooling = pooling
	r.colourShare = colourShare
	return r, err
}

// crossValidate fits a ridge regression, and cross-validates it without fitting again. If A is the inverse of the
// regularised kernel, the held-out residuals of a group G are inverse(A[G,G]) times the coefficients of G (An et al.
// 2007). It overwrites the kernel.
func crossValidate(kernel *mat.SymDense, examples []SortExample, classes int) (regression, error) {
	n := len(examples)
	r := regression{HeldOut: make([]HeldOutAnswer, n)}
	floats.AddConst(1, kernel.RawSymmetric().Data) // The constant gives each class a bias.
	targets := mat.NewDense(n, classes, nil)
	groups := map[int][]int{}
	for i, x := range examples {
		kernel.SetSym(i, i, kernel.At(i, i)+ridge)
		targets.Set(i, x.Class, 1)
		groups[x.Group] = append(groups[x.Group], i)
	}
	var inverse mat.Dense
	if err := inverse.Inverse(kernel); err != nil {
		return r, err
	}
	r.coefficients = &mat.Dense{}
	r.coefficients.Mul(&inverse, targets)
	squares := make([]float64, n)
	for _, group := range groups {
		var residuals mat.Dense
		err := residuals.Solve(submatrix(&inverse, group, group), submatrix(r.coefficients, group, Indices(classes)))
		if err != nil {
			return r, err
		}
		for k, i := range group {
			scores := make([]float64, classes)
			for c, target := range targets.RawRowView(i) {
				scores[c] = min(max(target-residuals.At(k, c), 0), 1)
				squares[i] += (scores[c] - target) * (scores[c] - target)
			}
			order := make([]int, classes)
			floats.ArgsortStable(scores, order)
			last := classes - 1
			r.HeldOut[i] = HeldOutAnswer{Best: order[last], Second: order[last-1], Lead: scores[last] - scores[last-1]}
		}
	}
	r.squaredError = floats.Sum(squares)
	return r, nil
}

func submatrix(m *mat.Dense, rows, columns []int) *mat.Dense {
	var values []float64
	for _, row := range rows {
		values = append(values, pick(m.RawRowView(row), columns)...)
	}
	return mat.NewDense(len(rows), len(columns), values)
}

// linear returns the regression as a dense layer on the centred features from `from` to `to`, with one row of weights
// for each class.
func (s *Classifier) linear(from, to int) (weights, bias []float32) {
	weights = make([]float32, s.classes*(to-from))
	bias = make([]float32, s.classes)
	factors := s.featureWeights(s.Pooling, s.colourShare)[from:to]
	for i := range s.examples {
		x := multiply(s.centred(i, from, to), factors)
		for c, coefficient := range s.coefficients.RawRowView(i) {
			blas32.Axpy(float32(coefficient), vector(x), vector(weights[c*len(x):][:len(x)]))
			bias[c] += float32(coefficient)
		}
	}
	return weights, bias
}

// featureWeights is like blockWeights, with one entry for each feature.
func (s *Classifier) featureWeights(pooling Pooling, colourShare float64) (all []float32) {
	weights := s.blockWeights(pooling, colourShare)
	for i, b := range s.Extractor.sortLayout().blocks {
		all = append(all, slices.Repeat([]float32{float32(weights[i])}, b.to-b.from)...)
	}
	return all
}

// Loss counts the held-out examples without a clear and right answer. A clear but wrong answer counts as 3.
func (s *Classifier) Loss() (loss float64) {
	for i, a := range s.HeldOut {
		if a.IsClose() {
			loss++
		} else if a.Best != s.examples[i].Class {
			loss += 3
		}
	}
	return loss
}

func vector(x []float32) blas32.Vector { return blas32.Vector{N: len(x), Inc: 1, Data: x} }

func dot(a, b []float32) float32 { return blas32.Implementation().Sdot(len(a), a, 1, b, 1) }

// multiply multiplies each element of x by its factor, in place, and returns x.
func multiply(x, factors []float32) []float32 {
	for i := range x {
		x[i] *= factors[i]
	}
	return x
}
