package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Several nodes may have recorded one frame. Each then asks those that had it before: Claims names the frames, Claimed decides at
// the asked node, Settle takes the answer. Who gives way hands over its evidence: Owed, Take at the other node, HandedOver. Every
// step may be repeated, and each is on disk before the next. See inspection.Claim for who gives way.

// claim notes which other nodes have to hear that a result is listed here.
func (t *tx) claim(n int64, nodes []string) error {
	for _, node := range nodes {
		if node == "" || node == t.node {
			continue
		}
		if _, err := t.exec("INSERT INTO claims (node, result) VALUES (?1, ?2) ON CONFLICT DO NOTHING", node, n); err != nil {
			return fmt.Errorf("write claim: %w", err)
		}
	}
	return nil
}

// tried notes which other nodes had a frame before it came here.
func (t *tx) tried(n int64, nodes []string) error {
	if len(nodes) == 0 {
		return nil
	}
	if _, err := t.exec("UPDATE results SET tried = ?2 WHERE n = ?1", n, len(nodes)); err != nil {
		return fmt.Errorf("write claim: %w", err)
	}
	return t.claim(n, nodes)
}

// keep says which node lists a result; empty: this one. The caller folds the result again.
func (t *tx) keep(r *row, node string) error {
	if _, err := t.exec("UPDATE results SET keeper = ?2 WHERE n = ?1", r.n, node); err != nil {
		return fmt.Errorf("write keeper: %w", err)
	}
	t.count(r.account(), r.Effective.Verdict, r.imageState, -1, -r.Image.Size)
	was := r.Node
	r.Node = node
	t.count(r.account(), r.Effective.Verdict, r.imageState, +1, r.Image.Size)
	if r.part == 0 || r.duplicate || (was == "") == (node == "") {
		return nil
	}
	revision, err := t.next()
	if err != nil {
		return err
	}
	return t.changePart(r.part, revision, func(p *partRow) { // it counts in the part that its keeper has
		if node == "" {
			p.Add(inspection.PartSpec{}, r.Frame.View, r.Effective.Verdict)
		} else {
			p.Remove(r.Frame.View, r.Effective.Verdict)
		}
	})
}

// giveWay leaves a result to another node.
func (t *tx) giveWay(r *row, node string) error {
	if err := t.keep(r, node); err != nil {
		return err
	}
	if err := t.settled(r, node); err != nil {
		return err
	}
	return t.refold(r)
}

// settled forgets that a node has to hear of a result.
func (t *tx) settled(r *row, node string) error {
	_, err := t.exec("DELETE FROM claims WHERE node = ?1 AND result = ?2", node, r.n)
	return err
}

// owe notes that a result's keeper has to get what is new of it.
func (t *tx) owe(r *row) error {
	if r.Node == "" {
		return nil
	}
	_, err := t.exec("INSERT INTO handovers (result) VALUES (?1) ON CONFLICT DO NOTHING", r.n)
	return err
}

func (t *tx) claimOf(r *row) inspection.Claim {
	return inspection.Claim{Key: r.Frame.Key, Node: t.node, Whole: !r.stub, Tried: r.tried}
}

