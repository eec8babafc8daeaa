package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// A part may be photographed several times, but statistics must use only one image per part (ADR 0052). This file picks
// that image when results are read, so that recording a frame needs no extra work.

// maxEarlierImages limits the search for a part's earlier measurements to this many images.
const maxEarlierImages = 16

// acceptsImage is a rough SQL filter for judgements (alias j) whose measurements can be used in statistics. Callers
// must still apply the exact test, inspection.Result.AcceptedJudgement.
const acceptsImage = `(j.source = 'model' OR j.regions LIKE '%"` + inspection.WarningRegionRefused + `"%')`

// PartOf returns an SQL expression that identifies a result's physical part, for grouping a station's results. It is
// the serial number if the part has its own, rather than a carrier's. Otherwise each run counts as a separate part.
//
// `result` is an alias for the results table, or for any table with its columns "n" and "part".
func PartOf(result string) string {
	return fmt.Sprintf(`coalesce((SELECT CASE WHEN p.serial <> '' AND p.carrier = 0 THEN 'serial ' || p.serial
		ELSE 'run ' || p.n END FROM parts p WHERE p.n = %[1]s.part), 'frame ' || %[1]s.n)`, result)
}

// PartView identifies one view of one part, as inspected at one station with one recipe. Images with the same PartView
// are repeats.
type PartView struct{ line, station, recipe, part, view string }

// PartImage says which part a result shows.
type PartImage struct {
	PartView
	resultVersion

	received, n int64
	// run is the row number, in the parts table, of the run that this image belongs to. It is 0 if there is no such
	// run.
	run int64
	// firstReceived is when the part's first frame arrived, in Unix microseconds. It is set only for images from the
	// part's first run.
	firstReceived int64
}

// Compare orders images by the time at which they were received. Lists of results use the same order.
func (im PartImage) Compare(o PartImage) int {
	return cmp.Or(cmp.Compare(im.received, o.received), cmp.Compare(im.n, o.n))
}

// columns maps the columns of the results table, with the alias r, to the fields of im.
func (im *PartImage) columns() []Column {
	const firstReceived = `coalesce((SELECT CASE WHEN p.run = 1 OR p.serial = '' OR p.carrier = 1 THEN p.first
		ELSE 0 END FROM parts p WHERE p.n = r.part), r.received) AS first_received`
	return []Column{
		{"r.id", &im.id},
		{"r.revision", &im.revision},
		{"r.line", &im.line},
		{"r.station", &im.station},
		{"r.recipe", &im.recipe},
		{"r.view", &im.view},
		{"r.received", &im.received},
		{"r.n", &im.n},
		{"r.part", &im.run},
		{PartOf("r") + " AS physical_part", &im.part},
		{firstReceived, &im.firstReceived},
	}
}

func selectPartImages(d Dialect, ids []inspection.ResultID) Query[PartImage] {
	from := d.StringTable("$1", "l") + d.LookupJoin("results", "r", "r.id = l.value")
	return SelectRows((*PartImage).columns, from, JSONList(ids))
}

// PartImages looks up which physical part each result shows. The returned map has no entry for an unknown ID.
func (s *Store) PartImages(ctx context.Context, ids []inspection.ResultID) (map[inspection.ResultID]PartImage, error) {
	images := make(map[inspection.ResultID]PartImage, len(ids))
	for batch := range slices.Chunk(ids, maxLimit) {
		found, err := ReadAll(ctx, s.queryPool, selectPartImages(s.dialect(), batch))
		if err != nil {
			return nil, fmt.Errorf("store: read the parts of results: %w", err)
		}
		for _, im := range found {
			images[im.id] = im
		}
	}
	return images, nil
}

