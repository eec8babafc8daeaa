package spc

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// imagesOfRecipe is the sample size per recipe when statistics are requested for all recipes. It is also the page
	// size for reading results.
	imagesOfRecipe = 1000
	// maxPages limits how many pages of results are read per recipe. It keeps requests fast even if each part has many
	// images.
	maxPages = 10
)

// Results reads recorded results. store.Store implements it.
type Results interface {
	ListMeasurements(ctx context.Context, q inspection.Query) ([]inspection.MeasuredFrame, string, error)
}

// Catalog lists the active recipes.
type Catalog interface {
	Recipes() []inspection.RecipeStatus
}

// Feature returns the API for the statistics of measured characteristics.
func Feature(results Results, catalog Catalog) api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		assayv1.RegisterCharacteristicServiceServer(
			host.GRPC,
			handlers{results: results, catalog: catalog},
		)
	}}
}

type handlers struct {
	assayv1.UnsafeCharacteristicServiceServer
	results Results
	catalog Catalog
}

func (s handlers) ListCharacteristics(
	ctx context.Context,
	r *assayv1.ListCharacteristicsRequest,
) (*assayv1.ListCharacteristicsResponse, error) {
	lines, err := api.AllowedLines(ctx, nil)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListCharacteristicsResponse{}
	var recipes []string
	for _, status := range s.catalog.Recipes() {
		if status.Recipe != nil && status.Recipe.HasValues() {
			recipes = append(recipes, status.Recipe.Name)
		}
	}
	limit := imagesOfRecipe
	if r.GetRecipe() != "" {
		recipes = []string{r.GetRecipe()}
		limit *= maxPages
	}
	for _, name := range recipes {
		results, truncated, err := s.latestMeasurements(ctx, limit, inspection.Query{
			Recipe:   name,
			Line:     r.GetLine(),
			Lines:    lines,
			Station:  r.GetStation(),
			Lot:      r.GetLot(),
			From:     proto.ToTime(r.GetFrom()),
			To:       proto.ToTime(r.GetTo()),
			Products: true,
			Limit:    imagesOfRecipe,
		})
		if err != nil {
			return nil, err
		}
		resp.Truncated = resp.Truncated || truncated
		resp.Characteristics = append(resp.Characteristics, characteristics(results)...)
	}
	return resp, nil
}

// latestMeasurements returns up to limit frames with measured values, newest first. Only the first measurement of each
// part is included.
func (s handlers) latestMeasurements(
	ctx context.Context,
	limit int,
	q inspection.Query,
) (all []inspection.MeasuredFrame, truncated bool, _ error) {
	for range maxPages {
		first, next, err := s.results.ListMeasurements(ctx, q)
		if err != nil {
			return nil, false, err
		}
		all = append(all, first...)
		if q.Cursor = next; q.Cursor == "" || len(all) >= limit {
			break
		}
	}
	return all[:min(len(all), limit)], q.Cursor != "" || len(all) > limit, nil
}

// characteristics computes statistics for each measured quantity, such as a width. The frames must belong to one
// recipe and be sorted newest first.
func characteristics(frames []inspection.MeasuredFrame) (all []*assayv1.Characteristic) {
	type key struct {
		camera, view, region, name, unit string
		min, max                         float64
	}
	none := new(math.Inf(1))
	known := map[key]*assayv1.Characteristic{}
	for _, f := range frames {
		taken := proto.FromLocalTime(f.LocalTime)
		for _, m := range f.Measurements {
			if m.Number == nil || m.Name == inspection.ValueClassNumber { // A class's number has no mean or spread.
				continue
			}
			k := key{f.Camera, f.View, m.Region, m.Name, m.Unit, *cmp.Or(m.Min, none), *cmp.Or(m.Max, none)}
			c := known[k]
			if c == nil {
				c = &assayv1.Characteristic{Camera: f.Camera, Recipe: f.Recipe, View: f.View, Region: m.Region}
				c.Value = proto.FromValue(m.Value)
				known[k] = c
				all = append(all, c)
			}
			c.Since = taken
			c.Latest = append(c.Latest, *m.Number)
			if m.Fault() != "" {
				c.Outside++
			}
		}
	}
	for _, c := range all {
		slices.Reverse(c.Latest)
		describe(c, c.Latest)
	}
	// Sort the rows, so that their order on screen does not change with each new frame.
	slices.SortStableFunc(all, func(a, b *assayv1.Characteristic) int {
		return cmp.Or(cmp.Compare(a.Camera, b.Camera), cmp.Compare(a.View, b.View), cmp.Compare(a.Region, b.Region))
	})
	return all
}
