package store

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
)

// apply writes one entry.
func (t *tx) apply(it *item, now time.Time) error {
	if it.Drop == nil {
		if err := t.applyGap(it, now); err != nil {
			return err
		}
	}
	switch {
	case it.Frame != nil:
		return t.frame(it, now)
	case it.Judgement != nil:
		r, err := t.find(it.id)
		if err != nil {
			return err
		}
		return t.appendJudgement(r, it.judgement)
	case it.Announcement != nil:
		return t.announcement(it, now)
	case it.Request != nil:
		return t.openRequest(it, now)
	default:
		return t.drop(it, now)
	}
}

// find reads a result with its evidence in order to change it, or returns ErrNotFound.
func (t *tx) find(id inspection.ResultID) (*row, error) {
	rs, err := t.readLoaded("results r WHERE r.id = ?1", id)
	if err != nil {
		return nil, err
	}
	if len(rs) == 0 {
		return nil, fmt.Errorf("result %s: %w", id, inspection.ErrNotFound)
	}
	t.sums.trackResult(rs[0])
	return rs[0], nil
}

// frame records a new result, fills in a stub, or appends to what is there.
func (t *tx) frame(it *item, now time.Time) error {
	f, err := t.withBoundSerial(t.member(it, it.Frame, now))
	if err != nil {
		return err
	}
	if f != it.Frame { // do not modify the caller's entry
		entry := *it.Entry
		entry.Frame = f
		it = &item{
			Entry:     &entry,
			id:        it.id,
			judgement: it.judgement,
			inferred:  true,
		}
	}
	effect := inspection.Effective([]inspection.Judgement{*it.Judgement}, nil, nil)
	n, err := t.insert(it, it.Frame, it.Image, effect, false, now)
	if err != nil {
		return err
	}
	if n != 0 {
		if err := t.insertJudgement(n, 0, receivedAt(it.Received, now), it.judgement); err != nil {
			return err
		}
		return t.flagExpired(it, now)
	}
	r, err := t.find(it.id)
	switch {
	case err != nil:
		return err
	case r.Frame.Key != it.Key:
		return fmt.Errorf("%w: its id %s is taken by frame %s", inspection.ErrFrameConflict, it.id, r.Frame.Key)
	case r.stub:
		return t.completeStub(r, it, now)
	}
	dup := *it.judgement
	dup.Role = inspection.RoleDuplicate
	if err := t.appendJudgement(r, &dup); err != nil {
		return err
	}
	incoming := it.Image.XXH128
	known := r.Image.XXH128
	if incoming == "" || known == "" || incoming == known {
		return nil
	}
	return t.conflict(r, incoming, *it.Judgement)
}

// conflict records that a key came with another image, on which j is the judgement.
func (t *tx) conflict(r *row, xxh128 string, j inspection.Judgement) error {
	conflict, err := encodeJudgement(inspection.Judgement{
		Role:    inspection.RoleDuplicate,
		Verdict: inspection.Undetermined,
		Source:  inspection.SourceRule,
		Reason:  inspection.ReasonConflict,
		Detail:  fmt.Sprintf("the same key came with another image: XXH128 %s, recorded is %s", xxh128, r.Image.XXH128),
		Recipe:  j.Recipe,
		Node:    j.Node,
		At:      j.At,
	})
	if err != nil {
		return err
	}
	return t.appendUnseen(r, conflict)
}

// receivedAt is the time under which a result is listed, in microseconds: what the entry says, else now.
func receivedAt(received, now time.Time) int64 {
	if received.IsZero() {
		received = now
	}
	return received.UnixMicro()
}

// The statements that every frame takes.
var (
	insertResult = insertInto(
		"results",
		"image_node, n, id, line, station, camera, session, seq, stub, attempt, view, reference, serial",
		"run_id, lot, work_order, product, recipe, captured_at, encoder, budget_ns, simulated, image_format, pixel_format",
		"width, height, stride, image_size, image_sha256, image_state, effective_verdict, effective_source, "+
			"effective_reason",
		"received, recorded, revision, image_ref, image_xxh128, open, part, duplicate",
	) + " ON CONFLICT DO NOTHING"
	insertJudgement = insertInto(
		"judgements",
		"n, result, role, verdict, source, reason, detail, defects, facts, timings",
		"model_name, model_version, model_digest, recipe_name, recipe_revision, recipe_digest, node, at, heatmap, "+
			"heatmap_png",
	)
)

