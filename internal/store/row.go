package store

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// stateNone is the stored image state of a frame without bytes. The API reports it as shed.
const stateNone = "none"

// imageState returns the stored form of an image's state.
func imageState(im inspection.ImageInfo) string {
	if im.Size == 0 {
		return stateNone
	}
	return im.State.String()
}

// judgementBits is the number of low bits in a judgement's n that hold its index. The high bits hold the result's n.
const judgementBits = 20

// judgementsOf is the range of n of a result's judgements.
func judgementsOf(result string) string {
	return fmt.Sprintf(
		"BETWEEN (%s << %d) AND (%s << %d) + %d",
		result,
		judgementBits,
		result,
		judgementBits,
		1<<judgementBits-1,
	)
}

// resultColumns are read by scanResult, in this order.
const resultColumns = `r.n, r.image_node, r.id, r.line, r.station, r.camera, r.session, r.seq, r.stub, r.attempt, r.view, r.reference,
	r.serial, r.run_id, r.lot, r.work_order, r.product, r.recipe, r.captured_at, r.encoder, r.budget_ns, r.simulated,
	r.image_format, r.pixel_format, r.width, r.height, r.stride, r.image_size, r.image_sha256, r.image_ref, r.image_state,
	r.effective_verdict, r.effective_source, r.effective_reason, r.received, r.recorded, r.revision, r.image_xxh128, r.part, r.duplicate,
	r.superseded`

// row is a row of results with its evidence.
type row struct {
	n          int64
	stub       bool
	imageState string
	part       int64                 // n of the part that the frame belongs to; 0: none
	duplicate  bool                  // the part had the image already, and does not count this frame
	counted    inspection.FrameState // as its part has it; set with the evidence
	inspection.Result
}

// textColumn scans an enum of package inspection from its name.
type textColumn struct {
	into interface{ UnmarshalText([]byte) error }
}

func (c textColumn) Scan(v any) error {
	switch v := v.(type) {
	case string:
		return c.into.UnmarshalText([]byte(v))
	case []byte:
		return c.into.UnmarshalText(v)
	}
	return fmt.Errorf("an enum is stored as %T", v)
}

// jsonColumn scans JSON; NULL leaves the value as it is.
type jsonColumn struct{ into any }

func (c jsonColumn) Scan(v any) error {
	switch v := v.(type) {
	case nil:
		return nil
	case string:
		return json.Unmarshal([]byte(v), c.into)
	case []byte:
		return json.Unmarshal(v, c.into)
	}
	return fmt.Errorf("JSON is stored as %T", v)
}

// timeColumn scans microseconds; NULL is the zero time.
type timeColumn struct{ into *time.Time }

func (c timeColumn) Scan(v any) error {
	var n sql.NullInt64
	if err := n.Scan(v); err != nil {
		return err
	}
	*c.into = fromMicros(n)
	return nil
}

func scanResult(rows *sql.Rows) (*row, error) {
	var r row
	var seq, budget int64
	var encoder sql.NullInt64
	f := &r.Frame
	im := &r.Image
	e := &r.Effective
	err := rows.Scan(
		&r.n,
		&im.Node,
		&r.ID,
		&f.Key.Line,
		&f.Key.Station,
		&f.Key.Camera,
		&f.Key.Session,
		&seq,
		&r.stub,
		&f.Attempt,
		&f.View,
		&f.Reference,
		&f.Serial,
		&f.RunID,
		&f.Lot,
		&f.WorkOrder,
		&f.Product,
		&f.Recipe,
		timeColumn{&f.CapturedAt},
		&encoder,
		&budget,
		&f.Simulated,
		textColumn{&im.Format},
		&im.PixelFormat,
		&im.Width,
		&im.Height,
		&im.Stride,
		&im.Size,
		&im.SHA256,
		&im.Ref,
		&r.imageState,
		textColumn{&e.Verdict},
		textColumn{&e.Source},
		&e.Reason,
		timeColumn{&r.Received},
		timeColumn{&r.Recorded},
		&r.Revision,
		&im.XXH128,
		&r.part,
		&r.duplicate,
		&r.Superseded,
	)
	if err != nil {
		return nil, fmt.Errorf("read a result: %w", err)
	}
	f.Key.Seq = uint64(seq)
	f.Budget = time.Duration(budget)
	r.Number = r.n
	if encoder.Valid {
		f.Encoder = &encoder.Int64
	}
	if r.imageState == stateNone {
		im.State = inspection.ImageShed
	} else if err := im.State.UnmarshalText([]byte(r.imageState)); err != nil {
		return nil, fmt.Errorf("read result %s: %w", r.ID, err)
	}
	if im.State == inspection.ImagePending {
		im.Ref = "" // the file does not exist yet
	}
	f.Image = inspection.Image{
		Format:      im.Format,
		PixelFormat: im.PixelFormat,
		Width:       im.Width,
		Height:      im.Height,
		Stride:      im.Stride,
	}
	return &r, nil
}

