package graph

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
)

// Training hyperparameters. ADR 0100 explains how they were chosen.
const (
	// Rounds is how many times the caller must call Learner.Round to complete training.
	Rounds = 10
	// The first broadRounds training rounds use many patches of each image, and later rounds use only the
	// highest-scoring patches. Scores are random at first, so relying on them too early would reinforce random choices.
	broadRounds = 3
	roundSteps  = 30
	// batchBags is how many examples (bags) each training step takes from each of the two classes, good and defective.
	batchBags = 8
	// candidates is how many image patches of each example a training step evaluates. It must be a multiple of 4.
	candidates = 8
	// In the later training rounds, an example's score is the mean of its few highest patch scores. witnesses is how
	// many are averaged.
	witnesses    = 3
	dropout      = 0.4
	learningRate = 0.001
	weightDecay  = 0.1
)

// Bag is a set of patches that share one label, for multiple-instance learning. It covers either a whole image or a box
// around a defect. A good bag has no defective patches, and a defective bag has at least one.
type Bag struct {
	Image     int
	Patches   []int
	Defective bool
}

// Ranked returns the bag's patch indices p, sorted by decreasing values[p].
func (b Bag) Ranked(values []float64) []int {
	return slices.SortedStableFunc(slices.Values(b.Patches), func(p, q int) int {
		return cmp.Compare(values[q], values[p])
	})
}

// Witnesses returns the few patches that most likely show the bag's defect.
func (b Bag) Witnesses(values []float64) []int { return b.Ranked(values)[:witnessesOf(len(b.Patches))] }

// witnessesOf returns how many of the patches in a defect's box are assumed to show the defect. Such a box contains
// mostly good surface, so the result is at most a third of the patches, rounded up.
func witnessesOf(patches int) int { return min(witnesses, (patches+2)/3) }

// Samples provides patch features for training, standardised by the mean and variance of the good images.
type Samples struct {
	read        func(dst []float32, image, patch int)
	mean, scale []float32
}

// NewSamples returns Samples with the mean and variance of each feature, computed over the bags that are not defective.
// The callback `read` must copy one patch's feature vector, of length width, to dst.
func NewSamples(width int, read func(dst []float32, image, patch int), bags []Bag) Samples {
	x := make([]float32, width)
	sums := make([]float64, width)
	squares := make([]float64, width)
	n := 0.0
	for _, b := range bags {
		if b.Defective {
			continue
		}
		for _, p := range b.Patches {
			read(x, b.Image, p)
			for i, v := range x {
				sums[i] += float64(v)
				squares[i] += float64(v) * float64(v)
			}
			n++
		}
	}
	// minVariance keeps a nearly constant feature from being amplified. A fixed value works because feature vectors
	// have unit length.
	const minVariance = 1e-6
	s := Samples{read: read}
	for i, sum := range sums {
		mean := sum / n
		s.mean = append(s.mean, float32(mean))
		s.scale = append(s.scale, float32(1/math.Sqrt(max(squares[i]/n-mean*mean, minVariance))))
	}
	return s
}

// get writes a patch's standardised features to dst, multiplied elementwise by gains.
func (s Samples) get(dst []float32, image, patch int, gains []float32) {
	s.read(dst, image, patch)
	for i, v := range dst {
		dst[i] = (v - s.mean[i]) * s.scale[i] * gains[i]
	}
}

// forRaw converts a layer that was trained on standardised features into an equivalent layer for raw features.
func (s Samples) forRaw(l Layer) Layer {
	out := l.clone()
	for j := range out.Bias {
		row := out.row(j)
		for i := range row {
			row[i] *= s.scale[i]
			out.Bias[j] -= row[i] * s.mean[i]
		}
	}
	return out
}

// dropOut fills gains with a random dropout mask. Dropped features get 0, and the others are scaled up to keep the mean
// at 1.
func dropOut(gains []float32, random *rand.Rand) {
	for i := range gains {
		gains[i] = 0
		if random.Float32() >= dropout {
			gains[i] = 1 / (1 - dropout)
		}
	}
}

