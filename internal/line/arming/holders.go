package arming

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// claimTimeout is how long a connecting camera waits for this node to acquire its station's lease, when no other node
// has the lease.
const claimTimeout = time.Second

// Holder returns a station's lease holder, which is the node that handles the station's PLC requests. s may be nil. The
// boolean is false in two cases:
//   - This node is standalone, and so uses no leases.
//   - The station is not configured here, and no other node has a valid lease.
func (s *Stations) Holder(line, station string) (inspection.StationHolder, bool) {
	if s == nil || s.leaseManager == nil {
		return inspection.StationHolder{}, false
	}
	change := s.leaseManager.lastChange(Name{line, station})
	if s.Station(line, station) == nil && (change.Node == "" || change.Own || change.Lapsed) {
		return inspection.StationHolder{}, false
	}
	h := inspection.StationHolder{
		Line:      line,
		Station:   station,
		Node:      change.Node,
		Since:     change.Since,
		Here:      change.Own,
		Confirmed: change.Own && s.leaseManager.Leases.Valid(),
	}
	if change.Node != "" && !change.Lapsed {
		h.Address = s.leaseManager.Address(change.Node)
	}
	return h, true
}

// Holders returns the lease holders of all stations, sorted by line and station. s may be nil.
func (s *Stations) Holders() (all []inspection.StationHolder) {
	if s == nil || s.leaseManager == nil {
		return nil
	}
	names := s.Names()
	s.leaseManager.mu.Lock()
	names = slices.AppendSeq(names, maps.Keys(s.leaseManager.changes))
	s.leaseManager.mu.Unlock()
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

// HoldersChanged returns a channel that is closed when any station's lease holder next changes. Call it before Holder,
// so that no change is missed. Changes to Address and Confirmed alone do not close the channel. s may be nil.
func (s *Stations) HoldersChanged() <-chan struct{} {
	if s == nil || s.leaseManager == nil {
		return nil
	}
	return s.leaseManager.changed.Next()
}

// NoteController records that a station's line controller, such as a PLC, has contacted this node. A node tries to
// acquire a station's lease only after recent contact from a controller or camera. s may be nil.
func (s *Stations) NoteController(line, station string) {
	if s.Station(line, station) != nil && s.leaseManager != nil {
		s.leaseManager.noteDemand(Name{line, station}, false)
	}
}

// NoteCamera makes this node compete for a station's lease, because one of the station's cameras is connected here. If
// no node has the lease, NoteCamera waits up to a second to acquire it.
//
// Call it every few seconds while the camera is connected, but only if this node can judge the camera's frames. s may
// be nil.
func (s *Stations) NoteCamera(ctx context.Context, line, station string) {
	if s.Station(line, station) == nil || s.leaseManager == nil {
		return
	}
	m := s.leaseManager
	name := Name{line, station}
	m.noteDemand(name, true)
	for timeout := time.After(claimTimeout); ; {
		changed := m.changed.Next()
		if m.lastChange(name).Node != "" || !m.Leases.Valid() {
			return
		}
		signal(m.wake)
		select {
		case <-changed:
		case <-timeout:
			return
		case <-ctx.Done():
			return
		}
	}
}
