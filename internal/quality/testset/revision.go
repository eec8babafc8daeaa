package testset

import (
	"crypto/sha256"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// Revision returns a digest of an item's label, boxes and classes. It leaves out the item's use, because that also
// follows from the other images of the same part.
func Revision(it inspection.TestItem) string {
	it.Use = ""
	it.File = ""
	sum := sha256.Sum256([]byte(describeLabel(it)))
	return fmt.Sprintf("%x", sum[:8])
}

// relabelSeen is like relabel, but returns ErrStale instead of replacing labels that the caller has not seen. A change
// that the item already has is no conflict, so a request is safe to repeat.
func (u Update) relabelSeen(old inspection.TestItem) (inspection.TestItem, error) {
	now, err := u.relabel(old)
	seen, isStated := u.Revisions[old.ID]
	if isStated && seen != Revision(old) && (err != nil || Revision(now) != Revision(old)) {
		return old, fmt.Errorf("%w: somebody else has changed the labels of %s: look at them, and try again",
			inspection.ErrStale, old.Name())
	}
	return now, err
}