// Learner trains a Network to find defective image patches. It uses multiple-instance learning: labels apply to groups
// of patches (bags), not to single patches. A bag's prediction is the mean logit of its highest-scoring patches, and
// training minimises the logistic loss.
//
// Scoring every patch at every step would take minutes in Go, so training proceeds in rounds. The caller scores all
// patches once per round, with the ONNX graph from Logits, and the round trains only on the highest-scoring ones.
type Learner struct {
	samples        Samples
	bags           [2][]Bag // bags[0] contains the good training examples, and bags[1] the defective ones.
	random         *rand.Rand
	hidden, output *adamW
	round          int

	gains []float32
	x     [candidates][]float32
}

// NewLearner returns a Learner, or nil if bags lacks either good or defective examples. The same seed gives the same
// training result.
func NewLearner(s Samples, bags []Bag, seed uint64) *Learner {
	width := len(s.mean)
	l := &Learner{
		samples: s,
		random:  rand.New(rand.NewPCG(2, seed)), //nolint:gosec // training needs no secure randomness
		hidden:  newAdamW(hiddenUnits, width),
		output:  newAdamW(1, hiddenUnits),
		gains:   make([]float32, width),
	}
	for _, b := range bags {
		if b.Defective {
			l.bags[1] = append(l.bags[1], b)
		} else {
			l.bags[0] = append(l.bags[0], b)
		}
	}
	if len(l.bags[0]) == 0 || len(l.bags[1]) == 0 {
		return nil
	}
	for i := range l.x {
		l.x[i] = make([]float32, width)
	}
	l.hidden.randomize(l.random, 1)
	l.output.randomize(l.random, 0.3)
	return l
}

// Network returns a copy of the network in its current state of training.
func (l *Learner) Network() Network {
	return Network{Hidden: l.samples.forRaw(l.hidden.Layer), Output: l.output.clone()}
}

// Round runs the next round of training. Both arguments are indexed by [image][patch]:
//   - nearest is each patch's distance to the nearest good patch.
//   - logits is the current Network's output. The first round ignores it.
//
// Early rounds favour the patches that least resemble any good patch. Otherwise the network would often overlook a
// small defect, and instead learn some harmless feature that the few bad images share.
func (l *Learner) Round(nearest, logits [][]float64) {
	ranks := logits
	if l.round == 0 {
		ranks = nearest
	} else if l.round < broadRounds {
		ranks = l.standardSum(nearest, logits)
	}
	var pools [2][]Bag
	for label, bags := range l.bags {
		for _, b := range bags {
			b.Patches = b.Ranked(ranks[b.Image])[:l.poolSize(len(b.Patches))]
			pools[label] = append(pools[label], b)
		}
	}
	for step := range roundSteps {
		for _, pool := range pools {
			for range batchBags {
				l.backpropagate(pool[l.random.IntN(len(pool))])
			}
		}
		done := float64(l.round*roundSteps+step) / (Rounds * roundSteps)
		l.hidden.step(learningRate, done)
		l.output.step(learningRate, done)
	}
	l.round++
}

// standardSum returns the element-wise sum a/σ(a) + b/σ(b), so that a and b have equal influence. σ is the standard
// deviation over the training patches.
func (l *Learner) standardSum(a, b [][]float64) [][]float64 {
	deviationA := l.deviation(a)
	deviationB := l.deviation(b)
	sums := make([][]float64, len(a))
	for image := range a {
		for p, v := range a[image] {
			sums[image] = append(sums[image], v/deviationA+b[image][p]/deviationB)
		}
	}
	return sums
}

// deviation returns the standard deviation of values[image][patch] over all training patches. The result is never 0.
func (l *Learner) deviation(values [][]float64) float64 {
	const minVariance = 1e-12
	var n, sum, squares float64
	for _, b := range slices.Concat(l.bags[0], l.bags[1]) {
		for _, p := range b.Patches {
			v := values[b.Image][p]
			sum += v
			squares += v * v
			n++
		}
	}
	mean := sum / n
	return math.Sqrt(max(squares/n-mean*mean, minVariance))
}

