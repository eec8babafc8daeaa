package proof

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// goldenClasses limits the images of a variant's golden set, which a node runs whenever it loads the variant.
const goldenClasses = 4

// goldenSamples collects the inputs that become each variant's golden set: the one with the highest score for each
// class, and the one with the lowest scores, which shows a good part. A frame would not do, because the model may see
// only a tile or a region of it.
type goldenSamples struct {
	manifest  models.Manifest
	decoder   decode.Decoder
	classes   []string
	strongest map[string]sample
	quietest  sample
}

type sample struct {
	score  float64
	inputs [][]byte
}

func newGoldenSamples(m models.Manifest, recipes []*testedRecipe) (*goldenSamples, error) {
	s := &goldenSamples{manifest: m, strongest: map[string]sample{}}
	for _, r := range recipes {
		s.classes = append(s.classes, r.classes...)
	}
	if len(s.classes) == 0 { // An anomaly model checks that something is present, which is none of its labels.
		s.classes = m.Labels
	}
	var err error
	s.decoder, err = decode.New(m)
	return s, err
}

// observe looks at the first sample of a run.
func (s *goldenSamples) observe(r run) error {
	in := s.manifest.Inputs[0]
	answer, err := s.decoder.Decode(
		r.outputs,
		0,
		inspection.Placement{ScaleX: 1, ScaleY: 1, Width: in.Width, Height: in.Height},
	)
	if err != nil {
		return err
	}
	keep := func(score float64) (kept sample) {
		kept.score = score
		for _, tensor := range r.inputs {
			kept.inputs = append(kept.inputs, bytes.Clone(tensor[:len(tensor)/r.size]))
		}
		return kept
	}
	highest := 0.0
	for _, c := range answer.Candidates {
		if !slices.Contains(s.classes, c.Class) {
			continue
		}
		highest = max(highest, c.Score)
		if c.Score > s.strongest[c.Class].score {
			s.strongest[c.Class] = keep(c.Score)
		}
	}
	if s.quietest.inputs == nil || highest < s.quietest.score {
		s.quietest = keep(highest)
	}
	return nil
}

// chosen returns the samples of the set, the strongest first.
func (s *goldenSamples) chosen() (all []sample) {
	for _, class := range slices.Sorted(maps.Keys(s.strongest)) {
		isSame := func(other sample) bool { return bytes.Equal(other.inputs[0], s.strongest[class].inputs[0]) }
		if !slices.ContainsFunc(all, isSame) {
			all = append(all, s.strongest[class])
		}
	}
	slices.SortStableFunc(all, func(a, b sample) int { return cmp.Compare(b.score, a.score) })
	return append(all[:min(len(all), goldenClasses)], s.quietest)
}

// recordGolden returns the golden set of a variant that b.offer has offered, and adds its files to b.files.
//
// The tolerance is wider than that of a float graph. Another processor sums in another order, which rounding to 8 bits
// or to bfloat16 amplifies.
func (b *bench) recordGolden(ctx context.Context, v models.Variant, from *goldenSamples) (set models.Golden, _ error) {
	const usualReportAt, boxShare = 0.3, 100
	in := b.manifest.Inputs[0]
	set.Tolerance = models.Tolerance{
		Score:   minBand,
		BoxPx:   float64(max(2, max(in.Width, in.Height)/boxShare)),
		MaskIoU: 0.8,
		Heatmap: 0.02,
	}
	samples := from.chosen()
	set.ReportAt = usualReportAt
	if samples[0].score < usualReportAt+set.Tolerance.Score {
		set.ReportAt = 0
	}
	set.ReportAt = max(set.ReportAt, b.manifest.Output.ScoreFloor+set.Tolerance.Score)
	inputs := make([]golden.Input, len(samples))
	for i, s := range samples {
		var err error
		inputs[i].Name = fmt.Sprint(v.Name, "-", i+1)
		if inputs[i].Image, inputs[i].Reference, err = encodeSample(b.manifest.Inputs, s.inputs); err != nil {
			return set, err
		}
	}
	records, err := b.engine.RecordVariantGolden(
		ctx,
		b.task.Model.Name,
		b.task.Model.Version,
		v.Name,
		set.ReportAt,
		inputs,
	)
	if err != nil {
		return set, err
	}
	for i, record := range records {
		set.Images = append(set.Images, record.Image(inputs[i], b.files))
	}
	v.Golden = set
	if !(models.Manifest{Variants: []models.Variant{v}}).CanProveVariant(v.Name) {
		return set, errors.New("it finds no defect in the images of its golden set")
	}
	return set, nil
}
