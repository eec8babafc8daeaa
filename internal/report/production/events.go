package production

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// comparedFrames is the number of frames that GetDefectChange samples before and after a change.
const comparedFrames = 500

func (s handlers) ListLineEvents(
	ctx context.Context,
	r *assayv1.ListLineEventsRequest,
) (*assayv1.ListLineEventsResponse, error) {
	if err := checkLine(ctx, r.GetLine()); err != nil {
		return nil, err
	}
	if r.GetFrom() == nil || r.GetTo() == nil {
		return nil, fmt.Errorf("%w: from or to is missing: give both", inspection.ErrInvalid)
	}
	from := r.GetFrom().AsTime()
	to := r.GetTo().AsTime()
	events := s.releases()
	for kind := range eventQueries {
		found, err := search(ctx, s.store, eventsOf(kind, r.GetLine(), from, to))
		if err != nil {
			return nil, err
		}
		events = append(events, found...)
	}
	events = slices.DeleteFunc(events, func(e *assayv1.LineEvent) bool {
		elsewhere := r.GetStation() != "" && e.Station != "" && e.Station != r.GetStation()
		return elsewhere || e.Time.AsTime().Before(from) || !e.Time.AsTime().Before(to)
	})
	slices.SortStableFunc(events, func(a, b *assayv1.LineEvent) int { return a.Time.AsTime().Compare(b.Time.AsTime()) })
	return &assayv1.ListLineEventsResponse{Events: events}, nil
}

// releases returns an event for each recipe change and each switch of model version. A model switch gets one event per
// recipe that uses the model, except for recipes that pin a version.
func (s handlers) releases() (events []*assayv1.LineEvent) {
	add := func(r inspection.ConfigRevision, recipe, subject string) {
		e := &assayv1.LineEvent{Kind: "release", Time: proto.FromTime(r.At), Recipe: recipe, Subject: subject}
		events = append(events, e)
	}
	for _, active := range s.plant.AllActive(inspection.RevisionRecipe) {
		for _, r := range s.plant.History(active.Kind, active.Name) {
			add(r, r.Name, strconv.Itoa(r.Number))
		}
	}
	for _, status := range s.Catalog.Recipes() {
		for _, model := range status.Recipe.Models() {
			for i, r := range s.plant.History(inspection.RevisionActivation, model.Name) {
				if i > 0 && model.Version == "" {
					add(r, status.Recipe.Name, model.Name+"@"+r.Activation().To)
				}
			}
		}
	}
	return events
}

func (s handlers) GetDefectChange(
	ctx context.Context,
	r *assayv1.GetDefectChangeRequest,
) (*assayv1.DefectChange, error) {
	if r.GetAt() == nil {
		return nil, fmt.Errorf("%w: at is missing: give the time of the change", inspection.ErrInvalid)
	}
	// Count the defects before and after r.At from individual results. The stored statistics cannot be used, because
	// r.At may fall inside one of their 15-minute buckets.
	sample := func(q inspection.Query) (*assayv1.DefectSample, error) {
		q.Line = r.GetLine()
		q.Station = r.GetStation()
		q.Recipe = r.GetRecipe()
		q.Products = true
		q.Limit = comparedFrames
		page, err := api.ScopeResults(s.store).List(ctx, q)
		return countDefects(page.Results), err
	}
	before, errBefore := sample(inspection.Query{To: r.GetAt().AsTime()})
	after, errAfter := sample(inspection.Query{From: r.GetAt().AsTime(), Ascending: true})
	return &assayv1.DefectChange{Before: before, After: after}, cmp.Or(errBefore, errAfter)
}

func countDefects(results []inspection.Result) *assayv1.DefectSample {
	m := &assayv1.DefectSample{Frames: uint32(len(results)), Classes: map[string]uint32{}, Kinds: map[string]uint32{}}
	for _, r := range results {
		if end := r.Received.Add(time.Microsecond); end.After(m.GetTo().AsTime()) {
			m.To = proto.FromTime(end)
		}
		j := r.Primary()
		kinds := map[string]bool{}
		called := map[string]bool{}
		for _, d := range j.Called() {
			called[d.Class] = true
			kinds[d.Kind()] = true
		}
		for kind := range kinds {
			m.Kinds[kind]++
		}
		for class := range called {
			m.Classes[class]++
		}
		if len(called) == 0 && j.Verdict != inspection.Pass {
			m.NotInspected++
		}
	}
	return m
}
