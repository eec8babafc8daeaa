package graph

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Training must use the boxes that mark defects. Here every defective image has two unusual patches, and only the box
// says which of the two is the defect.
func TestBoxesSayWhatTheDefectIs(t *testing.T) {
	const images, patches, width, defect, bystander = 20, 16, 8, 3, 9
	read := func(dst []float32, image, patch int) {
		random := rand.New(rand.NewPCG(uint64(image), uint64(patch)))
		for i := range dst {
			dst[i] = float32(random.NormFloat64())
		}
		if image%2 == 1 && (patch == defect || patch == bystander) {
			dst[patch%width] += 6
		}
	}
	var bags []Bag
	for i := 0; i < images; i += 2 {
		bags = append(bags, Bag{i, Indices(patches), false}, Bag{i + 1, []int{defect - 1, defect, defect + 1}, true})
	}
	// The last two images are not used in training.
	nearest := slices.Repeat([][]float64{make([]float64, patches)}, images+2)
	logits := learn(NewSamples(width, read, bags), bags, nearest)
	if got := logits[images+1]; got[defect] < got[bystander]+1 || got[defect] < (Size{}).Distance(logits[images])+1 {
		t.Errorf("logits %.1f: want patch %d well above patch %d and a good image", got, defect, bystander)
	}
	if NewLearner(Samples{}, bags[:1], 0) != nil {
		t.Error("a learner without a defective bag")
	}
}

// Training must learn a defect of only three patches, without a box to mark it. As a decoy, the bad training images
// also share a large, harmless shadow. What sets the defect apart is its distance from all good patches.
func TestASmallDefectIsLearnedWithoutABox(t *testing.T) {
	const images, patches, width, defect = 12, 256, 32, 100
	read := func(dst []float32, image, patch int) {
		random := rand.New(rand.NewPCG(uint64(image), uint64(patch)))
		for i := range dst {
			dst[i] = float32(random.NormFloat64())
		}
		for i := range width / 4 {
			if image%2 == 1 && patch/3 == defect/3 {
				dst[i] += 2
			} else if image%2 == 1 && image < images && patch < patches/4 {
				dst[width/2+i] += 2
			}
		}
	}
	var bags []Bag
	var nearest [][]float64
	for i := range images + 2 { // the last two images are not used in training
		bags = append(bags, Bag{i, Indices(patches), i%2 == 1})
		nearest = append(nearest, make([]float64, patches))
		for p := range patches {
			nearest[i][p] = float64(p) / patches
			if i%2 == 1 && p/3 == defect/3 {
				nearest[i][p] += 2
			}
		}
	}
	logits := learn(NewSamples(width, read, bags[:images]), bags[:images], nearest)
	if got, good := logits[images+1][defect], slices.Max(logits[images]); got <= good {
		t.Errorf("a new defect has the logit %.1f: want it above %.1f, the highest of a good image", got, good)
	}
}

// learn trains a defect head on the labelled groups of patches in bags, and returns its outputs as logits[image][patch].
func learn(s Samples, bags []Bag, nearest [][]float64) (logits [][]float64) {
	l := NewLearner(s, bags, 0)
	x := make([]float32, len(s.mean))
	for range Rounds {
		l.Round(nearest, logits)
		network := l.Network()
		logits = make([][]float64, len(nearest))
		for image := range nearest {
			for patch := range nearest[image] {
				s.read(x, image, patch)
				logits[image] = append(logits[image], logitOf(network, x))
			}
		}
	}
	return logits
}

func logitOf(n Network, x []float32) float64 {
	logit := n.Output.Bias[0]
	for j, sum := range n.Hidden.Bias {
		for i, w := range n.Hidden.row(j) {
			sum += w * x[i]
		}
		logit += max(sum, 0) * n.Output.Weights[j]
	}
	return float64(logit)
}
