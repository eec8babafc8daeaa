package train

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
)

const (
	// These constants size the memory banks of good patches when a region is divided into cells, each with its own
	// bank. The unit is the number of patches in one image. The cells share a total of allCellsBankImages, which limits
	// the model's size, but no cell gets less than minCellBankImages.
	allCellsBankImages = 9 * bankImages
	minCellBankImages  = 3
	// maxCellGain limits how much more sensitive the model may be in one grid cell than in the average cell. Without
	// the limit, sensor noise in a blank cell would be reported as a defect.
	maxCellGain = 2
)

// cellBank is the memory bank (the set of good patches) for one grid cell and one feature map. A region without a grid
// counts as a single cell.
type cellBank struct {
	*memoryBank
	featureMap int        // an index into trainer.maps
	size       graph.Size // size describes the patches.
	// indices lists the training images that show this grid cell, as indices into the trainer's full list.
	indices []int
}

// local converts indices into the full list of training images to positions in b.indices. Images that are not in
// b.indices are left out.
func (b cellBank) local(images []int) (own []int) {
	for _, i := range images {
		if at, found := slices.BinarySearch(b.indices, i); found {
			own = append(own, at)
		}
	}
	return own
}

// distances returns the raw, cross-validated anomaly scores of the given images, leaving out images that are not of b's
// grid cell.
func (b cellBank) distances(images []int) (out []float64) {
	for _, i := range b.local(images) {
		out = append(out, b.size.Distance(b.heldOutMap(i)))
	}
	return out
}

// heldOutMap returns the held-out distance of each patch of the image b.indices[i]. A patch that was not selected for
// b's feature map has the distance 0.
func (b cellBank) heldOutMap(i int) []float64 {
	distances := b.heldOut[i*b.patches:][:b.patches]
	if b.selected == nil {
		return distances
	}
	all := make([]float64, b.allPatches)
	for k, p := range b.selected[i] {
		all[p] = distances[k]
	}
	return all
}

// of returns the features of a subset of the images.
func (f features) of(images []int) features {
	f.images = pick(f.images, images)
	f.parts = pick(f.parts, images)
	if f.selected != nil {
		f.selected = pick(f.selected, images)
	}
	if f.colours != nil {
		f.colours = pick(f.colours, images)
	}
	if f.stored != nil {
		f.stored = pick(f.stored, images)
	}
	return f
}

// byCell groups training images by the grid cell that they were cropped from. The cell's index is stored in each
// image's first byte (see models.Cells.Tag).
func (t *trainer) byCell(images []int) [][]int {
	if len(t.extractor.Cells) == 0 {
		return [][]int{images}
	}
	groups := make([][]int, len(t.extractor.Cells))
	for _, i := range images {
		cell := min(int(t.image(i).Pix[0]), len(groups)-1)
		groups[cell] = append(groups[cell], i)
	}
	return groups
}

// checkCells returns an error if any grid cell of the inspected area has fewer than minImages good training images.
func (t *trainer) checkCells(good []int) error {
	groups := t.byCell(good)
	for cell, name := range t.extractor.Cells {
		if n := len(groups[cell]); n < minImages {
			return fmt.Errorf("%w: region %s has %d different good images: give at least %d that show it, "+
				"or use a separate model for each view", inspection.ErrInvalid, name, n, minImages)
		}
	}
	return nil
}

// screenByCell finds outliers among the given good images.
//
// If a region is divided into grid cells, each image is compared with other images of the same cell, so that a cell
// with a logo does not always stand out. That alone would flag harmless differences, such as an edge that sometimes
// shifts into the cell. So a mild outlier counts only if it is also an outlier in the comparison across all cells.
func (t *trainer) screenByCell(ctx context.Context, images []int) (screening, error) {
	pooled, err := t.screenAmong(ctx, images)
	if err != nil || len(t.extractor.Cells) == 0 {
		return pooled, err
	}
	n := len(images)
	s := screening{make([]bool, n), make([]bool, n), make([]float64, n)}
	for _, ofCell := range t.byCell(images) {
		own, err := t.screenAmong(ctx, ofCell)
		if err != nil {
			return s, err
		}
		for k, image := range ofCell {
			i := slices.Index(images, image)
			s.excluded[i] = own.excluded[k]
			s.outliers[i] = own.outliers[k]
			s.distances[i] = own.distances[k]
		}
	}
	threshold := vision.Linear.Quantile(s.distances, 1-DefaultReviewShare)
	for i, d := range s.distances {
		confirmed := pooled.outliers[i] || graph.ScoreOf(d, threshold) > outlierScore
		s.excluded[i] = s.excluded[i] && confirmed
		s.outliers[i] = s.outliers[i] && confirmed
	}
	return s, nil
}

