package graph

import (
	"math"
	"math/rand/v2"
	"slices"
)

// adamW is a network layer that is being trained, together with the state of its AdamW optimiser (Loshchilov and Hutter
// 2019, arXiv 1711.05101).
type adamW struct {
	Layer
	gradient, mean, square Layer
	steps                  float64
}

func newAdamW(outputs, inputs int) *adamW {
	zero := Layer{Weights: make([]float32, outputs*inputs), Bias: make([]float32, outputs)}
	return &adamW{
		Layer:    zero,
		gradient: zero.clone(),
		mean:     zero.clone(),
		square:   zero.clone(),
	}
}

// randomize initialises the weights so that standardised inputs produce outputs with the given standard deviation.
func (a *adamW) randomize(random *rand.Rand, deviation float64) {
	for i := range a.Weights {
		a.Weights[i] = float32(random.NormFloat64() * deviation / math.Sqrt(float64(a.inputs())))
	}
}

// accumulate adds one sample's gradient for the weights of one output. The sample's input is x, and slope is the
// derivative of the loss with respect to that output.
func (a *adamW) accumulate(output int, slope float32, x []float32) {
	a.gradient.Bias[output] += slope
	row := a.gradient.row(output)[:len(x)]
	for i, v := range x {
		row[i] += slope * v
	}
}

// step applies the accumulated gradient and clears it. The argument `done` is the progress of training, from 0 to 1.
// The learning rate falls to 0 during the second half of training.
func (a *adamW) step(rate, done float64) {
	const beta1, beta2, epsilon = 0.9, 0.999, 1e-8
	a.steps++
	rate *= min(1, 2*(1-done))
	keep := float32(1 - rate*weightDecay)
	stride := float32(rate * math.Sqrt(1-math.Pow(beta2, a.steps)) / (1 - math.Pow(beta1, a.steps)))
	update := func(values, gradient, mean, square []float32) {
		for i, g := range gradient {
			mean[i] = beta1*mean[i] + (1-beta1)*g
			square[i] = beta2*square[i] + (1-beta2)*g*g
			values[i] = keep*values[i] - stride*mean[i]/(float32(math.Sqrt(float64(square[i])))+epsilon)
		}
		clear(gradient)
	}
	update(a.Weights, a.gradient.Weights, a.mean.Weights, a.square.Weights)
	update(a.Bias, a.gradient.Bias, a.mean.Bias, a.square.Bias)
}

func (l Layer) clone() Layer {
	return Layer{Weights: slices.Clone(l.Weights), Bias: slices.Clone(l.Bias)}
}

// softmax returns the probability of each output.
func (l Layer) softmax(x []float32) []float64 {
	out := make([]float64, len(l.Bias))
	for j, sum := range l.Bias {
		for i, w := range l.row(j) {
			sum += w * x[i]
		}
		out[j] = float64(sum)
	}
	largest := slices.Max(out)
	total := 0.0
	for j, logit := range out {
		out[j] = math.Exp(logit - largest)
		total += out[j]
	}
	for j := range out {
		out[j] /= total
	}
	return out
}

// dot4 returns the dot products of w with four vectors. It is faster than four separate loops, because the CPU can work
// on the sums in parallel.
func dot4(w, a, b, c, d []float32) [4]float32 {
	a = a[:len(w)]
	b = b[:len(w)]
	c = c[:len(w)]
	d = d[:len(w)]
	var sumA, sumB, sumC, sumD float32
	for i, v := range w {
		sumA += v * a[i]
		sumB += v * b[i]
		sumC += v * c[i]
		sumD += v * d[i]
	}
	return [4]float32{sumA, sumB, sumC, sumD}
}