// each calls fn for every row and closes rows.
func each(rows *sql.Rows, fn func() error) (err error) {
	defer func() {
		if cerr := rows.Close(); err == nil {
			err = cerr
		}
	}()
	for rows.Next() {
		if err := fn(); err != nil {
			return err
		}
	}
	return rows.Err()
}

// readAll runs a query and scans each of its rows. It returns all rows or, with an error, none: a scan fails whenever
// the caller's context ends, and half a list must not reach anybody.
func readAll[T any](
	ctx context.Context,
	q querier,
	scan func(*sql.Rows) (T, error),
	query string,
	args ...any,
) ([]T, error) {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var all []T
	for rows.Next() {
		v, err := scan(rows)
		if err != nil {
			return nil, err
		}
		all = append(all, v)
	}
	if err := rows.Err(); err != nil {
		return nil, err
	}
	return all, nil
}

// scanValue scans a row of one column.
func scanValue[T any](rows *sql.Rows) (v T, err error) {
	err = rows.Scan(&v)
	return v, err
}

// readResults runs a query over resultColumns and returns the rows without their evidence.
func readResults(ctx context.Context, q querier, query string, args ...any) ([]*row, error) {
	return readAll(ctx, q, scanResult, query, args...)
}

// depth says how much of a judgement is read.
type depth bool

// The depths. A list of a thousand results with an image each would be a hundred megabytes.
const (
	withoutHeatmapPNG depth = false // heatmaps have only their area and range
	withHeatmapPNG    depth = true
)

// loadEvidence reads the judgements, announcements and dispositions of rows, each in recording order.
func loadEvidence(ctx context.Context, q querier, rs []*row, d depth) error {
	if len(rs) == 0 {
		return nil
	}
	byN := make(map[int64]*row, len(rs))
	ns := make([]int64, len(rs))
	for i, r := range rs {
		byN[r.n] = r
		ns[i] = r.n
	}
	list, err := json.Marshal(ns)
	if err != nil {
		return fmt.Errorf("list results: %w", err)
	}
	err = readPipelined(q,
		func(q querier) error { return readJudgements(ctx, q, string(list), byN, d) },
		func(q querier) error { return readAnnounced(ctx, q, string(list), byN) },
		func(q querier) error { return readDispositions(ctx, q, string(list), byN) })
	for _, r := range rs {
		r.counted = r.State()
	}
	return err
}