// poolSize returns how many patches of an image to train on in the current round. The first round uses the top quarter
// of the patches. Later rounds use fewer and fewer, down to a fixed minimum.
func (l *Learner) poolSize(patches int) int {
	if l.round >= broadRounds {
		return min(candidates, patches)
	}
	quarter := float64(patches) / 4
	size := quarter * math.Pow(candidates/quarter, float64(l.round)/broadRounds)
	return min(max(int(size), candidates), patches)
}

// backpropagate accumulates the gradient for one training example. If the example has many patches, a random sample of
// them is used.
func (l *Learner) backpropagate(pool Bag) {
	dropOut(l.gains, l.random)
	n := min(len(pool.Patches), candidates)
	for i := range n {
		at := i
		if len(pool.Patches) > candidates {
			at = l.random.IntN(len(pool.Patches))
		}
		l.samples.get(l.x[i], pool.Image, pool.Patches[at], l.gains)
	}
	var units [candidates][hiddenUnits]float32
	logits := make([]float64, candidates)
	for j, bias := range l.hidden.Bias {
		for i := 0; i < n; i += 4 {
			for k, sum := range dot4(l.hidden.row(j), l.x[i], l.x[i+1], l.x[i+2], l.x[i+3]) {
				units[i+k][j] = max(sum+bias, 0)
				logits[i+k] += float64(units[i+k][j] * l.output.Weights[j])
			}
		}
	}
	chosen := Bag{Patches: Indices(n)}.Ranked(logits)
	if len(pool.Patches) <= candidates {
		chosen = chosen[:witnessesOf(n)]
	}
	logit := float64(l.output.Bias[0])
	for _, i := range chosen {
		logit += logits[i] / float64(len(chosen))
	}
	residual := 1 / (1 + math.Exp(-logit))
	if pool.Defective {
		residual--
	}
	slope := float32(residual) / float32(2*batchBags*len(chosen))
	for _, i := range chosen {
		l.output.accumulate(0, slope, units[i][:])
		for j, unit := range units[i] {
			if unit > 0 {
				l.hidden.accumulate(j, slope*l.output.Weights[j], l.x[i])
			}
		}
	}
}

// FitClasses trains a softmax layer that predicts the defect class of an image patch. The examples of class i are in
// byClass[i], and must contain only patches that show the defect. Classes are weighted equally, and a class without
// examples is never predicted.
func FitClasses(s Samples, byClass [][]Bag) Layer {
	const rate, never = 0.01, -30
	random := rand.New(rand.NewPCG(3, 0)) //nolint:gosec // training needs no secure randomness
	layer := newAdamW(len(byClass), len(s.mean))
	for class, bags := range byClass {
		if len(bags) == 0 {
			layer.Bias[class] = never
		}
	}
	x := make([]float32, len(s.mean))
	gains := make([]float32, len(x))
	for step := range Rounds * roundSteps {
		for class, bags := range byClass {
			for range min(len(bags), batchBags) {
				b := bags[random.IntN(len(bags))]
				dropOut(gains, random)
				s.get(x, b.Image, b.Patches[random.IntN(len(b.Patches))], gains)
				for j, p := range layer.softmax(x) {
					if j == class {
						p--
					}
					layer.accumulate(j, float32(p)/float32(min(len(bags), batchBags)), x)
				}
			}
		}
		layer.step(rate, float64(step)/(Rounds*roundSteps))
	}
	for class, bags := range byClass {
		if len(bags) == 0 { // If a class has no examples, make sure that it is never predicted, whatever the input.
			clear(layer.row(class))
			layer.Bias[class] = -1e4
		}
	}
	return s.forRaw(layer.Layer)
}

// Indices returns 0 to n-1.
func Indices(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}
