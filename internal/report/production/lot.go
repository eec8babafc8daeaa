package production

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type lotRevision struct {
	station     string
	recipe      inspection.RecipeRef
	model       inspection.ModelRef
	frames      uint32
	first, last time.Time
}

func selectLotRevisions(d store.Dialect, line, lot string) store.Query[lotRevision] {
	from := d.Indexed(
		"results r",
		"results_lot",
	) + d.LookupJoin(
		"judgements",
		"j",
		"j.n "+store.JudgementsOf("r.n"),
	) + `
		WHERE r.lot = $1 AND r.lot <> '' AND r.line = $2 AND r.simulated = 0 AND r.master = 0
		AND j.role <> 'rejudge'
		GROUP BY r.station, j.recipe_name, j.recipe_revision, j.model_name, j.model_version
		ORDER BY min(r.received)`
	return store.SelectRows(func(r *lotRevision) []store.Column {
		return []store.Column{
			{"r.station", &r.station},
			{"j.recipe_name", &r.recipe.Name},
			{"j.recipe_revision", &r.recipe.Revision},
			{"j.model_name", &r.model.Name},
			{"j.model_version", &r.model.Version},
			{"count(DISTINCT r.n)", &r.frames},
			{"min(r.received)", store.TimeColumn{&r.first}},
			{"max(r.received)", store.TimeColumn{&r.last}},
		}
	}, from, lot, line)
}

// selectChallenges returns a query for a station's challenges between r.first and r.last. The query also includes the
// nearest challenge on either side of that period, as evidence that the station worked throughout.
func selectChallenges(line string, r lotRevision) store.Query[trace.ChallengeEvent] {
	const (
		own      = "challenge_events WHERE line = $1 AND station = $2 AND recipe = $3"
		outcomes = own + " AND kind IN ('good', 'wrong', 'resumed')"
		from     = own + ` AND kind <> 'right'
			AND at >= coalesce((SELECT max(at) FROM ` + outcomes + ` AND at <= $4), $4)
			AND at <= coalesce((SELECT min(at) FROM ` + outcomes + ` AND at >= $5), $5)`
	)
	return store.SelectChallengeEvents(from, line, r.station, r.recipe.Name, r.first.UnixMicro(), r.last.UnixMicro())
}

func (s handlers) GetLot(ctx context.Context, r *assayv1.GetLotRequest) (*assayv1.Lot, error) {
	if err := cmp.Or(checkLine(ctx, r.GetLine()), inspection.ValidName("lot", r.GetLot())); err != nil {
		return nil, err
	}
	found, err := search(ctx, s.store, selectLotRevisions(s.store.DB().Dialect, r.GetLine(), r.GetLot()))
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, fmt.Errorf(
			"lot %q on line %s: %w: check its spelling",
			r.GetLot(),
			r.GetLine(),
			inspection.ErrNotFound,
		)
	}
	obstacles, err := s.store.ReadLotObstacles(ctx, r.GetLine(), r.GetLot())
	if err != nil {
		return nil, err
	}
	m := &assayv1.Lot{
		MayShip:           obstacles == store.LotObstacles{},
		StoppedParts:      uint32(obstacles.Stopped),
		UnknownParts:      uint32(obstacles.Unknown),
		UnobservedPeriods: uint32(obstacles.Unobserved),
	}
	challenges := map[int64]trace.ChallengeEvent{}
	for _, revision := range found {
		m.Revisions = append(m.Revisions, &assayv1.LotRevision{
			Station: revision.station,
			Recipe:  proto.FromRecipeRef(revision.recipe),
			Model:   proto.FromModelRef(revision.model),
			Frames:  revision.frames,
			First:   proto.FromTime(revision.first),
			Last:    proto.FromTime(revision.last),
		})
		events, err := search(ctx, s.store, selectChallenges(r.GetLine(), revision))
		if err != nil {
			return nil, err
		}
		for _, e := range events {
			challenges[e.Number] = e
		}
	}
	m.Checks = proto.FromChallengeEvents(
		slices.SortedFunc(maps.Values(challenges), func(a, b trace.ChallengeEvent) int {
			return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Number, b.Number))
		}),
	)
	return m, nil
}
