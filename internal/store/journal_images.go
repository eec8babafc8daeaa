package store

import (
	"cmp"
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
)

// journalImageState records the outcome of saving an image to disk.
type journalImageState struct {
	ID     inspection.ResultID   `json:"ID"`
	To     inspection.ImageState `json:"To"`
	Ref    string                `json:"Ref"`
	SHA256 string                `json:"SHA256"`
	XXH128 string                `json:"XXH128"`
	Saved  int64                 `json:"Saved,omitzero"`
}

// appendImageStates records whether images were saved to disk. The changes go through the journal, because the images'
// results may not have reached the database yet.
func (j *Journal) appendImageStates(ctx context.Context, marks []images.StateChange) error {
	var r journalRecord
	for _, m := range marks {
		r.Marks = append(r.Marks, journalImageState{m.ID, m.To, m.Ref, m.SHA256, m.XXH128, m.Saved})
	}
	_, err := j.append(ctx, r)
	return err
}

// savedImages returns the first state that the shipment has for each image. Only the first can take effect, because it
// ends the state "pending".
func (b shipment) savedImages() map[inspection.ResultID]*journalImageState {
	saved := map[inspection.ResultID]*journalImageState{}
	for _, r := range b.records {
		for i, m := range r.Marks {
			saved[m.ID] = cmp.Or(saved[m.ID], &r.Marks[i])
		}
	}
	return saved
}

// withSavedState returns a pending image in its final state, if the current shipment already says whether the image was
// saved. That is usual after an outage, and it spares a read and an update of each result under the write lock.
func (t *Tx) withSavedState(id inspection.ResultID, im inspection.ImageInfo) (_ inspection.ImageInfo, ok bool) {
	m := t.group.saved[id]
	if m == nil || imageState(im) != inspection.ImagePending.String() {
		return im, false
	}
	im.State, im.Ref = m.To, m.Ref
	if m.SHA256 != "" {
		im.SHA256, im.Saved = m.SHA256, m.Saved
	}
	return im, true
}

// shipImageStates writes the shipment's image states, except those that insertResult has written with their results.
func (t *Tx) shipImageStates(b shipment) error {
	var changes []images.StateChange
	for _, r := range b.records {
		for _, m := range r.Marks {
			if t.group.saved[m.ID] == nil {
				continue
			}
			changes = append(changes, images.StateChange{
				ID:     m.ID,
				From:   inspection.ImagePending,
				To:     m.To,
				Ref:    m.Ref,
				SHA256: m.SHA256,
				XXH128: m.XXH128,
				Saved:  m.Saved,
			})
		}
	}
	// Now that the frames are written, prefetch the image states that prefetchShipment had to skip.
	t.prefetchImageStates(changes)
	return t.changeImageStates(changes)
}