// fitBanks builds one bank per grid cell for a feature map, and also appends the banks to t.banks. A bank is the set of
// good patches with which new images are compared.
//
// All cells share one threshold, so the banks are weighted to give a typical good image about the same score in every
// cell.
func (t *trainer) fitBanks(ctx context.Context, featureMap int, good []int) (banks []graph.Bank, err error) {
	first, added := t.firstAndAdded(good)
	cells := t.byCell(graph.Indices(len(t.parts)))
	size := bankSize(t.extractor.Size, t.turns, len(cells))
	meanDistance := 0.0
	for _, indices := range cells {
		b := cellBank{featureMap: featureMap, size: t.extractor.Size, indices: indices}
		initial := first
		if len(b.local(first)) < minImages {
			initial = good
		}
		f := t.maps[featureMap].of(indices)
		sources := b.local(t.withCopies(initial))
		b.memoryBank, err = f.coreset(ctx, sources, size, size/2)
		// The bank without colour gives the scale of the distances. The patches are then chosen again with their
		// colours, so that a rare colour of good parts gets into the bank.
		if err == nil && f.colours != nil {
			f.colourGain = float32(graph.ColourGain(b.distances(initial)))
			b.memoryBank, err = f.coreset(ctx, sources, size, size/2)
		}
		if err != nil {
			return nil, err
		}
		weight := graph.BankWeight(b.distances(initial)) / float64(len(t.extractor.BankMaps()))
		meanDistance += 1 / weight / float64(len(cells))
		later := b.local(t.withCopies(added))
		if err := b.grow(ctx, later, min(len(later)*b.patches, bankSize(t.extractor.Size, 1, len(cells)))); err != nil {
			return nil, err
		}
		t.banks = append(t.banks, b)
		banks = append(banks, graph.Bank{
			Patches:    b.gather(b.members),
			Weight:     weight,
			Colours:    b.coloursOf(b.members...),
			ColourGain: float64(b.colourGain),
		})
	}
	for i := range banks {
		banks[i].Weight = min(banks[i].Weight, maxCellGain/meanDistance)
	}
	return banks, nil
}

// sumTerms computes a cross-validated raw anomaly score for every patch of every training image. As in the finished
// model, the score is a weighted sum of distances to the nearest good patches. The element banks[k] must correspond to
// s.Banks[k].
func (t *trainer) sumTerms(s graph.Scorer, banks []cellBank) [][]float64 {
	sums := t.terms(s, banks, t.extractor.BankMaps()[0])[:t.scored()]
	if t.extractor.DINO == nil {
		return sums
	}
	late := t.terms(s, banks, graph.LateMap)
	for i, early := range sums {
		if t.extractor.Selects {
			sums[i] = s.SumTerms(early, late[i], t.extractor.Select(early))
		} else {
			accumulate(sums[i], 1, late[i])
		}
	}
	return sums
}

// terms returns what one feature map adds to sumTerms, indexed by [image][patch]. It includes the rotated copies.
func (t *trainer) terms(s graph.Scorer, banks []cellBank, featureMap int) [][]float64 {
	terms := make([][]float64, len(t.parts))
	for k, b := range banks {
		if b.featureMap != featureMap {
			continue
		}
		for local, i := range b.indices {
			for _, d := range b.heldOutMap(local) {
				terms[i] = append(terms[i], s.Banks[k].Weight*max(d-s.Banks[k].Offset, 0))
			}
		}
	}
	return terms
}
