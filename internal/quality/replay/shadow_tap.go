package replay

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
)

// These constants limit the frames that are queued for live replays on one node. Further frames are skipped. A frame
// larger than maxShadowBytes is accepted only if no other frame is buffered.
const (
	maxShadowBytes  = 128 << 20
	maxShadowFrames = 256 // per live replay
)

// Tap passes copies of this node's production frames to live replays, which try out an edited recipe on them. The zero
// value is ready to use.
type Tap struct {
	// shadows lists the workers that receive the frames. It is nil if there are none.
	shadows atomic.Pointer[[]*shadow]
	bytes   atomic.Int64 // the total size of the buffered image copies
}

// Recorded offers a newly recorded frame to the live replays. It never blocks, and any replay that takes the frame gets
// a copy of the image. If no live replay is running, the call costs one atomic load.
func (t *Tap) Recorded(job *inspection.Job, r inspection.Result, image *inspection.Buffer) {
	shadows := t.shadows.Load()
	if shadows == nil || job.Recipe == nil || job.Recipe.Challenge.HasPart(r.Frame.Serial) {
		return
	}
	for _, s := range *shadows {
		if s.Recipe() == job.Recipe.Name && s.selects(&r) && !t.offer(s, r, image) {
			s.skipped.Add(1)
		}
	}
}

// offer queues a copy of the frame and reports whether it succeeded. It fails if the queue is full, or if the image has
// already been dropped because the node was overloaded.
func (t *Tap) offer(s *shadow, r inspection.Result, image *inspection.Buffer) bool {
	size := int64(image.Len())
	if size == 0 || len(s.frames) == cap(s.frames) {
		return false
	}
	if buffered := t.bytes.Add(size); buffered > maxShadowBytes && buffered > size {
		t.bytes.Add(-size)
		return false
	}
	f := r // copy here, so that r does not escape to the heap
	f.ID = r.Frame.Key.ID()
	f.Frame.Image.Data = inspection.NewBuffer(func() { t.bytes.Add(-size) }, bytes.Clone(image.Bytes()))
	if !s.enqueue(&f) {
		f.Frame.Image.Data.Release()
		return false
	}
	return true
}

// selects reports whether the live replay should judge r's frame. Of the frames that match its filter, it samples the
// fraction LiveShare. The sample is chosen by hashing the part's identity, so all frames of a part are treated alike,
// on every node.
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
