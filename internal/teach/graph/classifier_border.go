package graph

import (
	"image"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/vision"
)

// These constants decide when BackgroundPairs names two classes. ADR 0196 has the measurements.
const (
	// borderCell is the width of the border, and the side of the cells into which an image is divided, in px.
	borderCell = Stride / 2
	// textureGain is the weight of a cell's texture, so that the texture counts as much as the three colour channels.
	textureGain = 3
	// The mean borders of two classes must differ by minBorderDifference grey levels somewhere. A part's faint reflection
	// on the ground stays below that.
	minBorderDifference = 4
	// The border tells two classes apart if it gives minBorderShare of each class's examples their class, and if that
	// share lies minBorderSigmas standard deviations above guessing. That takes at least six parts in all.
	minBorderShare  = 0.8
	minBorderSigmas = 2.4
	// The border is background if the two classes' edges differ minInsideRatio times as much inside it as on it.
	minInsideRatio = 2.75
	// strongestCells is the number of cells that are averaged wherever the strongest difference counts.
	strongestCells = 3
)

// BackgroundPairs returns the pairs of classes that the background alone tells apart. The argument `images` has the
// model's input for each example.
//
// It fits a regression to the border of the images, and cross-validates it. It reads pixels, because each of the
// backbone's features has seen the whole image.
func (s *Classifier) BackgroundPairs(images []*image.NRGBA) (pairs [][2]int, _ error) {
	borders := parallel.Map(images, borderFeatures)
	byClass := make([][]int, s.classes)
	for i, x := range s.examples {
		byClass[x.Class] = append(byClass[x.Class], i)
	}
	for b, second := range byClass {
		for a, first := range byClass[:b] {
			if !differVisibly(pick(borders, first), pick(borders, second)) ||
				!liesInside(pick(images, first), pick(images, second)) {
				continue
			}
			both := slices.Concat(first, second)
			tells, err := s.borderTellsApart(pick(borders, both), pick(s.examples, both))
			if err != nil {
				return nil, err
			}
			if tells {
				pairs = append(pairs, [2]int{a, b})
			}
		}
	}
	return pairs, nil
}

func meanBorder(borders [][]float64) []float64 {
	mean := make([]float64, len(borders[0]))
	for _, border := range borders {
		floats.AddScaled(mean, 1/float64(len(borders)), border)
	}
	return mean
}

// differVisibly reports whether the mean borders of two classes differ by minBorderDifference.
func differVisibly(first, second [][]float64) bool {
	differences := meanBorder(first)
	for i, other := range meanBorder(second) {
		differences[i] = math.Abs(differences[i] - other)
	}
	return meanOfLargest(differences, strongestCells) >= minBorderDifference
}

// borderTellsApart reports whether a regression on the borders gives the held-out examples of two classes their class.
// Classes with very few parts could be told apart by chance, so the result is false for them.
func (s *Classifier) borderTellsApart(borders [][]float64, examples []SortExample) (bool, error) {
	n := len(borders)
	mean := meanBorder(borders)
	centred := mat.NewDense(n, len(mean), nil)
	for i, border := range borders {
		floats.SubTo(centred.RawRowView(i), border, mean)
	}
	var gram mat.SymDense
	gram.SymOuterK(1, centred)
	gram.ScaleSym(float64(n)/gram.Trace(), &gram)
	r, err := crossValidate(&gram, examples, s.classes)
	if err != nil {
		return false, err
	}
	all, right := map[int]float64{}, map[int]float64{}
	groups := map[int]bool{}
	for i, x := range examples {
		groups[x.Group] = true
		all[x.Class]++
		if a := r.HeldOut[i]; a.Best == x.Class && !a.IsClose() {
			right[x.Class]++
		}
	}
	share := 1.0
	for class := range all {
		share = min(share, right[class]/all[class])
	}
	sigmas := (2*share - 1) * math.Sqrt(float64(len(groups)))
	return share >= minBorderShare && sigmas >= minBorderSigmas, nil
}

// liesInside reports whether the difference between two classes lies inside the border. If it does not, the parts
// reach the border, which may then rightly tell them apart.
//
// It compares the edges in the difference of two images, in which a fixture cancels out. A shadow or another colour
// of the background has hardly any edges.
func liesInside(first, second []*image.NRGBA) bool {
	const maxPairs = 20
	var ratios []float64
	for i := range min(len(first), len(second), maxPairs) {
		a, b := first[i], second[i]
		var border, inside []float64
		eachCell(a, func(x, y int, isBorder bool) {
			edges := cellEdges(a, x, y, func(at int) int { return int(a.Pix[at]) - int(b.Pix[at]) })
			if isBorder {
				border = append(border, edges)
			} else {
				inside = append(inside, edges)
			}
		})
		ratios = append(ratios, meanOfLargest(inside, strongestCells)/(meanOfLargest(border, strongestCells)+1))
	}
	return vision.Median(ratios) >= minInsideRatio
}

// borderFeatures returns the mean colour and the texture of each cell of an image's border, in grey levels.
func borderFeatures(im *image.NRGBA) (features []float64) {
	eachCell(im, func(left, top int, isBorder bool) {
		if !isBorder {
			return
		}
		var colour [3]float64
		for i := range borderCell * borderCell {
			pixel := im.Pix[im.PixOffset(left+i%borderCell, top+i/borderCell):]
			for c := range colour {
				colour[c] += float64(pixel[c]) / (borderCell * borderCell)
			}
		}
		edges := cellEdges(im, left, top, func(at int) int { return int(im.Pix[at]) })
		features = append(features, colour[0], colour[1], colour[2], textureGain*edges)
	})
	return features
}

// eachCell calls visit with the top left corner of each cell of an image.
func eachCell(im *image.NRGBA, visit func(x, y int, isBorder bool)) {
	right, bottom := im.Rect.Dx()-borderCell, im.Rect.Dy()-borderCell
	for y := 0; y <= bottom; y += borderCell {
		for x := 0; x <= right; x += borderCell {
			visit(x, y, x == 0 || y == 0 || x == right || y == bottom)
		}
	}
}

// cellEdges returns the mean of |dx| + |dy| over a cell of im. The function `value` takes an index of im.Pix.
func cellEdges(im *image.NRGBA, left, top int, value func(at int) int) float64 {
	sum := 0.0
	for y := top; y < min(top+borderCell, im.Rect.Dy()-1); y++ {
		for x := left; x < min(left+borderCell, im.Rect.Dx()-1); x++ {
			for c := range 3 {
				at := im.PixOffset(x, y) + c
				sum += math.Abs(float64(value(at+4)-value(at))) + math.Abs(float64(value(at+im.Stride)-value(at)))
			}
		}
	}
	return sum / (3 * borderCell * borderCell)
}

// meanOfLargest returns the mean of the k largest values, or 0 if there are none. It sorts the values.
func meanOfLargest(values []float64, k int) float64 {
	slices.Sort(values)
	return floats.Sum(values[max(len(values)-k, 0):]) / float64(k)
}
