package inspection

import (
	"bytes"
	"cmp"
	"time"
)

// Act is the last decision about a thing that all nodes of a cluster are to know alike, such as the key of a camera.
type Act struct {
	Kind  string // what the thing is; it says how Body is read
	Name  string // which one
	Count int    // decisions about the thing, this one included
	By    string // who decided
	At    time.Time
	Body  []byte
}

// Supersedes reports whether a counts and b does not: it is the later decision about the same thing. Of two that were
// made at the same time on two nodes, every node chooses the same one.
func (a Act) Supersedes(b Act) bool {
	return cmp.Or(cmp.Compare(a.Count, b.Count), a.At.Compare(b.At), cmp.Compare(a.By, b.By), bytes.Compare(a.Body, b.Body)) > 0
}

// NewerActs returns those of acts that known lacks, or has only in a superseded state.
func NewerActs(acts, known []Act) (newer []Act) {
	last := make(map[[2]string]Act, len(known))
	for _, a := range known {
		last[[2]string{a.Kind, a.Name}] = a
	}
	for _, a := range acts {
		if b, ok := last[[2]string{a.Kind, a.Name}]; !ok || a.Supersedes(b) {
			newer = append(newer, a)
		}
	}
	return newer
}
