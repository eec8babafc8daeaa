package worker

import (
	"context"

	"github.com/assay-vision/assay/internal/optimize/proof"
	"github.com/assay-vision/assay/internal/teach/train"
)

// Optimize runs proof.Task.Run in a child process.
func (r Runner) Optimize(
	ctx context.Context,
	t proof.Task,
	images Source,
	onProgress func(Progress),
) (proof.Report, map[string][]byte, error) {
	out, err := run(ctx, request{Config: r.Config, Optimize: &t, onProgress: onProgress}, images, nil)
	return out.Optimized, out.Trained.Files, err
}

func proofEnv(cfg train.Config, images Source, progress func(Progress)) proof.Env {
	return proof.Env{
		Runtime:    cfg.Runtime,
		Limits:     cfg.Limits,
		Images:     images,
		OnProgress: func(done, total int) { progress(Progress{Done: done, Total: total}) },
	}
}
