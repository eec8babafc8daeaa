package inspection

import (
	"cmp"
	"slices"
	"time"
)

// Imported describes a run from another database. That database's clocks are not comparable, so its frames may have
// been captured at any time before the import. Only the facts below can order it after another run.
type Imported struct {
	// Replaces has, for each camera session, the last frame of the runs that its database saw superseded.
	Replaces []RunSource `json:"replaces,omitempty"`
	// Decided says that it was the run that decided in its database.
	Decided bool `json:"decided,omitempty"`
	// Captured is when its first frame was taken by the camera's clock; zero: not stated.
	Captured time.Time `json:"captured,omitzero"`
	// Held says why the run may not pass, and what to do; empty: it may.
	Held string `json:"held,omitempty"`
}

func (s RunSource) sameSession(o RunSource) bool {
	return s.Camera == o.Camera && s.Session == o.Session
}

// Merge adds another import of the run, and reports whether anything changed. Held is taken from the later import.
func (im *Imported) Merge(other Imported) (changed bool) {
	changed = im.Held != other.Held || other.Decided && !im.Decided
	im.Held = other.Held
	im.Decided = im.Decided || other.Decided
	im.Captured = cmp.Or(im.Captured, other.Captured)
	for _, s := range other.Replaces {
		if i := slices.IndexFunc(im.Replaces, s.sameSession); i < 0 {
			im.Replaces = append(im.Replaces, s)
			changed = true
		} else if im.Replaces[i].Seq < s.Seq {
			im.Replaces[i].Seq = s.Seq
			changed = true
		}
	}
	return changed
}

// held reports whether an import holds the run. A new image of each view ends that.
func (o *RunOrder) held() bool {
	taken, _ := o.Began()
	return o.Imported != nil && o.Imported.Held != "" && taken == 0
}

// importedAfter reports whether each frame of old was superseded in p's database, or was numbered before p by its
// camera.
func (p *Part) importedAfter(old *Part) bool {
	mine := p.Order.Imported
	theirs := old.Order.Imported
	if mine == nil || theirs == nil || len(old.Order.Sources) >= maxRunSources || p.Order.NumberedBefore(&old.Order) {
		return false
	}
	later := mine.Replaces
	afterTimeout := !theirs.Captured.IsZero() && mine.Captured.Sub(theirs.Captured) > old.Until.Sub(old.First)
	// else it may be a double trigger
	if mine.Decided && (p.RunID != "" && p.RunID != old.RunID || p.RunID == "" && afterTimeout) {
		later = slices.Concat(later, p.Order.Sources)
	}
	return !slices.ContainsFunc(old.Order.Sources, func(s RunSource) bool {
		return !slices.ContainsFunc(later, func(k RunSource) bool {
			return k.sameSession(s) && k.Seq >= s.Seq
		})
	})
}

// clearedBeforeImport stands in ViewFinding.ClearedBy for a run of another database.
const clearedBeforeImport = -1

// ImportRework takes over which findings another database saw repaired or cleared, and its repairs. That database's
// instants and numbers mean nothing here, so each repair counts as recorded now. It reports whether anything changed.
func (p *Part) ImportRework(theirs Rework, now Instant) (changed bool) {
	for _, r := range theirs.Repairs {
		if !slices.ContainsFunc(p.Repairs, func(known Repair) bool {
			return known.ID == r.ID
		}) {
			r.Instant = 0
			r.After = 0
			p.Repairs = append(p.Repairs, r)
			changed = true
		}
	}
	if !changed && p.Revision != 0 { // a repeated import must not clear what was found here since
		return false
	}
	for i := range p.Findings {
		f := &p.Findings[i]
		at := slices.IndexFunc(theirs.Findings, func(t ViewFinding) bool {
			return t.sameSide(*f) && t.Kind == f.Kind && t.Count == f.Count
		})
		if at >= 0 && theirs.Findings[at].Repaired != 0 {
			f.Repaired = now
		}
		if at >= 0 && theirs.Findings[at].ClearedBy != 0 {
			f.ClearedBy = clearedBeforeImport
		}
	}
	return changed
}