// Claims returns this node's claims of which another one has still to hear.
func (s *Store) Claims(ctx context.Context, node string) (claims []inspection.Claim, err error) {
	err = s.snapshot(ctx, s.own, func(q querier) error {
		rs, err := readResults(ctx, q, "SELECT "+resultColumns+" FROM claims c CROSS JOIN results r ON r.n = c.result WHERE c.node = ?1 AND r.keeper = '' ORDER BY c.result LIMIT 1000", node)
		if err != nil {
			return err
		}
		for _, r := range rs {
			claims = append(claims, inspection.Claim{Key: r.Frame.Key, Node: s.cfg.Node, Whole: !r.stub, Tried: r.tried})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("store: claims: %w", err)
	}
	return claims, nil
}

// Claimed decides which node lists a frame that another one claims, and returns that one's claim. Where the frame never came it
// is the other node's, also if it should still come.
func (s *Store) Claimed(ctx context.Context, theirs inspection.Claim) (keeper inspection.Claim, err error) {
	if err := theirs.Key.Validate(); err != nil {
		return keeper, err
	}
	if theirs.Node == "" || theirs.Node == s.cfg.Node {
		return keeper, fmt.Errorf("%w: a claim of node %q on node %q: give each node its own node.name", inspection.ErrInvalid, theirs.Node, s.cfg.Node)
	}
	it := item{Entry: &inspection.Entry{Key: theirs.Key}, id: theirs.Key.ID()}
	written := s.seen.writing([]item{it})
	defer written()
	err = s.w.transact(ctx, func(t *tx) error {
		r, err := t.find(it.id)
		isNew := errors.Is(err, inspection.ErrNotFound)
		if isNew {
			r, err = t.stub(&it, false, s.cfg.Now())
		}
		if err != nil {
			return err
		}
		mine := t.claimOf(r)
		if isNew {
			mine.Node = "" // yields to any
		}
		switch {
		case r.Node == theirs.Node:
			keeper = theirs
		case r.Node != "":
			keeper = inspection.Claim{Key: theirs.Key, Node: r.Node}
		case mine.Yields(theirs):
			keeper = theirs
			return t.giveWay(r, theirs.Node)
		default:
			keeper = mine
		}
		return nil
	})
	if err != nil {
		return keeper, fmt.Errorf("store: claim: %w", err)
	}
	s.changes.announce()
	return keeper, nil
}

// Settle takes a node's answer to a claim.
func (s *Store) Settle(ctx context.Context, asked string, keeper inspection.Claim) error {
	err := s.w.transact(ctx, func(t *tx) error {
		r, err := t.find(keeper.Key.ID())
		if err != nil {
			return err
		}
		switch {
		case r.Node != "": // its keeper will ask
			return nil
		case keeper.Node == asked:
			if !t.claimOf(r).Yields(keeper) { // the frame came again meanwhile: it is asked anew
				return nil
			}
			return t.giveWay(r, asked)
		case keeper.Node != t.node: // that one has it from the asked one
			if err := t.claim(r.n, []string{keeper.Node}); err != nil {
				return err
			}
		}
		return t.settled(r, asked)
	})
	if err != nil {
		return fmt.Errorf("store: settle a claim: %w", err)
	}
	s.changes.announce()
	return nil
}

// owedPage bounds how many results with their pictures are in memory at a time.
const owedPage = 20

// Owed returns results that another node lists and of which it has not got all evidence, whole, a few at a time. Frame.Tried names
// the nodes that have still to hear who lists them.
func (s *Store) Owed(ctx context.Context, node string) (owed []inspection.Result, err error) {
	err = s.snapshot(ctx, s.own, func(q querier) error {
		rs, err := readResults(ctx, q, "SELECT "+resultColumns+" FROM handovers h CROSS JOIN results r ON r.n = h.result WHERE r.keeper = ?1 ORDER BY h.result LIMIT ?2", node, owedPage)
		if err != nil {
			return err
		}
		if err := complete(ctx, q, rs, withPictures); err != nil {
			return err
		}
		for _, r := range rs {
			r.Frame.Tried, err = readAll(ctx, q, scanValue[string], "SELECT node FROM claims WHERE result = ?1 ORDER BY node", r.n)
			if err != nil {
				return err
			}
			owed = append(owed, r.Result)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("store: results of other nodes: %w", err)
	}
	return owed, nil
}

// HandedOver notes that the keeper has a result as Owed returned it. What came since is still owed.
func (s *Store) HandedOver(ctx context.Context, r inspection.Result) error {
	return s.owned(ctx, r, func(t *tx, now *row) error {
		if _, err := t.exec("DELETE FROM claims WHERE result = ?1", now.n); err != nil {
			return err
		}
		if _, err := t.exec("INSERT INTO entrusted (node, result) VALUES (?1, ?2) ON CONFLICT DO NOTHING", now.Node, now.n); err != nil {
			return err
		}
		_, err := t.exec("DELETE FROM handovers WHERE result = ?1", now.n)
		return err
	})
}

// TakeBack lists a result here again, because its keeper knows nothing of it: its disk was lost. Further nodes may have left the frame to that
// one too, and are asked.
func (s *Store) TakeBack(ctx context.Context, r inspection.Result) error {
	return s.owned(ctx, r, func(t *tx, now *row) error {
		if _, err := t.exec("INSERT INTO claims (node, result) SELECT node, ?1 FROM stores WHERE node <> ?2 ON CONFLICT DO NOTHING", now.n, now.Node); err != nil {
			return fmt.Errorf("write claim: %w", err)
		}
		if _, err := t.exec("DELETE FROM handovers WHERE result = ?1", now.n); err != nil {
			return err
		}
		if err := t.keep(now, ""); err != nil {
			return err
		}
		return t.refold(now)
	})
}

// owned changes a result that another node lists, unless it changed since it was read.
func (s *Store) owned(ctx context.Context, r inspection.Result, change func(t *tx, now *row) error) error {
	err := s.w.transact(ctx, func(t *tx) error {
		now, err := t.find(r.ID)
		if err != nil || now.Revision != r.Revision || now.Node != r.Node {
			return err
		}
		return change(t, now)
	})
	if err != nil {
		return fmt.Errorf("store: hand over: %w", err)
	}
	s.changes.announce()
	return nil
}

// Take adds what another node recorded of a frame to the result here: its judgements as duplicates, what was announced and what
// people said. ErrNotFound where there is none. It may come again, with more.
func (s *Store) Take(ctx context.Context, theirs inspection.Result) error {
	err := s.w.transact(ctx, func(t *tx) error {
		r, err := t.find(theirs.ID)
		if err != nil {
			return err
		}
		if err := t.take(r, theirs); err != nil {
			return err
		}
		if err := t.claim(r.n, theirs.Frame.Tried); err != nil {
			return err
		}
		return t.refold(r)
	})
	if err != nil {
		return fmt.Errorf("store: take over result %s: %w", theirs.ID, err)
	}
	s.changes.announce()
	return nil
}

func (t *tx) take(r *row, theirs inspection.Result) error {
	places := make([]int, len(theirs.Judgements)) // of their judgements among those here
	for i, j := range theirs.Judgements {
		if j.Reason == inspection.ReasonSourceGap && !r.stub {
			continue // the frame did arrive
		}
		if err := checkJudgement(j); err != nil {
			return err
		}
		if j.Role != inspection.RoleShadow {
			j.Role = inspection.RoleDuplicate
		}
		if err := t.ownRevision(&j.Recipe); err != nil {
			return err
		}
		encoded, err := encodeJudgement(j)
		if err != nil {
			return err
		}
		if err := t.appendJudgement(r, encoded); err != nil {
			return err
		}
		places[i] = slices.IndexFunc(r.Judgements, encoded.same)
	}
	if came, known := theirs.Image.XXH128, r.Image.XXH128; came != "" && known != "" && came != known && len(theirs.Judgements) > 0 {
		if err := t.conflict(r, came, theirs.Judgements[0]); err != nil {
			return err
		}
	}
	for _, a := range theirs.Announced {
		if err := t.announce(r, a); err != nil {
			return err
		}
	}
	return t.takeDispositions(r, theirs, places)
}

// takeDispositions adds another node's dispositions. places are those of its judgements among the ones here.
func (t *tx) takeDispositions(r *row, theirs inspection.Result, places []int) error {
	own := len(r.Dispositions)
	for _, d := range theirs.Dispositions {
		if (d.Kind == inspection.RealDefect || d.Kind == inspection.FalseCall) && d.Judgement >= 0 && d.Judgement < len(places) {
			d.Judgement = places[d.Judgement]
		}
		if err := t.dispose(r, d); err != nil && !errors.Is(err, inspection.ErrExists) { // who had the id first keeps it
			return err
		}
	}
	return t.withdrawConcurrent(r, own, theirs.Dispositions)
}

// ownRevision gives a recipe's reference this store's revision, or -1 where it never had that recipe: each store counts for itself.
func (t *tx) ownRevision(r *inspection.RecipeRef) error {
	if r.Digest == "" {
		return nil
	}
	revision, err := revisionOf(t.ctx, t, r.Name, r.Digest)
	if errors.Is(err, inspection.ErrNotFound) {
		revision, err = -1, nil
	}
	r.Revision = revision
	return err
}
