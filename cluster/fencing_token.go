package cluster

import "encoding/binary"

// FencingToken lets nodes recognise an outdated copy of the shared database, such as the old primary after a failover.
// This package only distributes the token, and never compares it.
type FencingToken struct {
	System     int64  // PostgreSQL's system identifier
	TimelineID uint32 // PostgreSQL's timeline ID
	// Accepted is when an admin last approved a restored or moved database with `assayd record accept`, in Unix
	// microseconds.
	Accepted int64
}

// encode returns a fixed-size encoding, so that a new token cannot push the gossip metadata over its size limit.
func (t FencingToken) encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, t) // cannot fail for a struct of integers
	return b
}

// decodeFencingToken is the inverse of encode. It returns the zero FencingToken if b is too short.
func decodeFencingToken(b []byte) (t FencingToken) {
	if _, err := binary.Decode(b, binary.BigEndian, &t); err != nil {
		return FencingToken{}
	}
	return t
}

// SetFencingToken tells the other nodes the newest database FencingToken that this node has seen.
func (m *Membership) SetFencingToken(t FencingToken) {
	m.updateSelf(func(self *Member) { self.FencingToken = t })
}
