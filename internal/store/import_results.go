package store

import (
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// frame records a result of the source, in no part yet, or merges it into the one that is here.
func (im *importer) frame(t *tx, theirs *row) (*row, error) {
	it := &item{
		Entry: &inspection.Entry{
			Key:      theirs.Frame.Key,
			Frame:    &theirs.Frame,
			Received: theirs.Received,
			Image:    theirs.Image,
		},
		id:       theirs.ID,
		imported: true,
	}
	if hasFile(it.Image) {
		it.Image.State = inspection.ImagePending
	}
	n, err := t.insert(it, it.Frame, it.Image, theirs.Effective, theirs.stub, theirs.Recorded)
	if err != nil {
		return nil, err
	}
	r := &row{
		n:          n,
		stub:       theirs.stub,
		imageState: imageState(it.Image),
		Result: inspection.Result{
			ID:        theirs.ID,
			Frame:     theirs.Frame,
			Image:     it.Image,
			Effective: theirs.Effective,
			Received:  theirs.Received,
		},
	}
	r.Image.Node = t.w.holder
	if n != 0 {
		im.Results++
		t.sums.trackResult(r)
		return r, im.evidence(t, r, theirs, true)
	}
	im.Known++
	if r, err = t.find(theirs.ID); err != nil {
		return nil, err
	}
	first := r.stub && !theirs.stub
	if first {
		if err := t.fillFrame(r, it, theirs.Recorded); err != nil {
			return nil, err
		}
		r.Image.State = it.Image.State
		r.Image.XXH128 = it.Image.XXH128
	}
	if incoming, known := theirs.Image.XXH128, r.Image.XXH128; incoming != "" && known != "" && incoming != known {
		if err := t.conflict(r, incoming, inspection.Judgement{At: theirs.Received}); err != nil {
			return nil, err
		}
	}
	return r, im.evidence(t, r, theirs, first)
}

// evidence adds what a result lacks of the source's. first: it has no judgement of the frame's image yet.
func (im *importer) evidence(t *tx, r, theirs *row, first bool) (err error) {
	judgements := len(r.Judgements)
	dispositions := len(r.Dispositions)
	places := make([]int, len(theirs.Judgements)) // of their judgements among those here
	for i, j := range theirs.Judgements {
		if j.Reason == inspection.ReasonSourceGap && theirs.stub && !r.stub {
			continue // the frame did arrive, at another node
		}
		if !first && j.Role == inspection.RolePrimary {
			j.Role = inspection.RoleDuplicate
		}
		if places[i], err = im.judgement(t, r, j); err != nil {
			return err
		}
	}
	if err := t.mergeDispositions(r, theirs.Dispositions, places); err != nil {
		return err
	}
	var blind []inspection.Disposition // made without the image that the result has
	if first {
		blind = r.Dispositions[:dispositions]
	} else if theirs.Image.XXH128 != r.Image.XXH128 {
		blind = r.Dispositions[dispositions:]
	}
	if err := t.withdrawBlind(r, blind); err != nil {
		return err
	}
	for _, a := range theirs.Announced {
		if err := t.announce(r, a); err != nil {
			return err
		}
	}
	// Most results are new, and were inserted with the verdict of their one judgement.
	asInserted := r.Revision == 0 && len(r.Judgements) == 1
	if len(r.Dispositions) == dispositions && (asInserted || len(r.Judgements) == judgements) {
		return nil
	}
	return t.updateEffective(r)
}

// revision returns the number that a recipe's revision has here; -1 where the source did not have that recipe.
func (im *importer) revision(name string, revision int) int {
	if here, known := im.revisions[inspection.RecipeRef{Name: name, Revision: revision}]; known || revision == 0 {
		return here
	}
	return -1
}

// judgement adds a judgement unless the result has it, and returns its index.
func (im *importer) judgement(t *tx, r *row, j inspection.Judgement) (int, error) {
	j.Recipe.Revision = im.revision(j.Recipe.Name, j.Recipe.Revision)
	encoded, err := encodeJudgement(j)
	if err != nil {
		return 0, err
	}
	for index, known := range r.Judgements {
		if known.Recipe.Revision = j.Recipe.Revision; encoded.same(known) { // each database numbered the recipe itself
			return index, nil
		}
	}
	index := len(r.Judgements)
	r.Judgements = append(r.Judgements, j)
	return index, t.insertJudgement(r.n, index, r.Received.UnixMicro(), encoded)
}

// mergeDispositions appends those of another database. No order is known between decisions in two databases, so one
// that would soften what its author never saw is withdrawn.
func (t *tx) mergeDispositions(r *row, theirs []inspection.Disposition, places []int) error {
	// from their ids to those here
	own := len(r.Dispositions)
	seen := map[string]string{}
	unseen := inspection.ActiveDispositions(r.Dispositions)
	for _, d := range theirs {
		if (d.Kind == inspection.RealDefect || d.Kind == inspection.FalseCall) && d.Judgement >= 0 &&
			d.Judgement < len(places) {
			d.Judgement = places[d.Judgement]
		}
		id := d.ID
		d.Of = seen[d.Of]
		err := t.insertDisposition(r, d)
		if errors.Is(err, inspection.ErrExists) { // two decisions have one id
			d.ID = fmt.Sprintf("%.30s-%d", id, d.At.UnixMicro())
			err = t.insertDisposition(r, d)
		}
		if err != nil {
			return err
		}
		seen[id] = d.ID
		unseen = slices.DeleteFunc(unseen, func(o inspection.Disposition) bool {
			return o.ID == d.ID
		})
	}
	for _, d := range inspection.ActiveDispositions(r.Dispositions[own:]) {
		i := slices.IndexFunc(unseen, d.Softens)
		if i < 0 {
			continue
		}
		if err := t.withdrawImported(r, d, fmt.Sprintf("%s by %s", unseen[i].Kind, unseen[i].Operator)); err != nil {
			return err
		}
	}
	return nil
}

// withdrawBlind withdraws each judged_good among some dispositions, unless the result's image is good by itself.
func (t *tx) withdrawBlind(r *row, blind []inspection.Disposition) error {
	bad := slices.ContainsFunc(r.Judgements, func(j inspection.Judgement) bool {
		return j.Verdict != inspection.Pass && j.Reason != inspection.ReasonSourceGap
	})
	for _, d := range inspection.ActiveDispositions(r.Dispositions) {
		if bad && d.Kind == inspection.JudgedGood && slices.Contains(blind, d) {
			if err := t.withdrawImported(r, d, "the image"); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *tx) withdrawImported(r *row, d inspection.Disposition, unseen string) error {
	return t.insertDisposition(r, inspection.Disposition{
		ID:       fmt.Sprint("import-", len(r.Dispositions)),
		Kind:     inspection.Withdrawn,
		Of:       d.ID,
		Operator: systemOperator,
		At:       d.At,
		Comment:  "decided in another database without knowledge of " + unseen,
	})
}
