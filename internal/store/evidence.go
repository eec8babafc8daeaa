package store

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// loadEvidence fills in each result's Judgements, Announced and Dispositions, in the order in which they were recorded.
func loadEvidence(ctx context.Context, q Querier, rs []*resultRow, detail projection) error {
	if len(rs) == 0 {
		return nil
	}
	byNumber := make(map[int64]*resultRow, len(rs))
	numbers := make([]int64, len(rs))
	for i, r := range rs {
		byNumber[r.n] = r
		numbers[i] = r.n
	}
	list := JSONList(numbers)

	err := readBatch{
		judgementsQuery(q.Dialect(), list, detail).then(func(all []storedJudgement) {
			for _, j := range all {
				r := byNumber[j.result]
				r.Judgements = append(r.Judgements, j.judgement())
			}
		}),
		announcementsQuery(q.Dialect(), list).then(func(all []storedAnnouncement) {
			for _, a := range all {
				r := byNumber[a.result]
				r.Announced = append(r.Announced, a.announcement())
			}
		}),
		dispositionsQuery(q.Dialect(), list).then(func(all []storedDisposition) {
			for _, d := range all {
				r := byNumber[d.result]
				r.Dispositions = append(r.Dispositions, d.Disposition)
			}
		}),
	}.run(ctx, q)
	if err != nil {
		return fmt.Errorf("read the evidence of results: %w", err)
	}

	if detail.judgement != nil { // The state depends on columns that were not read.
		return nil
	}
	for _, r := range rs {
		r.counted = r.State()
	}
	return nil
}

// readWithEvidence runs a query for results, and then loads each result's judgements and dispositions. Heatmap images
// are not loaded.
func readWithEvidence(ctx context.Context, q Querier, results Query[*resultRow]) ([]*resultRow, error) {
	rs, err := results.All(ctx, q)
	if err != nil {
		return nil, err
	}
	return rs, loadEvidence(ctx, q, rs, withoutHeatmapPNG)
}

// storedJudgement is the scan target for a row of the judgements table.
type storedJudgement struct {
	inspection.Judgement
	result int64
	png    []byte
}

func (j *storedJudgement) judgement() inspection.Judgement {
	if j.Heatmap != nil {
		j.Heatmap.PNG = j.png
	}
	j.LightingNote = inspection.StoredLightingNote(j.Detail)
	return j.Judgement
}

// judgementsQuery returns a query for the judgements of several results. The argument results contains their row
// numbers, encoded by JSONList.
func judgementsQuery(d Dialect, results string, detail projection) Query[storedJudgement] {
	png := "NULL"
	if detail.heatmapPNG {
		png = "j.heatmap_png"
	}
	from := d.IntegerTable("$1", "l") + d.LookupJoin("judgements", "j", "j.n "+JudgementsOf("l.value"))

	list, scan := selectNamed(func(j *storedJudgement) []Column {
		return []Column{
			{"j.result", &j.result},
			{"j.role", TextColumn{&j.Kind}},
			{"j.verdict", TextColumn{&j.Verdict}},
			{"j.source", TextColumn{&j.Source}},
			{"j.reason", &j.Reason},
			{"j.detail", &j.Detail},
			{"j.cause", JSONColumn{&j.Cause}},
			{"j.defects", JSONColumn{&j.Defects}},
			{"j.regions", JSONColumn{&j.Regions}},
			{"j.codes", JSONColumn{&j.Codes}},
			{"j.facts", JSONColumn{&j.Facts}},
			{"j.timings", JSONColumn{&j.Timings}},
			{"j.model_name", &j.Model.Name},
			{"j.model_version", &j.Model.Version},
			{"j.model_digest", &j.Model.Digest},
			{"j.recipe_name", &j.Recipe.Name},
			{"j.recipe_revision", &j.Recipe.Revision},
			{"j.recipe_digest", &j.Recipe.Digest},
			{"j.node", &j.Node},
			{"j.device", &j.Device},
			{"j.variant", &j.Variant},
			{"j.spot_check", &j.SpotCheck},
			{"j.spot_chance", ShareColumn{&j.SpotCheckChance}},
			{"j.eject_only", &j.EjectOnly},
			{"j.at", TimeColumn{&j.At}},
			{"j.heatmap", JSONColumn{&j.Heatmap}},
			{png, &j.png},
		}
	}, detail.judgement)
	return NewQuery(scan, "SELECT "+list+" FROM "+from+" ORDER BY j.n", results)
}

// storedAnnouncement is the scan target for a row of the table "announced", which lists the verdicts sent to the
// production line.
type storedAnnouncement struct {
	inspection.Announcement
	result int64
	micros int64 // micros is the time in Unix microseconds, or 0 if the time is unknown.
}

