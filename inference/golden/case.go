// Package golden checks that a model computes correctly on this machine. A [Case] is a sample with the outputs that it
// must give. Those come from the model's golden set, or from a run of the same graph on the CPU.
package golden

import (
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Case is a sample together with the outputs that a model must give for it.
type Case struct {
	Sample
	// ShowsDefect is true if a device that finds nothing would fail this case. A case without a defect cannot show that
	// a device sees any.
	ShowsDefect bool
	// compare describes how the outputs for the sample with the index `at` differ from the expected ones.
	compare func(outs []decode.Output, at int) []string
}

// Check describes each way in which a batch's outputs for the sample with the index `at` are wrong.
func (c Case) Check(outs []decode.Output, at int) []string { return c.compare(outs, at) }

// Filler returns a black sample whose outputs are not checked. It stands beside a case that has no other neighbour.
func Filler(specs []imaging.Spec) Case {
	var inputs [][]byte
	for _, spec := range specs {
		inputs = append(inputs, make([]byte, spec.SampleBytes()))
	}
	return Case{Sample: SampleOf(specs, inputs), compare: func([]decode.Output, int) []string { return nil }}
}

// Cases returns the golden set that a variant must reproduce. The error wraps inspection.ErrInvalid.
func Cases(
	m *models.Model,
	variant string,
	d decode.Decoder,
	specs []imaging.Spec,
	limits imaging.Limits,
) (cases []Case, _ error) {
	set := m.Manifest.GoldenOf(variant)
	if len(set.Images) == 0 {
		return nil, nil
	}
	expected, inputs, err := readSet(m, set)
	if err != nil {
		return nil, err
	}
	samples, err := Prepare(limits, specs, inputs)
	if err != nil {
		return nil, fmt.Errorf("%w: model %s@%s: golden set: %w", inspection.ErrInvalid, m.Ref.Name, m.Ref.Version, err)
	}
	for i, s := range samples {
		compare := func(outs []decode.Output, at int) []string {
			a, err := d.Decode(outs, at, s.Place)
			if err != nil { // An invalid output, such as NaN or a value out of range, is a mismatch too.
				return []string{err.Error()}
			}
			a.Candidates = a.Best()
			return expected[i].compare(set, a)
		}
		cases = append(cases, Case{s, m.Manifest.ShowsDefect(variant, set.Images[i]), compare})
	}
	return cases, nil
}

// MismatchError reports that a model does not produce the expected outputs for its test images on this machine.
// It wraps inspection.ErrGolden.
type MismatchError struct {
	Graph string // describes the model, graph and device
	// Expected says where the expected outputs come from, as in "the golden set".
	Expected string
	// Mismatches describes each difference between the actual and the expected output. There is at least one.
	Mismatches []string
}

func (w *MismatchError) Error() string {
	return fmt.Sprintf(
		"%v: %s: %s: correct the graph, the library or the driver, or record a new golden set in a new version",
		inspection.ErrGolden, w.Graph, strings.Join(w.Mismatches, "; "),
	)
}

func (w *MismatchError) Unwrap() error { return inspection.ErrGolden }

// Summary returns the first mismatch, followed by a count of the remaining mismatches.
func (w *MismatchError) Summary() string {
	if more := len(w.Mismatches) - 1; more > 0 {
		return fmt.Sprintf("%s (and %d more)", w.Mismatches[0], more)
	}
	return w.Mismatches[0]
}