// insertInto builds an INSERT for the columns. Its placeholders are unnumbered, because the driver looks numbered ones
// up by name for each argument of each row.
func insertInto(table string, columns ...string) string {
	all := strings.Join(columns, ", ")
	return "INSERT INTO " + table + " (" + all + ") VALUES (" + strings.Repeat("?, ", strings.Count(all, ",")) + "?)"
}

// insert adds a row to results and returns its n, which is its first revision. It returns 0 if the key exists.
func (t *tx) insert(
	it *item,
	f *inspection.Frame,
	im inspection.ImageInfo,
	e inspection.Effect,
	stub bool,
	now time.Time,
) (int64, error) {
	m := t.member(it, f, now)
	to, err := t.runOf(m)
	if err != nil {
		return 0, err
	}
	revision, err := t.nextRevision()
	if err != nil {
		return 0, err
	}
	part := to.copyOf
	if to.part != nil {
		part = cmp.Or(to.part.n, int64(revision)) // a new one has the number of its first frame
	}
	k := it.Key
	state := imageState(im)
	changed, err := t.insertOnce(
		it.id,
		t.w.holder,
		int64(
			revision,
		),
		it.id,
		k.Line,
		k.Station,
		k.Camera,
		k.Session,
		int64(k.Seq),
		stub,
		f.Attempt,
		f.View,
		f.Reference,
		f.Serial,
		f.RunID,
		f.Lot,
		f.WorkOrder,
		f.Product,
		f.Recipe,
		micros(f.CapturedAt),
		f.Encoder,
		int64(f.Budget),
		f.Simulated,
		im.Format.String(),
		int64(im.PixelFormat),
		im.Width,
		im.Height,
		im.Stride,
		im.Size,
		im.SHA256,
		state,
		e.Verdict.String(),
		e.Source.String(),
		e.Reason,
		m.received,
		now.UnixMicro(),
		int64(revision),
		imageRef(it, now),
		im.XXH128,
		// open equals inspection.NeedsReview without dispositions.
		e.Verdict != inspection.Pass && to.copyOf == 0,
		part,
		to.copyOf != 0,
	)
	if err != nil || changed == 0 {
		t.revision-- // not used
		return 0, err
	}
	t.count(tallyScope{t.w.holder, originOf(f.Simulated)}, e.Verdict, state, +1, im.Size)
	t.sums.newFrame(it, m.received, to.copyOf != 0)
	if to.part != nil {
		inserted := inspection.Result{Effective: e}
		if it.Judgement != nil {
			inserted.Judgements = []inspection.Judgement{*it.Judgement}
		}
		err = t.addToPart(to, m, int64(revision), revision, inserted.State())
	}
	return int64(revision), err
}

// imageRef is the future path of a pending image. It is stored so that the next start finds the file. The row's own
// time may be older, if an announcement created it.
func imageRef(it *item, now time.Time) string {
	if imageState(it.Image) != inspection.ImagePending.String() {
		return ""
	}
	return images.Path(it.id, time.UnixMicro(receivedAt(it.Received, now)), it.Image.Format)
}

// completeStub adds the frame and its judgement to a result that had only a key.
func (t *tx) completeStub(r *row, it *item, now time.Time) error {
	if err := t.fillFrame(r, it, now); err != nil {
		return err
	}
	return t.appendUnseen(r, it.judgement)
}

func (t *tx) fillFrame(r *row, it *item, now time.Time) error {
	f := it.Frame
	im := it.Image
	state := imageState(it.Image)
	if _, err := t.exec(
		`UPDATE results SET stub = 0, attempt = ?2, view = ?3, reference = ?4, serial = ?5, run_id = ?6, lot = ?7,
			work_order = ?8, product = ?9, recipe = ?10, captured_at = ?11, encoder = ?12, budget_ns = ?13, simulated = ?14,
			image_format = ?15, pixel_format = ?16, width = ?17, height = ?18, stride = ?19, image_size = ?20,
			image_sha256 = ?21, image_state = ?22, image_ref = ?23, image_xxh128 = ?24, image_node = ?25 WHERE n = ?1`,
		r.n,
		f.Attempt,
		f.View,
		f.Reference,
		f.Serial,
		f.RunID,
		f.Lot,
		f.WorkOrder,
		f.Product,
		f.Recipe,
		micros(f.CapturedAt),
		f.Encoder,
		int64(f.Budget),
		f.Simulated,
		im.Format.String(),
		int64(im.PixelFormat),
		im.Width,
		im.Height,
		im.Stride,
		im.Size,
		im.SHA256,
		state,
		imageRef(it, now),
		im.XXH128,
		t.w.holder,
	); err != nil {
		return err
	}
	t.count(r.tallyScope(), r.Effective.Verdict, r.imageState, -1, -r.Image.Size)
	r.stub = false
	r.Frame.Simulated = f.Simulated
	r.imageState = state
	r.Image.Size = im.Size
	r.Image.Node = t.w.holder
	t.count(r.tallyScope(), r.Effective.Verdict, state, +1, im.Size)
	if err := t.assignPart(r, t.member(it, f, now)); err != nil {
		return err
	}
	r.Frame.View = f.View
	r.Frame.Serial = f.Serial
	r.Image.XXH128 = im.XXH128
	r.Frame.Recipe = f.Recipe
	return nil
}

