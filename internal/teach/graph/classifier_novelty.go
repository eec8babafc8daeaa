package graph

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/vision"
)

const (
	// noveltyMargin is the limit for an image's distance from a class, as a multiple of the largest distance that a
	// held-out example of that class has.
	noveltyMargin = 1.25
	worstPatches  = 3
	// A class keeps at most this many patches and pooled vectors, which limits the model's size and time.
	maxClassPatches = 2800
	maxClassVectors = 100
	noGroup         = -1
)

// noveltyTest finds images that are unlike the examples of their class. An image consists of one or more vectors. Its
// distance from a class is the mean, over its worst vectors, of the squared distance to the class's nearest vector.
type noveltyTest struct {
	reason       string    // one of models.UnsureReasons
	from, to     int       // the stretch of the feature vector that the test reads
	width, worst int       // the length of one vector, and the number of vectors that count
	gains        []float32 // gains has a factor for each feature of the stretch, or is nil.
	// Ten examples rarely include a class's extremes. So the limit is at least the median held-out distance times
	// factor, clamped to the range from least to most. For example, a median of 0.8 and a factor of 2.5 give 2.
	factor, least, most float64
	// An example is a stray from strayAt times that limit on, unless most examples are nearly as far away.
	strayAt float64
	// gaps caches the results of gapsTo. Only missingTest has it.
	gaps *sync.Map

	examples  []SortExample
	vectors   [][]float32 // vectors has all vectors of each example, one after another.
	members   [][]int     // members lists the examples that the model keeps for each class.
	distances []float64   // distances has each example's held-out distance from its own class.
}

// noveltyTests returns the tests before they are fitted. Each test finds something that the others can miss.
func (s *Classifier) noveltyTests() []noveltyTest {
	l := s.Extractor.sortLayout()
	gains := s.featureWeights(Anywhere, 0)[2*colourBins : l.pooled]
	for i, weight := range gains {
		gains[i] = float32(math.Sqrt(float64(weight)))
	}
	whole := func(reason string, from, to int, factor, least, most float64) noveltyTest {
		return noveltyTest{
			reason:  reason,
			from:    from,
			to:      to,
			width:   to - from,
			worst:   1,
			factor:  factor,
			least:   least,
			most:    most,
			strayAt: 2,
		}
	}
	// The pooled features find a foreign image whose single patches look familiar. With the gains, two examples are
	// at a distance of 2 on average.
	pooled := whole("unfamiliar", 2*colourBins, l.pooled, 2.5, 0.5, 2.5)
	pooled.gains = gains
	// The patches find a local difference.
	patches := whole("unfamiliar", l.patches.from, l.patches.to, 2.25, 0.2, 1)
	patches.width = l.width
	patches.worst = worstPatches
	// The maxima of the colour bins find an untaught colour. A white balance that is off by 4 % adds about 0.01.
	colour := whole("colour", colourBins, 2*colourBins, 50, 0.15, 0.6)
	// The exposure finds a black or white image, which the backbone may take for a plain surface.
	exposure := whole("exposure", l.patches.to, l.length(), 0, 1, 1)
	return []noveltyTest{pooled, patches, colour, exposure, missingTest(l)}
}