func (a *storedAnnouncement) announcement() inspection.Announcement {
	if a.micros != 0 {
		a.At = time.UnixMicro(a.micros).UTC()
	}
	return a.Announcement
}

func announcementsQuery(d Dialect, results string) Query[storedAnnouncement] {
	return SelectRows(func(a *storedAnnouncement) []Column {
		return []Column{
			{"result", &a.result},
			{"verdict", TextColumn{&a.Verdict}},
			{"source", TextColumn{&a.Source}},
			{"reason", &a.Reason},
			{"at", &a.micros},
		}
	}, "announced WHERE "+d.InIntegers("result", "$1")+" ORDER BY result, n", results)
}

// storedDisposition is the scan target for a row of the dispositions table, which contains dispositions.
type storedDisposition struct {
	inspection.Disposition
	result int64
}

func dispositionsQuery(d Dialect, results string) Query[storedDisposition] {
	return SelectRows(func(s *storedDisposition) []Column {
		return []Column{
			{"result", &s.result},
			{"id", &s.ID},
			{"kind", &s.Kind},
			{"judgement", &s.Judgement},
			{"defect_id", &s.DefectID},
			{"withdraws", &s.Of},
			{"class", &s.Class},
			{"class_number", &s.ClassNumber},
			{"code", &s.Code},
			{"box", JSONColumn{&s.Box}},
			{"blind", &s.Blind},
			{"operator", &s.Operator},
			{"comment", &s.Comment},
			{"at", TimeColumn{&s.At}},
			{"revision", &s.Revision},
			{"bulk", &s.Bulk},
		}
	}, "dispositions WHERE "+d.InIntegers("result", "$1")+" ORDER BY result, n", results)
}

// judgementRow is a judgement encoded for storage, before the transaction begins.
type judgementRow struct {
	inspection.Judgement
	// Each of these fields is a JSON string, or nil for NULL. The heatmap's JSON does not include the PNG.
	defects, regions, codes, facts, timings, heatmap, cause any
}

// heatmapPNG is the heatmap's PNG, or nil.
func (r *judgementRow) heatmapPNG() any {
	if r.Heatmap == nil {
		return nil
	}
	return r.Heatmap.PNG
}

// jsonBuffer is a reusable JSON encoder with its buffer.
type jsonBuffer struct {
	bytes.Buffer
	json *json.Encoder
}

var jsonBuffers = sync.Pool{New: func() any {
	t := new(jsonBuffer)
	t.json = json.NewEncoder(&t.Buffer)
	return t
}}

func encodeJudgement(j inspection.Judgement) (*judgementRow, error) {
	r := &judgementRow{Judgement: j}
	t := jsonBuffers.Get().(*jsonBuffer)
	defer jsonBuffers.Put(t)
	for _, c := range [...]struct {
		name  string
		empty bool
		value any
		into  *any
	}{
		{"cause", j.Cause.IsZero(), &r.Cause, &r.cause},
		{"defects", len(j.Defects) == 0, j.Defects, &r.defects},
		{"regions", len(j.Regions) == 0, j.Regions, &r.regions},
		{"codes", len(j.Codes) == 0, j.Codes, &r.codes},
		{"facts", j.Facts == nil, j.Facts, &r.facts},
		{"timings", j.Timings == inspection.Timings{}, j.Timings, &r.timings},
		{"heatmap", j.Heatmap == nil, j.Heatmap.WithoutPNG(), &r.heatmap},
	} {
		if c.empty {
			continue
		}
		t.Reset()
		if err := t.json.Encode(c.value); err != nil {
			return nil, fmt.Errorf("%w: judgement's %s cannot be kept: %w", inspection.ErrInvalid, c.name, err)
		}
		*c.into = string(bytes.TrimSuffix(t.Bytes(), []byte("\n")))
	}
	return r, nil
}

// equals reports whether two judgements are equal except for their kind.
func (r *judgementRow) equals(other inspection.Judgement) bool {
	o, err := encodeJudgement(other)
	if err != nil {
		return false
	}
	a, b := r.Judgement, other
	return a.Verdict == b.Verdict && a.Source == b.Source && a.Reason == b.Reason && a.Detail == b.Detail &&
		a.Model == b.Model &&
		a.Recipe == b.Recipe &&
		a.Node == b.Node &&
		a.Device == b.Device &&
		a.Variant == b.Variant &&
		Micros(a.At) == Micros(b.At) &&
		r.defects == o.defects &&
		r.regions == o.regions &&
		r.codes == o.codes &&
		r.facts == o.facts &&
		r.timings == o.timings &&
		r.heatmap == o.heatmap
}