// appendJudgement adds a judgement to a fully loaded result and updates its effective verdict.
func (t *tx) appendJudgement(r *row, j *judgementRow) error {
	for _, known := range r.Judgements {
		if j.same(known) {
			return nil
		}
	}
	if err := t.withdrawBulkGood(r, j.Judgement); err != nil {
		return err
	}
	if redundantJudgement(r, j.Judgement) {
		return t.updateEffective(r) // it may have withdrawn a disposition
	}
	if err := t.insertJudgement(r.n, len(r.Judgements), r.Received.UnixMicro(), j); err != nil {
		return err
	}
	r.Judgements = append(r.Judgements, j.Judgement)
	return t.updateEffective(r)
}

// insertJudgement writes a result's judgement with the given index, counted from 0.
func (t *tx) insertJudgement(result int64, index int, received int64, j *judgementRow) error {
	if _, err := t.exec(
		insertJudgement,
		result<<judgementBits+int64(
			index,
		),
		result,
		j.Role.String(),
		j.Verdict.String(),
		j.Source.String(),
		j.Reason,
		j.Detail,
		j.defects,
		j.facts,
		j.timings,
		j.Model.Name,
		j.Model.Version,
		j.Model.Digest,
		j.Recipe.Name,
		j.Recipe.Revision,
		j.Recipe.Digest,
		j.Node,
		micros(j.At),
		j.heatmap,
		j.heatmapPNG(),
	); err != nil {
		return fmt.Errorf("write judgement: %w", err)
	}
	for _, d := range j.Defects {
		if !d.Called {
			continue
		}
		if _, err := t.exec(
			"INSERT INTO called_defects (class, received, result) VALUES (?, ?, ?) ON CONFLICT DO NOTHING",
			d.Class,
			received,
			result,
		); err != nil {
			return fmt.Errorf("write called defect: %w", err)
		}
	}
	return nil
}

// updateEffective recomputes the effective verdict of a fully loaded result and writes it under a new revision.
func (t *tx) updateEffective(r *row) error {
	e := inspection.Effective(r.Judgements, r.Announced, r.Dispositions)
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	if _, err := t.exec(
		`UPDATE results SET effective_verdict = ?2, effective_source = ?3, effective_reason = ?4, reviewed = ?5,
			open = CAST(?6 AS BIGINT) * (1 - `+partLeftQueue+`), superseded = CAST(?6 AS BIGINT) * `+partLeftQueue+`,
			revision = ?7, held = ?8, labelled = ?9 WHERE n = ?1`,
		r.n,
		e.Verdict.String(),
		e.Source.String(),
		e.Reason,
		len(inspection.ActiveDispositions(r.Dispositions)) > 0,
		!r.duplicate && inspection.NeedsReview(r.Judgements, r.Announced, r.Dispositions),
		revision,
		inspection.IsHeld(r.Dispositions),
		r.evictedLast(),
	); err != nil {
		return fmt.Errorf("write effective verdict: %w", err)
	}
	t.count(r.tallyScope(), r.Effective.Verdict, r.imageState, -1, -r.Image.Size)
	t.count(r.tallyScope(), e.Verdict, r.imageState, +1, r.Image.Size)
	was := r.counted
	r.Effective = e
	r.Revision = revision
	r.counted = r.State()
	return t.recount(r, was, revision)
}

// announcement records a verdict that was sent to the line. It is idempotent.
func (t *tx) announcement(it *item, now time.Time) error {
	r, err := t.find(it.id)
	if errors.Is(err, inspection.ErrNotFound) {
		r, err = t.stub(it, it.Simulated, now)
	}
	if err != nil {
		return err
	}
	return t.announce(r, *it.Announcement)
}

