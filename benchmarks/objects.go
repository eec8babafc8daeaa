package benchmarks

import (
	"context"
	"fmt"
	"image"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The frame of the benchmarks of objects shows a grid of square parts on a dark belt. All sizes are in pixels.
const (
	objectColumns, objectRows = 5, 4
	objectCount               = objectColumns * objectRows
	objectPitch, objectSide   = 256, 160
	objectMargin              = 16
)

// The names of the two recipes that are compared.
const (
	recipeEach  = "each"  // the finder, and a check of each object
	recipeFixed = "fixed" // the finder, and fixed regions with the same pixels as the objects' crops
)

func objectBox(i int) image.Rectangle {
	corner := image.Pt(i%objectColumns, i/objectColumns).Mul(objectPitch)
	return image.Rect(0, 0, objectPitch, objectPitch).Add(corner).Inset((objectPitch - objectSide) / 2)
}

// objectFrames returns Mono8 frames that differ only in their noise. The parts are too dark for the models to flag.
func objectFrames() (frames []inspection.Frame) {
	const belt, part, noise = 15, 65, 5
	const width, height = objectColumns * objectPitch, objectRows * objectPitch
	random := rand.New(rand.NewPCG(1, 1))
	for range 4 {
		pix := make([]byte, width*height)
		for i := range pix {
			p := image.Pt(i%width, i/width)
			pix[i] = byte(belt + random.IntN(noise))
			if p.In(objectBox(p.Y/objectPitch*objectColumns + p.X/objectPitch)) {
				pix[i] += part - belt
			}
		}
		frames = append(frames, rawFrame(pix, width, height, 1))
	}
	return frames
}

// writeObjectRecipes writes the recipes recipeEach and recipeFixed for a model.
func writeObjectRecipes(dir, model string) error {
	const width, height = objectColumns * objectPitch, objectRows * objectPitch
	head := fmt.Sprintf("image: {size: [%d, %d], refuse_repeated: false}\n", width, height) +
		"budget: 60s\nkeep: {pass: none}\n" +
		"tools:\n  find: {count: {find_only: true, object: bright, min_contrast: 25, min_area_px: 6400}}\n" +
		fmt.Sprintf("  check: {model: %s, classes: {'*': {reject_at: 0.6}}}\n", model) +
		fmt.Sprintf("regions:\n  - {name: belt, tool: find, box: [0, 0, %d, %d]}\n", width, height)
	var fixed strings.Builder
	for i := range objectCount {
		b := objectBox(i).Inset(-objectMargin)
		fmt.Fprintf(&fixed, "  - {name: part-%d, tool: check, box: [%d, %d, %d, %d]}\n",
			i, b.Min.X, b.Min.Y, b.Max.X, b.Max.Y)
	}
	each := fmt.Sprintf("  - {name: part, tool: check, each: {of: belt, max: %d, margin_px: %d}}\n",
		objectCount, objectMargin)
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	for name, regions := range map[string]string{recipeEach: each, recipeFixed: fixed.String()} {
		text := "name: " + name + "\n" + head + regions
		if err := os.WriteFile(filepath.Join(dir, name+".yaml"), []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// checksAllParts reports whether a frame has passed with a result for each of its parts, as objects or as regions.
func checksAllParts(_ int, a *assayv1.Answer) bool {
	regions := a.GetJudgement().GetRegions()
	hasAll := func(g *assayv1.RegionResult) bool { return len(g.GetObjects()) == objectCount }
	return a.GetJudgement().GetVerdict() == assayv1.Verdict_VERDICT_PASS &&
		(len(regions) == 1+objectCount || slices.ContainsFunc(regions, hasAll))
}

// startObjectNode completes c with the recipes for a model and with a data directory, and starts the node.
func (s *suite) startObjectNode(ctx context.Context, c nodeConfig, model string) (_ *nodeProcess, err error) {
	if c.dir, err = os.MkdirTemp(s.Dir, ""); err != nil {
		return nil, err
	}
	c.recipes = filepath.Join(c.dir, "recipes")
	if err := writeObjectRecipes(c.recipes, model); err != nil {
		return nil, err
	}
	return startNodeProcess(ctx, c)
}

// sendObjectFrames sends one frame at a time for the length of a turn. A wrong or missing answer is an error.
func (s *suite) sendObjectFrames(ctx context.Context, n *nodeProcess, recipe string) (runResult, error) {
	camera, err := n.dial(ctx, recipe, 1)
	if err != nil {
		return runResult{}, err
	}
	defer camera.Close()
	options := loadgen.Options{Frames: objectFrames(), Check: checksAllParts, Window: 1}
	r, err := measure(ctx, n, s.Turn, func() ([]loadgen.Outcome, error) {
		return camera.RunClosedLoop(ctx, s.Turn, options)
	})
	if why := r.voidReason(); err == nil && why != "" {
		err = fmt.Errorf("recipe %s: %s", recipe, why)
	}
	return r, err
}

// objectsCPU compares the node's CPU time for a frame with objects to that for the same finder and fixed regions. It
// uses the model that does next to nothing, because a real network would hide the cost of handling the objects.
func objectsCPU(ctx context.Context, s *suite) error {
	n, err := s.startObjectNode(ctx, nodeConfig{program: s.Program, models: s.Models}, gpuModel)
	if err != nil {
		return err
	}
	defer n.Stop()
	times := map[string][]float64{}
	order := []string{recipeEach, recipeFixed}
	for range 1 + s.Rounds {
		for _, recipe := range order {
			r, err := s.sendObjectFrames(ctx, n, recipe)
			if err != nil {
				return err
			}
			times[recipe] = append(times[recipe], ms(r.cpu))
		}
		slices.Reverse(order)
	}
	// The first round only warms the node up.
	what := fmt.Sprintf("CPU ms of %d objects, over fixed regions", objectCount)
	s.add(
		ratioRow(s.id, what, Bar{Guard: 1.2, AtMost: true}, times[recipeEach][1:], times[recipeFixed][1:], shareFloor),
	)
	return nil
}

// objectsGPU compares the time of a frame with objects on the simulated GPU to its time with batches of one.
func objectsGPU(ctx context.Context, s *suite) error {
	if s.FailpointProgram == "" {
		return errNoFailpoints
	}
	batched, samplesPerBatch, err := s.objectsOnGPU(ctx, gpuBatchSizes)
	if err != nil {
		return err
	}
	single, _, err := s.objectsOnGPU(ctx, "[1]")
	if err != nil {
		return err
	}
	what := fmt.Sprintf("ms of %d objects, over batches of one", objectCount)
	s.add(
		ratioRow(s.id, what, Bar{Guard: 1.0 / 3, AtMost: true}, batched, single, shareFloor),
		rowOf(s.id, "crops in a batch", Bar{Guard: 2}, "", samplesPerBatch),
	)
	return nil
}

// objectsOnGPU returns the median latency of each round in ms, and the mean size of the batches.
func (s *suite) objectsOnGPU(ctx context.Context, batchSizes string) (times []float64, meanBatch float64, _ error) {
	models, err := os.MkdirTemp(s.Dir, "")
	if err != nil {
		return nil, 0, err
	}
	if err := writeGPUModel(s.Models, models, batchSizes); err != nil {
		return nil, 0, err
	}
	n, err := s.startObjectNode(ctx, nodeConfig{program: s.FailpointProgram, models: models, env: gpuEnv()}, gpuModel)
	if err != nil {
		return nil, 0, err
	}
	defer n.Stop()
	for range s.Rounds {
		r, err := s.sendObjectFrames(ctx, n, recipeEach)
		if err != nil {
			return nil, 0, err
		}
		times = append(times, ms(r.report.P50))
	}
	samples, err := n.metric(ctx, "assay_batch_size_sum")
	if err != nil {
		return nil, 0, err
	}
	batches, err := n.metric(ctx, "assay_batch_size_count")
	if err != nil {
		return nil, 0, err
	}
	return times, samples / batches, checkRanOnGPU(ctx, n)
}
