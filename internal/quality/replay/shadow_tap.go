package replay

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
)

// The frames that wait for drafts on one node are bounded. Further ones are skipped. A larger frame goes alone.
const (
	maxShadowBytes  = 128 << 20
	maxShadowFrames = 256 // of each live replay
)

// Tap passes this node's recorded frames to its live replays. The zero value is ready, and has none.
type Tap struct {
	shadows atomic.Pointer[[]*shadow] // nil: none
	bytes   atomic.Int64              // of the copies
}

// Recorded offers a frame that has just been recorded and answered. It never blocks, and copies what it keeps of image.
// Without a live replay it costs one atomic load.
func (t *Tap) Recorded(job *inspection.Job, r inspection.Result, image *inspection.Buffer) {
	shadows := t.shadows.Load()
	if shadows == nil || job.Recipe == nil || job.Recipe.Challenge.HasMaster(r.Frame.Serial) {
		return
	}
	for _, s := range *shadows {
		if s.Recipe() == job.Recipe.Name && s.selects(&r) && !t.offer(s, r, image) {
			s.skipped.Add(1)
		}
	}
}

// offer reports whether there was room for the frame. A frame that overloaded the node has no image any more.
func (t *Tap) offer(s *shadow, r inspection.Result, image *inspection.Buffer) bool {
	size := int64(image.Len())
	if size == 0 || len(s.frames) == cap(s.frames) {
		return false
	}
	if buffered := t.bytes.Add(size); buffered > maxShadowBytes && buffered > size {
		t.bytes.Add(-size)
		return false
	}
	f := r // only this copy is allocated
	f.ID = r.Frame.Key.ID()
	f.Frame.Image.Data = inspection.NewBuffer(func() { t.bytes.Add(-size) }, bytes.Clone(image.Bytes()))
	if !s.enqueue(&f) {
		f.Frame.Image.Data.Release()
		return false
	}
	return true
}

// selects reports whether a frame is in the replay's filter and share. All frames of a part are chosen alike, on any
// node.
func (s *shadow) selects(r *inspection.Result) bool {
	q, f := s.Filter, &r.Frame
	matches := func(want, got string) bool { return want == "" || want == got }
	switch {
	case f.Simulated, r.Received.Before(q.From), !r.Received.Before(q.To):
		return false
	case !matches(q.Line, f.Key.Line), !matches(q.Station, f.Key.Station), !matches(q.Lot, f.Lot):
		return false
	case len(q.Lines) > 0 && !slices.Contains(q.Lines, f.Key.Line):
		return false
	case s.LiveShare >= 1:
		return true
	}
	part := f.Serial + f.RunID
	if part == "" {
		part = f.Key.String()
	}
	sum := sha256.Sum256([]byte(part))
	return float64(binary.BigEndian.Uint32(sum[:]))/(1<<32) < s.LiveShare
}