func readJudgements(ctx context.Context, q querier, list string, byN map[int64]*row, d depth) error {
	pngColumn := "NULL"
	if d == withHeatmapPNG {
		pngColumn = "j.heatmap_png"
	}
	rows, err := q.QueryContext(
		ctx,
		`SELECT j.result, j.role, j.verdict, j.source, j.reason, j.detail, j.defects, j.facts, j.timings, j.model_name,
			j.model_version, j.model_digest, j.recipe_name, j.recipe_revision, j.recipe_digest, j.node, j.at, j.heatmap, `+pngColumn+`
		FROM json_each(?1) l CROSS JOIN judgements j ON j.n `+judgementsOf("l.value")+` ORDER BY j.n`,
		list,
	)
	if err != nil {
		return fmt.Errorf("read judgements: %w", err)
	}
	return each(rows, func() error {
		var n int64
		var j inspection.Judgement
		var png []byte
		if err := rows.Scan(
			&n,
			textColumn{&j.Role},
			textColumn{&j.Verdict},
			textColumn{&j.Source},
			&j.Reason,
			&j.Detail,
			jsonColumn{
				&j.Defects,
			},
			jsonColumn{&j.Facts},
			jsonColumn{&j.Timings},
			&j.Model.Name,
			&j.Model.Version,
			&j.Model.Digest,
			&j.Recipe.Name,
			&j.Recipe.Revision,
			&j.Recipe.Digest,
			&j.Node,
			timeColumn{&j.At},
			jsonColumn{&j.Heatmap},
			&png,
		); err != nil {
			return fmt.Errorf("read a judgement: %w", err)
		}
		if j.Heatmap != nil {
			j.Heatmap.PNG = png
		}
		byN[n].Judgements = append(byN[n].Judgements, j)
		return nil
	})
}

func readAnnounced(ctx context.Context, q querier, list string, byN map[int64]*row) error {
	rows, err := q.QueryContext(ctx, `SELECT result, verdict, source, reason, at FROM announced
		WHERE result IN (SELECT value FROM json_each(?1)) ORDER BY result, n`, list)
	if err != nil {
		return fmt.Errorf("read announcements: %w", err)
	}
	return each(rows, func() error {
		var n, at int64
		var a inspection.Announcement
		if err := rows.Scan(&n, textColumn{&a.Verdict}, textColumn{&a.Source}, &a.Reason, &at); err != nil {
			return fmt.Errorf("read an announcement: %w", err)
		}
		if at != 0 {
			a.At = time.UnixMicro(at).UTC()
		}
		byN[n].Announced = append(byN[n].Announced, a)
		return nil
	})
}

func readDispositions(ctx context.Context, q querier, list string, byN map[int64]*row) error {
	rows, err := q.QueryContext(
		ctx,
		`SELECT result, id, kind, judgement, defect_id, withdraws, class, code, box, blind, operator, comment, at, revision, bulk FROM dispositions
		WHERE result IN (SELECT value FROM json_each(?1)) ORDER BY result, n`,
		list,
	)
	if err != nil {
		return fmt.Errorf("read dispositions: %w", err)
	}
	return each(rows, func() error {
		var n int64
		var d inspection.Disposition
		if err := rows.Scan(
			&n,
			&d.ID,
			&d.Kind,
			&d.Judgement,
			&d.DefectID,
			&d.Of,
			&d.Class,
			&d.Code,
			jsonColumn{&d.Box},
			&d.Blind,
			&d.Operator,
			&d.Comment,
			timeColumn{&d.At},
			&d.Revision,
			&d.Bulk,
		); err != nil {
			return fmt.Errorf("read a disposition: %w", err)
		}
		byN[n].Dispositions = append(byN[n].Dispositions, d)
		return nil
	})
}

// judgementRow is a judgement encoded for storage, before the transaction begins.
type judgementRow struct {
	inspection.Judgement
	defects, facts, timings, heatmap any // JSON or nil; the heatmap's without its image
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
		{"defects", len(j.Defects) == 0, j.Defects, &r.defects},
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

// same reports whether two judgements are equal except for their role.
func (r *judgementRow) same(other inspection.Judgement) bool {
	o, err := encodeJudgement(other)
	if err != nil {
		return false
	}
	a, b := r.Judgement, other
	return a.Verdict == b.Verdict && a.Source == b.Source && a.Reason == b.Reason && a.Detail == b.Detail &&
		a.Model == b.Model &&
		a.Recipe == b.Recipe &&
		a.Node == b.Node &&
		micros(a.At) == micros(b.At) &&
		r.defects == o.defects &&
		r.facts == o.facts &&
		r.timings == o.timings &&
		r.heatmap == o.heatmap
}

// jsonList encodes a list as one argument of a statement.
func jsonList[T ~string | ~int64](values []T) string {
	list, _ := json.Marshal(values) // strings and integers never fail
	return string(list)
}
