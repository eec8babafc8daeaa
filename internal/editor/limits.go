package editor

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/autolimit"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// readingsOf returns the numbers from which limits can be proposed. An image that was refused as a whole, for example
// because it is blurred, has only those of the whole image.
func readingsOf(r *inspection.Recipe, j inspection.Judgement, seen *inspection.Trial) (all []autolimit.Reading) {
	outputs := map[string]any{}
	for _, g := range seen.Regions {
		outputs[g.Crop.Of.Name] = g.Output
	}
	accepted, _ := (&inspection.Result{Judgements: []inspection.Judgement{j}}).AcceptedJudgement()
	for _, g := range accepted.Regions {
		all = append(all, autolimit.ReadingsOf(g.Tool, r.Tools[g.Tool].Checker, g.Values, outputs[g.Name])...)
	}
	return append(extremesOf(all), autolimit.ImageReadings(j.Facts)...)
}

// extremesOf keeps only the lowest and the highest of the readings with one tool and name. Limits depend on nothing
// else, and a grid of 256 cells would otherwise make the request for limits very large.
func extremesOf(all []autolimit.Reading) (kept []autolimit.Reading) {
	byName := func(a, b autolimit.Reading) int {
		return cmp.Or(cmp.Compare(a.Tool, b.Tool), cmp.Compare(a.Name, b.Name))
	}
	slices.SortFunc(all, func(a, b autolimit.Reading) int {
		return cmp.Or(byName(a, b), cmp.Compare(a.Number, b.Number))
	})
	for i, r := range all {
		if i == 0 || i == len(all)-1 || byName(all[i-1], all[i+1]) != 0 {
			kept = append(kept, r)
		}
	}
	return kept
}

func (s handlers) proposeLimits(
	r *http.Request,
	m *assayv1.ProposeLimitsRequest,
	files api.FormFiles,
) (*assayv1.ProposeLimitsResponse, error) {
	edited, err := EditedDraft(files, m.GetEdited())
	if err != nil {
		return nil, err
	}
	resolved, _, err := s.trials.deps.Catalog.Unsaved(r.Context(), edited)
	if err != nil {
		return nil, err
	}
	checks, err := autolimit.ChecksOf(resolved.Recipe, []byte(m.GetEdited().GetYaml()))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
	}
	marked := recipe.ProposedImageKeys([]byte(m.GetEdited().GetYaml()))
	checks = append(checks, autolimit.ImageCheck(resolved.Recipe.ImageNeeds(), marked))
	p := autolimit.Propose(checks, proto.MapSlice(m.GetImages(), toPart))
	return &assayv1.ProposeLimitsResponse{
		Tools:    proto.MapSlice(p.Tools, fromToolProposal),
		Outliers: proto.MapSlice(p.Outliers, fromOutlier),
	}, nil
}

func toPart(m *assayv1.MeasuredImage) autolimit.Part {
	toReading := func(r *assayv1.LimitReading) autolimit.Reading {
		return autolimit.Reading{Tool: r.GetTool(), Name: r.GetName(), Number: r.GetNumber(), Room: r.GetRoom()}
	}
	return autolimit.Part{
		Readings: proto.MapSlice(m.GetReadings(), toReading),
		Cleared:  m.GetCleared(),
		Included: m.GetIncluded(),
	}
}

func fromReading(r autolimit.Reading) *assayv1.LimitReading {
	return &assayv1.LimitReading{Tool: r.Tool, Name: r.Name, Number: r.Number, Room: r.Room}
}

func fromOutlier(o autolimit.Outlier) *assayv1.LimitOutlier {
	return &assayv1.LimitOutlier{Image: int32(o.Part), Reading: fromReading(o.Reading), Low: o.Low, High: o.High}
}

func fromToolProposal(t autolimit.ToolProposal) *assayv1.ProposedLimits {
	m := &assayv1.ProposedLimits{
		Tool:           t.Name,
		Settings:       map[string]float64{},
		Images:         proto.MapSlice(t.Parts, func(i int) int32 { return int32(i) }),
		TooFew:         t.TooFew,
		Conflicts:      t.Conflicts,
		TakesConstants: t.TakesConstants,
		KeepsConstants: t.KeepsConstants,
	}
	for _, change := range t.Changes {
		m.Settings[change.Key] = change.To
	}
	return m
}
