package teach

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/inference"
	decoded "github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/taught"
)

// trainer runs the graphs that training needs.
type trainer struct {
	rt      *ort.Runtime
	size    taught.Size
	set     trainingSet
	patches [][]float32 // of each picture those that may be remembered, see taught.Memory

	embeddings []taught.Embedding
}

// extractFeatures picks as many places of each picture, at random, and embeds it.
func (s trainer) extractFeatures(ctx context.Context) (picked [][]float32, embeddings []taught.Embedding, err error) {
	graph, err := taught.Describe(s.size)
	if err != nil {
		return nil, nil, err
	}
	places := s.size.Places()
	each := min(places, max(memoryPatches/len(s.set.names), 1))
	err = s.run(ctx, graph, taught.PlacesOutput, func(i int, out []float32) {
		var of []float32
		for _, place := range rand.New(rand.NewPCG(1, uint64(i))).Perm(places)[:each] { //nolint:gosec // a sample, no secret
			for c := range taught.Channels {
				of = append(of, out[c*places+place])
			}
		}
		picked, embeddings = append(picked, of), append(embeddings, taught.Embed(out))
	})
	return picked, embeddings, err
}

// memory is that of all pictures but the odd ones.
func (s trainer) memory(odd []bool) taught.Memory {
	m := taught.Memory{Each: len(s.patches[0]) / taught.Channels}
	for i, of := range s.patches {
		if !odd[i] {
			m.Pictures++
			m.Places = append(m.Places, of...)
		}
	}
	return m
}

// compare holds each picture against the others that are not odd, and returns the distance of each of its places
// and its taught.RobustDistance.
func (s trainer) compare(ctx context.Context, odd []bool) (heats [][]float64, robust []float64, err error) {
	m := s.memory(odd)
	graph, err := taught.Compare(s.size, m)
	if err != nil {
		return nil, nil, err
	}
	next := 0 // number in the memory
	err = s.run(ctx, graph, taught.NearestOutput, func(i int, out []float32) {
		own := -1
		if !odd[i] {
			own = next
			next++
		}
		heats = append(heats, taught.Distances(out, m.Pictures, own))
		robust = append(robust, taught.RobustDistance(out, m.Pictures))
	})
	return heats, robust, err
}

// run runs a graph over all pictures.
func (s trainer) run(ctx context.Context, graph []byte, output string, see func(i int, out []float32)) error {
	dir, err := os.MkdirTemp("", "assay-teach-")
	if err != nil {
		return fmt.Errorf("teach: %w", err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	to := filepath.Join(dir, "taught", "1")
	err = errors.Join(os.MkdirAll(to, 0o750), os.WriteFile(filepath.Join(to, models.GraphFile), graph, 0o600),
		os.WriteFile(filepath.Join(to, models.ManifestFile), taught.Manifest(s.size, len(s.set.names), output), 0o600))
	if err != nil {
		return fmt.Errorf("teach: %w", err)
	}
	repo, err := models.Open(models.Dir(dir))
	if err != nil {
		return err
	}
	m, err := repo.Get("taught", "")
	if err != nil {
		return err
	}
	return inference.Outputs(ctx, s.rt, m, s.set.names, s.set.images, func(i int, outs []decoded.Output) error {
		at := slices.IndexFunc(outs, func(o decoded.Output) bool { return o.Name == output })
		if at < 0 {
			return fmt.Errorf("%w: the graph has no output %s", inspection.ErrModelOutput, output)
		}
		see(i, outs[at].Data)
		return nil
	})
}
