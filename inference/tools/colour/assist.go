package colour

import (
	"context"
	"errors"

	"github.com/assay-vision/assay/inspection"
)

var _ inspection.Assistant = checker{}

// proposedDeltaE is the suggested tolerance. It is a clearly visible colour difference, and allows the light to vary by
// about 10 %.
const proposedDeltaE = 3

// Sketch shows the region's mean colour beside the recipe's target colour.
func (c checker) Sketch(_ *inspection.SavedCrop, output any) []inspection.Mark {
	m, ran := output.(measurement)
	if !ran || !m.refusal.IsZero() {
		return nil
	}
	return []inspection.Mark{
		{Role: inspection.MarkSeenColour, Label: m.mean.colour().Clamped().Hex()},
		{Role: inspection.MarkTaughtColour, Label: c.taught.colour().Clamped().Hex()},
	}
}

// Propose measures the colour of a good part and suggests it as the target. The measurement uses the current gamma and
// white balance settings.
func (c checker) Propose(_ context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	output, err := c.Run(good)
	if err != nil {
		return nil, err
	}
	m, _ := output.(measurement)
	if !m.refusal.IsZero() {
		return nil, errors.New(m.refusal.Text)
	}
	for i, component := range m.mean {
		m.mean[i] = *inspection.Rounded(component, 2)
	}
	return inspection.Proposal{"lab": m.mean, "max_delta_e": proposedDeltaE}, nil
}
