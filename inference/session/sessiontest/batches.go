package sessiontest

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/models"
)

// Lease borrows a batch, which the caller must release.
func Lease(t testing.TB, s backend.Session, size int) backend.Batch {
	t.Helper()
	b, err := s.Lease(size)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Part returns the values in output o that belong to the sample with index `at`.
func Part(o decode.Output, at int) []float32 {
	n := len(o.Data) / int(o.Shape[0])
	return o.Data[at*n : (at+1)*n]
}

// Run copies the samples into the input of batch b, runs the model and returns its outputs.
func Run(t *testing.T, b backend.Batch, samples ...[]float32) []decode.Output {
	t.Helper()
	slab := b.Inputs()[0]
	values := unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(slab))), len(slab)/4)
	copy(values, slices.Concat(samples...))
	outs, err := b.Run()
	if err != nil {
		t.Fatal(err)
	}
	return outs
}

// FloatsEqual reports whether two lists of values are equal up to rounding.
func FloatsEqual(a, b []float32) bool {
	for i := range a {
		if math.Abs(float64(a[i]-b[i])) > 1e-5 {
			return false
		}
	}
	return len(a) == len(b)
}

// LargestDifference returns how far the values of two lists lie apart. It is infinite if the lengths differ.
func LargestDifference(a, b []float32) (d float64) {
	if len(a) != len(b) {
		return math.Inf(1)
	}
	for i := range a {
		d = max(d, math.Abs(float64(a[i]-b[i])))
	}
	return d
}

// FillNoise fills a batch whose one input takes bytes. Every sample gets the same pixels.
func FillNoise(b backend.Batch, size int) {
	slab := b.Inputs()[0]
	for sample := range slices.Chunk(slab, len(slab)/size) {
		_, _ = rand.NewChaCha8([32]byte{}).Read(sample) // Read never fails.
	}
}

// NoiseScores runs a batch that FillNoise has filled, and returns the first sample's scores.
func NoiseScores(s backend.Session, size int) ([]float32, error) {
	b, err := s.Lease(size)
	if err != nil {
		return nil, err
	}
	defer b.Release()
	FillNoise(b, size)
	outs, err := b.Run()
	if err != nil {
		return nil, err
	}
	return slices.Clone(Part(outs[0], 0)), nil
}

// Open opens a model, and closes the session when the test ends.
func Open(t testing.TB, r backend.Runtime, m *models.Model, o backend.OpenOptions) backend.Session {
	t.Helper()
	s, err := r.Open(t.Context(), m, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}
