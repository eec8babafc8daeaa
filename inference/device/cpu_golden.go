package device

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"slices"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const goldenSet = "the golden set"

// goldenCases returns a variant's golden set, for the given form of the inputs.
func (m *Model) goldenCases(graph string, specs []imaging.Spec) ([]golden.Case, error) {
	return golden.Cases(m.Source, variantOf(m.Source, graph).Name, m.Decoder, specs, m.pool.config.Image)
}

// profilingInput returns the model's first golden image, to serve as realistic input for profiling. It returns nil if
// the model has no golden set.
func (m *Model) profilingInput() ([]golden.Sample, error) {
	cases, err := m.goldenCases(models.DefaultVariant, m.Specs)
	return samplesOf(cases[:min(len(cases), 1)]), err
}

func samplesOf(cases []golden.Case) (samples []golden.Sample) {
	for _, c := range cases {
		samples = append(samples, c.Sample)
	}
	return samples
}

// fillInTurn fills all slots of a batch by cycling through the samples.
func fillInTurn(tensors backend.Batch, size int, samples []golden.Sample) {
	for at := range size {
		for i, slot := range batch.Slots(tensors, size, at) {
			copy(slot, samples[at%len(samples)].Inputs[i])
		}
	}
}

// mismatches collects the distinct ways in which a replica fails its cases.
type mismatches []string

// check compares the outputs of a batch that fillInTurn has filled with the samples of `cases`.
func (all *mismatches) check(outs []decode.Output, size int, cases []golden.Case) {
	for at := range size {
		for _, text := range cases[at%len(cases)].Check(outs, at) {
			if !slices.Contains(*all, text) {
				*all = append(*all, text)
			}
		}
	}
}

// err returns a *golden.MismatchError, or nil if there is no mismatch.
func (all *mismatches) err(m *Model, r *replicaState, expected string) error {
	if len(*all) == 0 {
		return nil
	}
	ref := m.Source.Ref
	graph := fmt.Sprintf("model %s@%s, graph %s on %s", ref.Name, ref.Version, r.graph, r.device.ID)
	return &golden.MismatchError{Graph: graph, Expected: expected, Mismatches: *all}
}

// checkGolden runs a model's golden set on the CPU. It tests the smallest batch size, and also the largest if `full` is
// true. Wrong outputs give a *golden.MismatchError. If the set cannot be read, the error wraps inspection.ErrInvalid.
func (p *Pool) checkGolden(ctx context.Context, m *Model, r *cpuReplica, full bool) error {
	cases, err := m.goldenCases(r.graph, m.Specs)
	if err != nil || len(cases) == 0 {
		return err
	}
	if m.GoldenSizes == nil {
		for _, c := range cases {
			m.GoldenSizes = append(m.GoldenSizes, image.Pt(c.Place.Width, c.Place.Height))
		}
	}
	var found mismatches
	check := func(size int, cases []golden.Case) {
		if err == nil {
			err = r.runInBackground(ctx, size, samplesOf(cases), func(outs []decode.Output) {
				found.check(outs, size, cases)
			})
		}
	}
	sizes := r.session.BatchSizes()
	for chunk := range slices.Chunk(cases, sizes[0]) {
		check(sizes[0], chunk)
	}
	if full && len(sizes) > 1 {
		check(sizes[len(sizes)-1], cases)
	}
	if errors.Is(err, inspection.ErrModelOutput) {
		found = append(found, err.Error())
	} else if err != nil {
		return fmt.Errorf("model %s@%s: golden set: %w", m.Source.Ref.Name, m.Source.Ref.Version, err)
	}
	return found.err(m, &r.replicaState, goldenSet)
}

// runInBackground runs one batch of samples as a warm-up, and passes its outputs to visit. It runs the batch on one
// thread, and again on all threads if the session supports that.
func (r *cpuReplica) runInBackground(
	ctx context.Context,
	size int,
	samples []golden.Sample,
	visit func([]decode.Output),
) error {
	tensors, err := r.session.Lease(size)
	if err != nil {
		return err
	}
	defer tensors.Release()
	fillInTurn(tensors, size, samples)
	runOn := func(threads int, run func() ([]decode.Output, error)) error {
		var outs []decode.Output
		err := r.pool.runWarmUp(ctx, threads, func() (err error) {
			outs, err = run()
			return err
		})
		if err == nil {
			visit(outs)
		}
		return err
	}
	err = runOn(1, tensors.Run)
	if parallel, ok := tensors.(backend.ParallelBatch); ok && err == nil {
		err = runOn(r.pool.config.Threads, parallel.RunParallel)
	}
	return err
}

// RecordGolden computes the expected outputs for a new golden set, with the detections that score at least reportAt.
// The variant runs in a single-threaded session of its own, so the model need not be open.
func (m *Model) RecordGolden(
	ctx context.Context,
	variant string,
	reportAt float64,
	inputs []golden.Input,
) (records []golden.Record, _ error) {
	samples, err := golden.Prepare(m.pool.config.Image, m.Specs, inputs)
	if err != nil {
		return nil, err
	}
	r, err := m.pool.openGraph(ctx, m, variant, false)
	if err != nil {
		return nil, err
	}
	defer r.close()
	for _, s := range samples {
		var invalid error
		err := r.runInBackground(ctx, r.session.BatchSizes()[0], []golden.Sample{s}, func(outs []decode.Output) {
			var a decode.Answer
			a, invalid = m.Decoder.Decode(outs, 0, s.Place)
			records = append(records, golden.NewRecord(a, reportAt))
		})
		if err := cmp.Or(err, invalid); err != nil {
			return nil, err
		}
	}
	return records, nil
}
