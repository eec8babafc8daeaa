package session

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// These texts tell the user why a graph takes no batches, and what to do about it.
const (
	dynamicBatchRemedy = "export the graph with a dynamic batch size"
	sharedScaleReason  = "one scale is made for all images of a batch (DynamicQuantizeLinear), " +
		"so each image's result depends on the others"
	sharedScaleRemedy = "use quantize_static"
)

func fixedBatchReason(input string, n int64) string {
	return fmt.Sprintf("the graph's input %q has a fixed batch of %d", input, n)
}

// probeBatchSupport tests whether the model really supports batching, because its declared shapes can be wrong. A model
// that fails the test is limited to one sample at a time, and Session.Fallbacks gives the reason. An error means that
// the test could not be run.
func (s *Session) probeBatchSupport(ctx context.Context, info models.GraphInfo, o backend.OpenOptions) error {
	if s.sizes[len(s.sizes)-1] == 1 {
		return nil
	}
	name, n := fixedBatch(s.signature.Manifest, info)
	// A model with a fixed batch size above 1 needs no test. Manifest.Check has already compared that size with
	// batch_sizes.
	if n > 1 {
		return nil
	}
	// The int8 graph of a taught model is meant to run one image at a time, so there is nothing to warn of. The
	// manifest's batch sizes are for the float graph.
	if _, isTaught := info.File.Backbone(); isTaught && info.DynamicQuantization {
		s.sizes = []int{1}
		return nil
	}
	reason := fixedBatchReason(name, n)
	remedy := dynamicBatchRemedy
	switch {
	// With dynamic quantisation, the images in a batch affect each other's results. probeBatchOfTwo would not notice,
	// because its two images are identical.
	case info.DynamicQuantization:
		reason = sharedScaleReason
		remedy = sharedScaleRemedy
	case n != 1:
		var err error
		if reason, err = s.probeBatchOfTwo(ctx, o); reason == "" || err != nil {
			return err
		}
	}
	asked := strings.Trim(fmt.Sprint(s.signature.Manifest.BatchSizes), "[]")
	s.sizes = []int{1}
	s.fallbacks = append(
		s.fallbacks,
		fmt.Sprintf(
			"batch_sizes %s: %s: samples run one by one, as many side by side as there are threads; "+
				"%s, or write batch_sizes: [1]",
			asked,
			reason,
			remedy,
		),
	)
	return nil
}

// fixedBatch returns the first input with a fixed batch size, and that size. It returns 0 if all batch axes are
// dynamic. An image input without a batch axis has a batch size of 1.
func fixedBatch(m models.Manifest, info models.GraphInfo) (input string, n int64) {
	for _, t := range info.Inputs {
		constant := isConstant(m, t.Name)
		switch {
		case !constant && len(t.Shape) == 3:
			return t.Name, 1
		case constant && len(t.Shape) == 1:
		case len(t.Shape) > 0 && t.Shape[0] > 0:
			return t.Name, t.Shape[0]
		}
	}
	return "", 0
}

func isConstant(m models.Manifest, input string) bool {
	for _, k := range m.Constants {
		if k.Name == input {
			return true
		}
	}
	return false
}

// probeBatchOfTwo tests whether the graph supports batching: an image must give the same result alone and in a batch of
// two. It returns "" on success, and otherwise the reason for the failure.
func (s *Session) probeBatchOfTwo(ctx context.Context, o backend.OpenOptions) (reason string, err error) {
	two, err := s.newWarmUpBatch(2, nil)
	if _, refused := errors.AsType[CompileError](err); refused && !errors.Is(err, inspection.ErrDeviceLost) {
		return fmt.Sprintf("a batch of 2 does not compile (%v)", err), nil
	}
	if err != nil {
		return "", err
	}
	defer two.close()
	outs, failed, err := two.probeRun(ctx, o)
	switch {
	case err != nil:
		return "", err
	case failed != nil:
		return fmt.Sprintf("a batch of 2 does not run (%v)", failed), nil
	}
	if reason := s.batchShapeProblem(outs, 2); reason != "" {
		return reason, nil
	}
	one, err := s.newWarmUpBatch(1, nil)
	if err != nil {
		return "", err
	}
	defer one.close()
	// Run the same image as a batch of one, for reference. If the model fails on that batch, `alone` is nil, and the
	// two results in outs are compared only with each other.
	alone, _, err := one.probeRun(ctx, o)
	if err != nil {
		return "", err
	}
	return s.batchInconsistency(outs, alone), nil
}

// probeRun runs the model on a batch of random pixels. The result `failed` is set if the model cannot run this batch.
// Unrelated problems, such as cancellation or a lost device, are returned in err.
func (w *warmUpBatch) probeRun(ctx context.Context, o backend.OpenOptions) (outs []decode.Output, failed, err error) {
	w.fillNoise()
	outs, failed, err = w.schedule(ctx, o, 1)
	switch {
	case ctx.Err() != nil:
		return nil, nil, ctx.Err()
	case errors.Is(failed, inspection.ErrDeviceLost):
		return nil, nil, failed
	}
	return outs, failed, err
}

// batchShapeProblem checks that every output has a batch axis of length `size`. It returns "" if so, and otherwise a
// description of one output that does not.
func (s *Session) batchShapeProblem(outs []decode.Output, size int) string {
	axes := s.signature.Manifest.OutputAxes()
	for role, name := range s.signature.Manifest.Output.Tensors {
		for _, o := range outs {
			if o.Name != name {
				continue
			}
			if !models.Batched(axes[role], len(o.Shape)) || len(o.Shape) == 0 || o.Shape[0] != int64(size) {
				return fmt.Sprintf("output %q of a batch of %d has shape %v", name, size, o.Shape)
			}
		}
	}
	return ""
}