// Calibrate fits the tests for images that are unlike their class's examples.
func (s *Classifier) Calibrate(ctx context.Context) error {
	s.tests = s.noveltyTests()
	for k := range s.tests {
		t := &s.tests[k]
		t.examples = s.examples
		for _, x := range s.examples {
			vectors := x.Features[t.from:t.to]
			if t.gains != nil {
				vectors = multiply(slices.Clone(vectors), t.gains)
			}
			t.vectors = append(t.vectors, vectors)
		}
		kept := min(max(maxClassPatches*t.width/(t.to-t.from), 2), maxClassVectors)
		if t.isReverse() {
			kept = min(kept, maxExpectedExamples)
		}
		strays := make([]bool, len(s.examples))
		t.members = make([][]int, s.classes)
		chooseMembers := func() {
			for class := range t.members {
				t.members[class] = s.tests[0].mostVaried(class, kept, strays)
			}
		}
		chooseMembers()
		t.distances = make([]float64, len(s.examples))
		err := parallel.Try(ctx, len(s.examples), func(_ *struct{}, i int) error {
			t.distances[i] = t.heldOut(i, s.examples[i].Class)
			return nil
		})
		if err != nil {
			return err
		}
		for i, x := range s.examples {
			a := &s.HeldOut[i]
			distance := t.distances[i]
			if a.Best != x.Class {
				distance = t.heldOut(i, a.Best)
			}
			a.Novel = a.Novel || distance >= t.limit(a.Best, x.Group)
			strays[i] = t.distances[i] >= t.limit(x.Class, noGroup)
		}
		// Forget the strays. Otherwise one misfiled image of an empty belt would make every empty belt pass.
		chooseMembers()
	}
	return nil
}

// mostVaried returns up to `count` examples of a class, in farthest-first order. The first two come from
// different groups, so that every example has a member outside its own group. It skips the strays.
func (t noveltyTest) mostVaried(class, count int, strays []bool) (chosen []int) {
	nearest := make([]float64, len(t.examples)) // the distance to the nearest chosen example
	for len(chosen) < count {
		next := -1
		for i, x := range t.examples {
			if x.Class != class || strays[i] || slices.Contains(chosen, i) {
				continue
			}
			if len(chosen) == 0 {
				nearest[i] = math.Inf(1)
			} else {
				nearest[i] = min(nearest[i], t.distance(t.vectors[i], chosen[len(chosen)-1:]))
			}
			mayFollow := len(chosen) != 1 || x.Group != t.examples[chosen[0]].Group
			if mayFollow && (next < 0 || nearest[i] > nearest[next]) {
				next = i
			}
		}
		if next < 0 {
			break
		}
		chosen = append(chosen, next)
	}
	return chosen
}

// heldOut returns an example's distance from a class, without the members of the example's own group.
func (t noveltyTest) heldOut(example, class int) float64 {
	inGroup := func(i int) bool { return t.examples[i].Group == t.examples[example].Group }
	members := slices.DeleteFunc(slices.Clone(t.members[class]), inGroup)
	if t.isReverse() {
		return t.shortfall(example, members)
	}
	return t.distance(t.vectors[example], members)
}

// distance returns the distance of an image's vectors from the vectors of the given examples.
func (t noveltyTest) distance(image []float32, members []int) float64 {
	return meanOfLargest(t.nearest(image, members), t.worst)
}

// nearest returns the squared distance from each of an image's vectors to the nearest vector of the given examples.
func (t noveltyTest) nearest(image []float32, members []int) []float64 {
	own := slices.Collect(slices.Chunk(image, t.width))
	nearest := slices.Repeat([]float64{math.Inf(1)}, len(own))
	for _, member := range members {
		for other := range slices.Chunk(t.vectors[member], t.width) {
			square := dot(other, other)
			for k, v := range own {
				nearest[k] = min(nearest[k], float64(square-2*dot(v, other)))
			}
		}
	}
	for k, v := range own {
		nearest[k] += float64(dot(v, v))
	}
	return nearest
}

// limit returns the distance from which an image is unlike a class. It ignores the examples of the group `without`.
func (t noveltyTest) limit(class, without int) float64 {
	var own []float64
	for i, x := range t.examples {
		if x.Class == class && x.Group != without {
			own = append(own, t.distances[i])
		}
	}
	typical := max(vision.Median(own), vision.Median(t.distances))
	limit := min(max(t.factor*typical, t.least), t.most)
	// A stray image among the examples must not open the class to every other foreign image.
	stray := t.strayAt * max(limit, 1.5*typical)
	for _, distance := range own {
		if distance < stray {
			limit = max(limit, noveltyMargin*distance)
		}
	}
	return limit
}
