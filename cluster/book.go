package cluster

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// fresh is for how long a node's own word counts; then it is asked again, and its gossiped load counts meanwhile.
	fresh = 100 * time.Millisecond
	// grace is how late an answer may be, beside half of its forecast, before its node counts as silent.
	grace = 20 * time.Millisecond
	// The way of a frame is guessed where none was sent for wayTrust: a network of 1 Gbit/s, and a millisecond for all else.
	wayTrust   = time.Second
	wayBytes   = 100_000_000 // a second
	wayAtLeast = time.Millisecond
	// mostKinds bounds what is kept of one node: recipes have revisions.
	mostKinds = 256
)

// kind is what frames have in common that take about the same time: the digests of their recipe and model.
type kind struct{ recipe, model string }

// tab is what this node has under way on a node, itself included, in time: each frame counts for as long as it makes the next
// one wait.
type tab struct {
	owes  time.Duration // of frames without an answer
	until time.Time     // when the node would be through with them if it had nothing else to do
}

func (t *tab) add(each time.Duration, now time.Time) {
	if t.until.Before(now) {
		t.until = now
	}
	t.owes, t.until = t.owes+each, t.until.Add(each)
}

func (t *tab) settle(each time.Duration) {
	if t.owes -= each; t.owes <= 0 {
		*t = tab{}
	}
}

// done returns after how long a node can be done with another frame at the earliest, by what it has of this node alone.
func (t *tab) done(f inspection.Forecast, now time.Time) time.Duration {
	return max(f.Done(), t.until.Sub(now)+f.Each, t.owes-f.Takes/2+f.Each) // what runs is half done on average
}

// book is what is known of one other node. It belongs to Router.mu.
type book struct {
	member Member
	way    peer      // nil until something is sent
	heard  time.Time // when it said anything last
	silent bool      // an answer is overdue or a call broke: it gets no frame until it speaks
	asked  time.Time // when it was asked last
	asking bool      // the answer is not here yet
	has    tab
	sent   time.Duration // what its frames of this node ever counted
	kinds  map[kind]*word
}

// word is what a node said of frames of one kind.
type word struct {
	said   inspection.Forecast
	at     time.Time     // when it came
	sent   time.Duration // book.sent then
	way    time.Duration // what the way of the last frame cost
	wayAt  time.Time
	lacks  Ready // its metadata when it refused such a frame as not ready
	lacked bool
}

func (b *book) of(k kind) *word {
	w := b.kinds[k]
	if w == nil {
		if len(b.kinds) >= mostKinds {
			clear(b.kinds)
		}
		w = &word{}
		b.kinds[k] = w
	}
	return w
}

// takes reports whether the node would judge such a frame, by its metadata and its own word.
func (b *book) takes(job inspection.Job, w *word) bool {
	m := &b.member
	return m.Protocol == inspection.Protocol && m.GRPC != "" && !m.Draining && m.Ready.Has(job) && !(w.lacked && w.lacks == m.Ready)
}

// travels returns how much longer a frame takes there, because it is sent there and back.
func (w *word) travels(job inspection.Job, now time.Time) time.Duration {
	if now.Sub(w.wayAt) < wayTrust {
		return w.way
	}
	return wayAtLeast + time.Duration(job.Frame.Image.Data.Len())*time.Second/wayBytes
}

// forecast returns when the node would be done with another frame. home is this node's own forecast: the other one is taken to be
// as fast as long as it said nothing.
func (b *book) forecast(w *word, home inspection.Forecast, now time.Time) inspection.Forecast {
	f, age := w.said, now.Sub(w.at)
	switch {
	case age >= fresh:
		if !f.Known() {
			f = home
		}
		f.Wait = b.member.Load.Wait
	case f.Wait > 0: // all its threads are busy: what was sent since waits too
		f.Wait = max(f.Wait+b.sent-w.sent-age, 0)
	}
	return f
}

// hear notes a forecast that came with an answer.
func (b *book) hear(w *word, f inspection.Forecast, now time.Time) {
	b.heard, b.silent = now, false
	if f.Known() {
		w.said, w.at, w.sent = f, now, b.sent
	}
}

// refuse notes why the node did not judge a frame. One that lacks the recipe or the model is not asked again before its metadata
// change; ready is what they were when the frame was sent.
func (w *word) refuse(reason inspection.Reason, ready Ready) {
	if reason == inspection.ReasonModelNotReady {
		w.lacks, w.lacked = ready, true
	}
}