// FirstMeasurements filters a page of results so that statistics count each part once. If a station measured the same
// dimension of a part more than once, only the first usable measurement counts, even if that one is on an older page.
//
// The page must be sorted newest first. Each returned result has a single judgement, without the repeated measurements.
func (s *Store) FirstMeasurements(ctx context.Context, page []inspection.Result) ([]inspection.Result, error) {
	ids := make([]inspection.ResultID, len(page))
	for i := range page {
		ids[i] = page[i].ID
	}
	images, err := s.PartImages(ctx, ids)
	if err != nil {
		return nil, err
	}
	var first []inspection.Result
	parts := newPartCounter(s, len(page))
	for _, r := range slices.Backward(page) {
		im, recorded := images[r.ID]
		if !recorded {
			continue
		}
		j, _ := r.AcceptedJudgement()
		counted, err := parts.next(ctx, im, len(j.Regions) > 0)
		if err != nil {
			return nil, err
		}
		if j.Regions = counted.add(j.Regions); len(j.Regions) > 0 {
			r.Judgements = []inspection.Judgement{j}
			first = append(first, r)
		}
	}
	slices.Reverse(first)
	return first, nil
}

// partCounter knows what has been measured on each part, while its caller walks through a page of images, oldest first.
type partCounter struct {
	store   *Store
	counted map[PartView]countedValues
	// startsOnPage marks a run if it is the part's first, and its first image is in this page. For these runs, which are
	// the majority, the query in countEarlier can be skipped.
	startsOnPage map[int64]bool
}

func newPartCounter(s *Store, images int) partCounter {
	return partCounter{s, make(map[PartView]countedValues, images), make(map[int64]bool, images)}
}

// next returns what was measured on the part before the image, to which the caller adds the image's own values. It
// may be nil if the image has none.
func (p partCounter) next(ctx context.Context, im PartImage, hasValues bool) (countedValues, error) {
	if im.received == im.firstReceived {
		p.startsOnPage[im.run] = true
	}
	counted := p.counted[im.PartView]
	if counted != nil || !hasValues {
		return counted, nil
	}
	counted = countedValues{}
	p.counted[im.PartView] = counted
	if !p.startsOnPage[im.run] {
		if err := p.store.countEarlier(ctx, im, counted); err != nil {
			return nil, fmt.Errorf("store: read the earlier images of result %s: %w", im.id, err)
		}
	}
	return counted, nil
}

// countedValues is the set of characteristics that have already been measured on a part.
type countedValues map[inspection.Characteristic]bool

// add marks the measurements in regions as counted. It returns a copy of regions without the measurements that had been
// counted before.
func (c countedValues) add(regions []inspection.RegionResult) (fresh []inspection.RegionResult) {
	for _, g := range regions {
		values := g.Values
		g.Values = nil
		for _, v := range values {
			if key := (inspection.Characteristic{Region: g.Name, Value: v.Name}); !c[key] {
				c[key] = true
				g.Values = append(g.Values, v)
			}
		}
		if len(g.Values) > 0 {
			fresh = append(fresh, g)
		}
	}
	return fresh
}

// countEarlier adds to `counted` the measurements that were already taken from earlier usable images of the same part
// as im.
func (s *Store) countEarlier(ctx context.Context, im PartImage, counted countedValues) error {
	return s.DB().Search(ctx, func(ctx context.Context, q Querier) error {
		run, err := runByNumber(im.run).First(ctx, q)
		if err != nil || run == nil { // The part is missing if the retention policy has deleted it.
			return err
		}
		from, args := run.framesClause(q.Dialect())
		if run.Serial != "" && !run.Carrier {
			from = q.Dialect().Indexed("results r", "results_serial") + " WHERE r.serial = $1 AND r.serial <> ''"
			args = []any{run.Serial}
		}
		sel := filterSQL{args: args}
		received := sel.addArg(im.received)
		isEarlier := fmt.Sprintf(`(r.line = %s AND r.station = %s AND r.recipe = %s AND r.view = %s
			AND r.simulated = 0 AND r.master = 0 AND (r.received < %s OR r.n < %s)
			AND (SELECT 1 FROM judgements j WHERE j.n %s AND %s LIMIT 1) = 1)`,
			sel.addArg(im.line), sel.addArg(im.station), sel.addArg(im.recipe), sel.addArg(im.view),
			received, sel.addArg(im.n), JudgementsOf("r.n"), acceptsImage)
		from += fmt.Sprintf(" AND r.received <= %s AND %s ORDER BY r.received DESC LIMIT %d",
			received, rowByRow(isEarlier), maxEarlierImages)
		earlier, err := readWithEvidence(ctx, q, selectResults(from, sel.args...))
		for _, r := range earlier {
			j, _ := r.AcceptedJudgement()
			counted.add(j.Regions)
		}
		return err
	})
}
