package inspection

import "fmt"

// Origin says whether a job comes from this node's cameras or from another node. The zero value is OriginLocal.
type Origin uint8

// The origins.
const (
	OriginLocal Origin = iota
	// OriginPeer is for a forwarded frame that cannot be in time on its camera's node. It competes for this node's
	// devices like a local frame.
	OriginPeer
	// OriginGuest is for a forwarded frame that could also be in time on its camera's node. This node declines such a
	// frame if running it could make one of this node's own lines late.
	OriginGuest
)

// HasRoom reports whether a queue that production lines share accepts one more entry of a line. The queue has `used` of
// its `size` places in use, `own` of them by that line, and `lines` lines have at least one place.
//
// A full queue refuses only the lines that have at least an equal share of its places. It therefore may grow beyond its
// size, but never to more than twice that size.
func HasRoom(size, used, own, lines int) bool {
	if own == 0 {
		lines++
	}
	return used < size || used < 2*size && own*lines < size
}

// Excess describes a production line that asks for more than its share of a device, averaged over a few seconds.
type Excess struct {
	Line   string
	Device string // Device is the ID of the device of which the line uses the largest part.
	// Asks is the number of frames a second that the line sends, and Gets is how many of them are judged in time.
	Asks, Gets float64
	Part       float64 // Part is the fraction of the device's time that the line uses, from 0 to 1.
}

// String returns a sentence for the detail of a late result.
func (e Excess) String() string {
	return fmt.Sprintf("line %s exceeds its share of %s: it asks for %.1f frames a second, "+
		"and gets %.1f with %.0f %% of that device's time", e.Line, e.Device, e.Asks, e.Gets, 100*e.Part)
}
