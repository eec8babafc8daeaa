package train

import (
	"context"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

const (
	// comparedImages is the number of training images on which the float and the int8 graph are compared.
	comparedImages = 4
	// maxInt8Disagreement is the share of the found boxes that the other graph may lack. One box in fifty is usually a
	// second box on a long object, which comes and goes with any rounding.
	maxInt8Disagreement = 0.02
	// goldenScore is the score from which a detector's golden set lists a box, and goldenTolerance is how far that score
	// may move. Together they keep the comparison above the scores that the graph leaves out.
	goldenScore, goldenTolerance = 0.55, 0.2
	// goldenPx is how far a golden box's sides may move. If two neighbouring patches nearly tie, another device may take
	// the other patch's box for the same object.
	goldenPx = 1.5 * graph.Stride
)

// searcher runs one graph of a detector, and decodes its boxes as a node does. It is safe for concurrent use.
type searcher struct {
	graph   *ort.Graph
	decoder decode.Decoder

	mu       sync.Mutex
	shortest time.Duration // shortest is the least CPU time that a run has taken.
}

func newSearcher(rt *runtimes.Runtime, file, manifest []byte) (*searcher, error) {
	parsed, err := models.ParseManifest(models.ManifestFile, manifest)
	if err != nil {
		return nil, err
	}
	s := &searcher{shortest: math.MaxInt64}
	if s.decoder, err = decode.New(parsed); err != nil {
		return nil, err
	}
	s.graph, err = rt.LoadGraph(file)
	return s, err
}

func (s *searcher) close() { _ = s.graph.Close() }

// search returns the boxes in an image of the input's size, by descending score.
func (s *searcher) search(im *image.NRGBA) (_ []inspection.Candidate, err error) {
	var outputs []decode.Output
	tensor := tensorOf(im)
	took := cpuTime(func() { outputs, err = s.graph.Run(tensor, nil) })
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.shortest = min(s.shortest, took)
	s.mu.Unlock()
	unscaled := inspection.Placement{ScaleX: 1, ScaleY: 1, Width: im.Rect.Dx(), Height: im.Rect.Dy()}
	answer, err := s.decoder.Decode(outputs, 0, unscaled)
	return answer.Best(), err
}

// buildGraphs sets the model's graphs, manifest and golden set. It keeps the int8 graph if that finds the same objects
// as the float graph. The result is the CPU time for one image, with the graph that a CPU will run.
func (m *DetectorModel) buildGraphs(
	ctx context.Context,
	rt *runtimes.Runtime,
	d *graph.Detector,
) (time.Duration, error) {
	m.manifest = d.Manifest(len(m.Images), m.filter)
	m.graphs = map[string][]byte{}
	var searchers []*searcher
	defer func() {
		for _, s := range searchers {
			s.close()
		}
	}()
	for _, name := range []string{models.GraphFile, graph.Int8File} {
		file, err := d.Graph(name == graph.Int8File)
		if err != nil {
			return 0, err
		}
		s, err := newSearcher(rt, file, m.manifest)
		if err != nil {
			return 0, err
		}
		m.graphs[name] = file
		searchers = append(searchers, s)
	}
	sample := slices.DeleteFunc(slices.Clone(m.Images), func(x LearnedImage) bool { return len(x.Boxes) == 0 })
	sample = sample[:min(len(sample), comparedImages)]
	resized := make([]*image.NRGBA, len(sample))
	found := make([][2][]inspection.Candidate, len(sample))
	err := parallel.Try(ctx, len(sample), func(_ *struct{}, i int) (err error) {
		resized[i], err = m.resize(sample[i])
		for k := 0; k < len(searchers) && err == nil; k++ {
			found[i][k], err = searchers[k].search(resized[i])
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	if findSameObjects(found) {
		m.manifest = fmt.Appendf(m.manifest, "\nvariants:\n  - {name: %s, file: %s} # for the CPU\n",
			graph.Int8Variant, graph.Int8File)
	} else {
		m.manifest = append(m.manifest, "\n# There is no int8 graph, because it found other objects.\n"...)
		delete(m.graphs, graph.Int8File)
		searchers = searchers[:1]
	}
	if err := m.recordGolden(ctx, searchers, resized, found); err != nil {
		return 0, fmt.Errorf("record the golden set: %w", err)
	}
	return searchers[len(searchers)-1].shortest, nil
}

// findSameObjects reports whether nearly every box that one of two graphs has found is at least doubtful, and has the
// same class, in the other graph. It takes the boxes of both graphs for each image.
func findSameObjects(found [][2][]inspection.Candidate) bool {
	all, lacking := 0, 0
	for _, pair := range found {
		for side, own := range pair {
			for _, k := range own {
				isSame := func(other inspection.Candidate) bool {
					return other.Class == k.Class && other.Score >= inspection.DoubtfulScore &&
						other.Box.Overlap(k.Box) >= matchOverlap
				}
				if k.Score < inspection.FoundScore {
					continue
				}
				if all++; !slices.ContainsFunc(pair[1-side], isSame) {
					lacking++
				}
			}
		}
	}
	return float64(lacking) <= maxInt8Disagreement*float64(all)
}

// recordGolden sets m.golden. Among hundreds of objects, some local maximum or best class is always a near tie that
// another device would decide the other way. So a golden image shows only the surroundings of one clear object, and is
// taken only if its boxes survive the int8 graph and faint noise. A plain image follows, in which nothing is found.
func (m *DetectorModel) recordGolden(
	ctx context.Context, searchers []*searcher, images []*image.NRGBA, found [][2][]inspection.Candidate,
) error {
	const wanted, triesPerImage = 2, 3
	var chosen []GoldenImage
	var answers []golden.Record
	try := func(name string, im *image.NRGBA, needsBox bool) error {
		answer, isStable, err := stableAnswer(ctx, searchers, im)
		if err != nil || needsBox && (!isStable || len(answer.Expect) == 0) {
			return err
		}
		data, err := quickPNG(im)
		chosen = append(chosen, GoldenImage{Name: name, Image: data})
		answers = append(answers, answer)
		return err
	}
	for rank := range triesPerImage {
		for i, im := range images {
			if len(chosen) == wanted || rank >= len(found[i][0]) {
				continue
			}
			if err := try(fmt.Sprint("object-", len(chosen)+1), isolate(im, found[i][0][rank].Box), true); err != nil {
				return err
			}
		}
	}
	if err := try("plain", isolate(images[0], inspection.Box{}), false); err != nil {
		return err
	}
	set := models.Golden{ReportAt: goldenScore, Tolerance: defaultTolerance()}
	set.Tolerance.Score = goldenTolerance
	set.Tolerance.BoxPx = goldenPx
	var err error
	m.golden, err = newGoldenSet(m.manifest, set, chosen, answers)
	return err
}

// isolate returns a copy of an image in which everything but a box and its surroundings has the image's mean colour.
func isolate(im *image.NRGBA, b inspection.Box) *image.NRGBA {
	var sums [4]int
	for i, v := range im.Pix {
		sums[i%4] += int(v)
	}
	mean := func(c int) uint8 { return uint8(4 * sums[c] / len(im.Pix)) } //nolint:gosec // a mean of bytes
	out := image.NewNRGBA(im.Rect)
	draw.Draw(out, out.Rect, image.NewUniform(color.RGBA{mean(0), mean(1), mean(2), mean(3)}), image.Point{}, draw.Src)
	if b.W() > 0 {
		area := inspection.Region{Polygon: b.Polygon()}.Rect().Inset(-2 * graph.Stride).Intersect(im.Rect)
		draw.Draw(out, area, im, area.Min, draw.Src)
	}
	return out
}

// stableAnswer returns the first graph's answer for an image. The answer is stable if each graph gives nearly the same
// boxes for copies of the image with faint noise, which changes the rounding as another processor would.
func stableAnswer(
	ctx context.Context, searchers []*searcher, im *image.NRGBA,
) (answer golden.Record, isStable bool, _ error) {
	const runs = 3
	var found [runs][]inspection.Candidate
	err := parallel.Try(ctx, runs, func(_ *struct{}, run int) (err error) {
		if run == 0 {
			found[run], err = searchers[0].search(im)
		} else {
			found[run], err = searchers[len(searchers)-1].search(withFaintNoise(im, uint64(run))) //nolint:gosec // > 0
		}
		return err
	})
	isStable = true
	for _, probe := range found[1:] {
		isStable = isStable && hasCloseBoxes(probe, found[0]) && hasCloseBoxes(found[0], probe)
	}
	answer.Expect = []models.GoldenCandidate{}
	for _, k := range found[0] {
		if k.Score >= goldenScore {
			b := k.Box
			box := []float64{math.Floor(b.X1), math.Floor(b.Y1), math.Ceil(b.X2), math.Ceil(b.Y2)}
			score := *inspection.Rounded(k.Score, 4)
			answer.Expect = append(answer.Expect, models.GoldenCandidate{Class: k.Class, Score: score, Box: box})
		}
	}
	return answer, isStable, err
}

// hasCloseBoxes reports whether `got` has every found box of `want`, within half of the golden set's tolerances.
func hasCloseBoxes(got, want []inspection.Candidate) bool {
	return !slices.ContainsFunc(want, func(k inspection.Candidate) bool {
		return k.Score >= inspection.FoundScore && !slices.ContainsFunc(got, func(other inspection.Candidate) bool {
			a, b := k.Box, other.Box
			distance := max(math.Abs(a.X1-b.X1), math.Abs(a.Y1-b.Y1), math.Abs(a.X2-b.X2), math.Abs(a.Y2-b.Y2))
			return other.Class == k.Class && math.Abs(other.Score-k.Score) <= goldenTolerance/2 &&
				distance <= goldenPx/2
		})
	})
}

// Version packages m as a model version. It returns the files by path, and a copy of t that lists the training images.
// The map origins may give the source of each example, by name.
func (m *DetectorModel) Version(
	ctx context.Context, cfg Config, t models.Training, origins map[string]models.TrainingImage,
) (map[string][]byte, models.Training, error) {
	files := maps.Clone(m.graphs)
	maps.Copy(files, m.golden.Files)
	for _, pair := range m.Confused() {
		t.Confused = append(t.Confused, pair[:])
	}
	var thumbnails []*image.NRGBA
	for i, x := range m.Images {
		entry := origins[x.Name]
		entry.File = fmt.Sprintf("%s/%04d.png", examplesFolder, i+1)
		t.Images = append(t.Images, entry)
		thumbnails = append(thumbnails, x.thumbnail)
	}
	err := addPNGs(ctx, cfg.Cache, files, t.Images, thumbnails)
	if err == nil {
		files[models.ManifestFile], err = models.WithTraining(m.golden.Manifest, t)
	}
	return files, t, err
}
