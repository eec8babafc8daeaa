package proof

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"strings"
	"testing/fstest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// bench judges the task's images as a node would, but with one chosen graph of the model.
type bench struct {
	task *Task
	env  Env
	// files has the files of the version by their path, and gains those of the candidates. manifest is the original.
	files    map[string][]byte
	manifest models.Manifest
	recipes  []*testedRecipe
	notes    []inspection.Problem

	repo   *models.Repository
	tap    *tap
	engine *inference.Engine
	// done and total count the judgements, for the progress. The total is an estimate.
	done, total int
}

func openBench(t *Task, env Env) (*bench, error) {
	rt, err := runtimes.New(env.Runtime, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	return newBench(t, env, rt)
}

func newBench(t *Task, env Env, rt backend.Runtime) (_ *bench, err error) {
	b := &bench{task: t, env: env, files: map[string][]byte{}}
	b.tap = &tap{Runtime: rt, model: t.Model, clock: plan.ProcessCPUTime}
	for name, data := range t.Files {
		if own, ok := strings.CutPrefix(name, b.folder()+"/"); ok {
			b.files[own] = data
		}
	}
	if b.manifest, err = models.ParseManifest(models.ManifestFile, b.files[models.ManifestFile]); err != nil {
		return nil, err
	}
	for _, from := range t.Recipes {
		r, err := newTestedRecipe(from, t.Model, b.manifest.Labels)
		if err != nil {
			return nil, err
		}
		b.recipes = append(b.recipes, r)
	}
	if b.repo, err = models.Open(); err != nil {
		return nil, err
	}
	if err := b.offer(); err != nil {
		return nil, err
	}
	config := inference.Config{Threads: 1, Image: env.Limits}
	b.engine, err = inference.New(
		config,
		b.tap,
		b.repo,
		"proof",
		slog.New(slog.DiscardHandler),
		prometheus.NewRegistry(),
	)
	return b, err
}

func (b *bench) close() error { return b.engine.Close() }

func (b *bench) folder() string { return path.Join(b.task.Model.Name, b.task.Model.Version) }

// offer gives the engine a copy of the version that has only the given variants. The copy has no golden set, and runs
// the smallest batches, so that a batch contains nothing of an earlier image.
func (b *bench) offer(variants ...models.Variant) error {
	sections := fmt.Sprintf("batch_sizes: [%d]\n%s", b.manifest.BatchSizes[0], models.VariantsText(variants))
	text, err := withSections(b.files[models.ManifestFile], sections, "batch_sizes", "variants", "golden")
	if err != nil {
		return err
	}
	files := maps.Clone(b.task.Files)
	for name, data := range b.files {
		files[path.Join(b.folder(), name)] = data
	}
	files[path.Join(b.folder(), models.ManifestFile)] = text
	folder := fstest.MapFS{}
	for name, data := range files {
		folder[name] = &fstest.MapFile{Data: data}
	}
	repo, err := models.Open(models.Root{Name: "proof", FS: folder})
	if err == nil {
		b.repo.Replace(repo.List())
	}
	return err
}

// judgeWithFloat fills the trials of all recipes. A recipe is judged on its own collection. If that is too small, it
// borrows the images of the other collections, because its thresholds must be tried in any case.
func (b *bench) judgeWithFloat(ctx context.Context, samples *goldenSamples) error {
	const passes = 3 // the float graph, and two candidates
	isOwn := func(im Image, r *testedRecipe) bool { return im.Recipe == "" || im.Recipe == r.Name }
	for _, r := range b.recipes {
		for _, im := range b.task.Images {
			if isOwn(im, r) {
				b.total += passes
			}
		}
	}
	b.tap.observe = samples.observe
	for _, r := range b.recipes {
		var own, others []Image
		for _, im := range b.task.Images {
			if isOwn(im, r) {
				own = append(own, im)
			} else {
				others = append(others, im)
			}
		}
		seen := map[string]bool{}
		if err := b.addTrials(ctx, r, own, seen); err != nil {
			return err
		}
		if !r.shortage().IsZero() && len(others) > 0 {
			b.total += passes * len(others)
			b.notes = append(b.notes, inspection.Problemf("OPTIMIZE_BORROWS_IMAGES",
				"recipe %s has too few images of its own, so those of the model's other products were added", r.Name).
				With("recipe", r.Name))
			if err := b.addTrials(ctx, r, others, seen); err != nil {
				return err
			}
		}
		b.notes = append(b.notes, r.unusedImages()...)
	}
	return nil
}

// addTrials judges images with the float graph. `seen` has the digests so far, so that a copy does not count twice.
func (b *bench) addTrials(ctx context.Context, r *testedRecipe, images []Image, seen map[string]bool) error {
	return b.withGraph(ctx, r, models.DefaultVariant, func(model inspection.ModelRef) error {
		for _, im := range images {
			t := &trial{Image: im}
			a, digest, err := b.judge(ctx, r, model, im)
			isUnusable := errors.Is(err, inspection.ErrNotFound) || errors.Is(err, inspection.ErrReduced) ||
				err != nil && inspection.ReasonFor(err).DecidedByRule()
			if isUnusable {
				a.Judgement = inspection.Judgement{Verdict: inspection.Undetermined, Detail: err.Error()}
			} else if err != nil {
				return fmt.Errorf("%s: %w", im.Name, err)
			}
			t.float = a
			t.digest = digest
			if key := fmt.Sprintf("%s %q %q", digest, im.View, im.Reference); digest == "" || !seen[key] {
				seen[key] = true
				r.add(t)
			}
		}
		return nil
	})
}

// judgeAgain judges trials with one graph of the model, and passes each answer to visit.
func (b *bench) judgeAgain(
	ctx context.Context,
	r *testedRecipe,
	variant string,
	trials []*trial,
	visit func(*trial, answer),
) error {
	return b.withGraph(ctx, r, variant, func(model inspection.ModelRef) error {
		for _, t := range trials {
			a, _, err := b.judge(ctx, r, model, t.Image)
			if err != nil {
				return fmt.Errorf("%s: %w", t.Name, err)
			}
			visit(t, a)
		}
		return nil
	})
}

func (b *bench) withGraph(
	ctx context.Context,
	r *testedRecipe,
	variant string,
	work func(model inspection.ModelRef) error,
) error {
	model, err := b.engine.PrepareVariant(ctx, r.Recipe, r.versions, b.task.Model, variant)
	if err != nil {
		return err
	}
	defer b.engine.Release(r.Recipe, model)
	return work(model)
}

// judge returns the answer for an image, and the digest of its bytes.
func (b *bench) judge(
	ctx context.Context,
	r *testedRecipe,
	model inspection.ModelRef,
	im Image,
) (a answer, digest string, _ error) {
	b.done++
	b.env.OnProgress(b.done, max(b.done, b.total))
	image, err := b.env.Images(ctx, im.Key)
	if err == nil {
		err = image.Validate()
	}
	if err != nil {
		return a, "", err
	}
	digest = models.Describe("", image.Data.Bytes()).SHA256
	b.tap.isOn = true
	defer func() { b.tap.isOn = false }()
	var tried inspection.Trial
	a.Judgement, err = b.engine.Inspect(ctx, inspection.Job{
		Frame: inspection.Frame{
			Recipe:    r.Name,
			View:      im.View,
			Reference: im.Reference,
			Simulated: true,
			Image:     image,
		},
		Recipe:   r.Recipe,
		Model:    model,
		Priority: inspection.PriorityBulk, // A trial would wait for itself if it counted as a frame of the line.
		Received: time.Now(),
		Trial:    &tried,
	})
	a.observation = tried.Observation
	a.observation.Heatmap = nil
	a.Heatmap = nil
	a.Reduced = nil
	return a, digest, err
}
