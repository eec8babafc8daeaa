package cluster

import "encoding/binary"

// Timeline is the shared database's fencing token. Gossip carries it, and does not compare it.
type Timeline struct {
	System   int64  // PostgreSQL's system identifier
	ID       uint32 // PostgreSQL's timeline ID
	Accepted int64  // when an admin last accepted the database, in Unix microseconds
}

// encode has a fixed size, so that metadata that fit once still fit later.
func (t Timeline) encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, t) // integers never fail
	return b
}

// decodeTimeline returns zero for bytes that are too few.
func decodeTimeline(b []byte) (t Timeline) {
	if _, err := binary.Decode(b, binary.BigEndian, &t); err != nil {
		return Timeline{}
	}
	return t
}

// SetTimeline announces the highest timeline of the shared database that this node knows.
func (m *Membership) SetTimeline(t Timeline) {
	m.updateSelf(func(self *Member) { self.Timeline = t })
}
