package models

import "slices"

// WithByteInputs returns the manifest as an accelerator sees it: each float input that can be is replaced by the bytes
// of its pixels, which are a quarter of the size. See Input.CanTakeBytes.
func (m Manifest) WithByteInputs() Manifest {
	m.Inputs = slices.Clone(m.Inputs)
	for i, in := range m.Inputs {
		if !in.CanTakeBytes() {
			continue
		}
		in.Type = Uint8
		in.Scale = 1
		in.Mean = make([]float64, in.Color.Components())
		in.Std = slices.Repeat([]float64{1}, in.Color.Components())
		if len(in.Sources) == 1 && in.Color != Gray {
			in.Layout = NHWC // A decoded image already has this layout.
		}
		m.Inputs[i] = in
	}
	return m
}

// CanTakeBytes reports whether the input has floats that a graph could compute from bytes. That is impossible for a
// difference, which may be negative, and for a border in the mean colour, which may lie between two bytes.
func (in Input) CanTakeBytes() bool {
	return in.Type != Uint8 && !in.PadWithMean && !slices.Contains(in.Sources, SourceDifference)
}
