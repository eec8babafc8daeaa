package train

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
)

// Score returns the anomaly scores (0 to 1) of count images, for choosing a threshold. It runs the float model on whole
// images, without a recipe. An image that cannot be read or decoded gets inspection.NoScore.
//
// read(i) must return image i and, if the image shows a grid cell of a region, the cell's name. It is called
// concurrently.
func (m *Model) Score(
	ctx context.Context,
	cfg Config,
	count int,
	read func(i int) (im inspection.Image, cell string, err error),
) ([]float64, error) {
	l := m.newLoader()
	rt, err := runtimes.New(cfg.Runtime, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	defer func() { _ = rt.Close() }()
	scores := slices.Repeat([]float64{inspection.NoScore}, count)
	fatal := make([]error, count)
	decoding := make(chan struct{}, parallel.ReadAhead) // This semaphore bounds the memory for decoded frames.
	input := func(i int) []byte {
		decoding <- struct{}{}
		defer func() { <-decoding }()
		var loaded loadedImage
		im, cell, err := read(i)
		if err == nil {
			loaded, err = l.load(im, cell)
		}
		if errors.Is(err, inspection.ErrUnavailable) {
			fatal[i] = err
		}
		if err != nil {
			return nil
		}
		return tensorOf(loaded.resized)
	}
	graph := tensorGraph{build: func() ([]byte, error) { return m.Graph, nil }}
	err = graph.run(ctx, rt, count, input, func(i int, score []float32) { scores[i] = float64(score[0]) })
	return scores, cmp.Or(err, cmp.Or(fatal...))
}
