package arming

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// claimTimeout bounds how long a camera's welcome waits for this node to take a station that has no holder.
const claimTimeout = time.Second

// Holder returns the holder of a station. It returns false on a node without a shared database, which takes all
// requests itself, and for a station that is armed neither here nor at a running holder. s may be nil.
func (s *Stations) Holder(line, station string) (inspection.StationHolder, bool) {
	if s == nil || s.keeper == nil {
		return inspection.StationHolder{}, false
	}
	term := s.keeper.term(Name{line, station})
	if s.Station(line, station) == nil && (term.Node == "" || term.Own || term.Lapsed) {
		return inspection.StationHolder{}, false
	}
	h := inspection.StationHolder{
		Line:      line,
		Station:   station,
		Node:      term.Node,
		Since:     term.Since,
		Here:      term.Own,
		Confirmed: term.Own && s.keeper.Leases.Valid(),
	}
	if term.Node != "" && !term.Lapsed {
		h.Address = s.keeper.Address(term.Node)
	}
	return h, true
}

// Holders returns each Holder, by line and station. s may be nil.
func (s *Stations) Holders() (all []inspection.StationHolder) {
	if s == nil || s.keeper == nil {
		return nil
	}
	names := s.Names()
	s.keeper.mu.Lock()
	names = slices.AppendSeq(names, maps.Keys(s.keeper.terms))
	s.keeper.mu.Unlock()
	slices.SortFunc(names, func(a, b Name) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Station, b.Station))
	})
	for _, name := range slices.Compact(names) {
		if h, ok := s.Holder(name.Line, name.Station); ok {
			all = append(all, h)
		}
	}
	return all
}

// HoldersChanged returns a channel that is closed at the next change of any holder. Call it before Holder. Address and
// Confirmed also change without it. s may be nil.
func (s *Stations) HoldersChanged() <-chan struct{} {
	if s == nil || s.keeper == nil {
		return nil
	}
	return s.keeper.changed.Next()
}

// NoteController notes that a controller of a station has called this node. Only a node that a controller or a camera
// has reached lately takes a station. s may be nil.
func (s *Stations) NoteController(line, station string) {
	if s.Station(line, station) != nil && s.keeper != nil {
		s.keeper.noteDemand(Name{line, station}, false)
	}
}

// NoteCamera is NoteController for a camera whose frames this node can judge. Call it every few seconds while the
// camera is connected. If the station has no holder, it waits up to a second for this node to take it. s may be nil.
func (s *Stations) NoteCamera(ctx context.Context, line, station string) {
	if s.Station(line, station) == nil || s.keeper == nil {
		return
	}
	k := s.keeper
	name := Name{line, station}
	k.noteDemand(name, true)
	for timeout := time.After(claimTimeout); ; {
		changed := k.changed.Next()
		if k.term(name).Node != "" || !k.Leases.Valid() {
			return
		}
		signal(k.wake)
		select {
		case <-changed:
		case <-timeout:
			return
		case <-ctx.Done():
			return
		}
	}
}