func (t *tx) announce(r *row, a inspection.Announcement) error {
	if redundantAnnouncement(r, a) {
		return nil
	}
	at := int64(0) // not NULL, which the unique index would treat as distinct
	if !a.At.IsZero() {
		at = a.At.UnixMicro()
	}
	n, err := t.changed(
		`INSERT INTO announced (result, verdict, source, reason, at) VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT DO NOTHING`,
		r.n,
		a.Verdict.String(),
		a.Source.String(),
		a.Reason,
		at,
	)
	if err != nil || n == 0 {
		return err
	}
	r.Announced = append(r.Announced, a)
	return t.updateEffective(r)
}

// stub makes a result of which only the key is known.
func (t *tx) stub(it *item, simulated bool, now time.Time) (*row, error) {
	f := &inspection.Frame{Key: it.Key, Simulated: simulated}
	e := inspection.Effective(nil, nil, nil)
	n, err := t.insert(it, f, inspection.ImageInfo{}, e, true, now)
	if err != nil || n == 0 {
		return nil, err
	}
	return &row{
		n:          n,
		stub:       true,
		imageState: stateNone,
		Result: inspection.Result{
			Image:     inspection.ImageInfo{Node: t.w.holder},
			ID:        it.id,
			Frame:     *f,
			Effective: e,
			Received:  time.UnixMicro(receivedAt(it.Received, now)).UTC(),
		},
	}, nil
}

// dropOne adds the judgement of a gap to the result of one frame, which it creates if needed.
func (t *tx) dropOne(it *item, gap *judgementRow, d *inspection.Drop, now time.Time) error {
	lost := &inspection.Frame{
		Key:       it.Key,
		Simulated: d.Simulated,
		Serial:    d.Serial,
		RunID:     d.RunID,
		Recipe:    d.Recipe,
	}
	f, err := t.withBoundSerial(t.member(it, lost, now))
	if err != nil {
		return err
	}
	e := inspection.Effective([]inspection.Judgement{gap.Judgement}, nil, nil)
	n, err := t.insert(it, f, inspection.ImageInfo{}, e, true, now)
	if err != nil {
		return err
	}
	if n != 0 {
		return t.insertJudgement(n, 0, receivedAt(it.Received, now), gap)
	}
	r, err := t.find(it.id)
	if err != nil || !r.stub {
		return err // the frame did arrive
	}
	if _, err := t.exec(
		"UPDATE results SET serial = ?2, recipe = ?3, run_id = ?4 WHERE n = ?1 AND serial = '' AND recipe = ''",
		r.n,
		f.Serial,
		d.Recipe,
		d.RunID,
	); err != nil {
		return fmt.Errorf("write gap: %w", err) // an announcement created the row
	}
	if r.part == 0 {
		if err := t.assignPart(r, t.member(it, f, now)); err != nil {
			return err
		}
	}
	return t.appendJudgement(r, gap)
}

// tallyKey and tallySum are a row of tallies.
type tallyKey struct {
	tallyScope
	verdict, state string
}

// origin separates production results from simulated ones.
type origin int64

// The origins, as stored in result_counts.simulated.
const (
	originLine origin = iota
	originSimulated
)

func originOf(simulated bool) origin {
	if simulated {
		return originSimulated
	}
	return originLine
}

// tallyScope selects the rows of tallies that count a result.
type tallyScope struct {
	holder string // the node that has its image
	origin origin
}

func (r *row) tallyScope() tallyScope {
	return tallyScope{r.Image.Node, originOf(r.Frame.Simulated)}
}

type tallySum struct{ results, bytes int64 }

// count adds a delta to the tallies. flushCounters writes them.
func (t *tx) count(of tallyScope, v inspection.Verdict, state string, results, bytes int64) {
	k := tallyKey{tallyScope: of, verdict: v.String(), state: state}
	d := t.tallies[k]
	t.tallies[k] = tallySum{d.results + results, d.bytes + bytes}
}

// evictedLast is the column labelled. It includes a part that was held in bulk: an engineer still needs its image.
func (r *row) evictedLast() bool {
	return !r.Frame.Simulated &&
		(len(inspection.IndividualDispositions(r.Dispositions)) > 0 || inspection.IsHeld(r.Dispositions))
}
