package pipeline

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// inFlight is a frame from its admission until it is recorded or abandoned. The desk owns it, and any number of callers
// may wait for it.
type inFlight struct {
	job         inspection.Job // its frame without the image's bytes
	image       *inspection.Buffer
	xxh128      string          // of the image
	size        int             // of the image, in bytes
	invalid     error           // from validating the image without decoding
	hasSlot     bool            // it holds a slot and its image bytes; without, it is recorded as OVERLOADED
	done        chan struct{}   // closed when it ended; answer and err are valid then
	engineDone  <-chan struct{} // closed when the engine has answered; nil: it was not asked
	engineReply reply           // valid when engineDone is closed

	answer inspection.Answer
	err    error // nothing is recorded

	mu        sync.Mutex
	verdict   *inspection.Verdict       // decided, not yet recorded
	announced []inspection.Announcement // sent before the commit; to be recorded
	ended     bool
}

func newInFlight(job inspection.Job, xxh128 string, hasSlot bool) *inFlight {
	im := job.Frame.Image
	f := &inFlight{
		job:     job,
		xxh128:  xxh128,
		size:    im.Data.Len(),
		invalid: im.Validate(),
		hasSlot: hasSlot,
		done:    make(chan struct{}),
	}
	f.job.Frame.Image.Data = nil
	if hasSlot {
		f.image = im.Data.Ref()
	}
	return f
}

// announce adds a verdict that was sent before the commit. It returns false if the frame has finished; use its answer
// then.
func (f *inFlight) announce(a inspection.Announcement) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended {
		return false
	}
	f.announced = append(f.announced, a)
	return true
}

// end returns the announcements since the last call. If there are none, it marks the frame as finished.
func (f *inFlight) end() (announced []inspection.Announcement, ended bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	announced = f.announced
	f.announced = nil
	f.ended = len(announced) == 0
	return announced, f.ended
}

func (f *inFlight) decide(v inspection.Verdict) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.verdict = &v
}

// pendingVerdict is the verdict that was decided and is not recorded yet, or nothing.
func (f *inFlight) pendingVerdict() []inspection.Verdict {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.verdict == nil {
		return nil
	}
	return []inspection.Verdict{*f.verdict}
}

// reason is why the frame is not recorded yet: it was not judged in time, or it was and the store is late.
func (f *inFlight) reason() inspection.Reason {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.verdict == nil {
		return inspection.ReasonDeadline
	}
	return inspection.ReasonNotRecorded
}

// run takes an in-flight frame from its start to its end.
func (d *Desk) run(f *inFlight) {
	defer d.release(f)
	err := inspection.Guard(func() error {
		d.process(f)
		return nil
	})
	if err == nil {
		return
	}
	select {
	case <-f.done:
		d.logPanic(f, err)
	default:
		d.giveUp(f, err)
	}
	if f.engineDone != nil {
		<-f.engineDone // the engine may still read the image that release frees
	}
}

// process answers a frame from its record, or judges and records it.
func (d *Desk) process(f *inFlight) {
	key := f.job.Frame.Key
	rec, err := d.store.Lookup(d.storing, key)
	switch {
	case err == nil:
		d.answerFromRecord(f, rec)
	case errors.Is(err, inspection.ErrNotFound):
		d.judgeAndRecord(f, rec)
	default:
		// The frame may already have any verdict, so it is not judged again.
		d.giveUp(f, fmt.Errorf("the frame's record cannot be read: %w", err))
	}
}

// release frees the in-flight frame's slot and bytes.
func (d *Desk) release(f *inFlight) {
	f.image.Release()
	if !f.hasSlot {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.slots--
}

// close ends an in-flight frame for those who wait for it. A frame that arrives from here on finds the record.
func (d *Desk) close(f *inFlight) {
	d.mu.Lock()
	delete(d.frames, f.job.Frame.Key)
	d.m.inFlight.Set(float64(len(d.frames)))
	d.mu.Unlock()
	close(f.done)
}

// judgeAndRecord handles the first delivery of a frame. rec holds earlier announcements and dispositions for its key.
func (d *Desk) judgeAndRecord(f *inFlight, rec inspection.Result) {
	j, late := d.judge(f)
	f.decide(j.Verdict)

	announced := d.announced.take(f.job.Frame.Key)
	rec.Judgements = append(slices.Clone(rec.Judgements), j)
	rec.Announced = append(slices.Clone(rec.Announced), announced...)
	effect := effectForLine(rec)
	frame := &f.job.Frame
	info := d.retention.image(f, effect, j.Reason)
	received := d.cfg.Now().Add(-time.Since(f.job.Received)).Round(0)
	entries := []inspection.Entry{{
		Key:       frame.Key,
		Frame:     frame,
		Received:  received,
		Image:     info,
		Judgement: &j,
		Simulated: frame.Simulated,
		Part:      f.job.Recipe.PartSpec(),
	}}
	took, err := d.writer.commit(
		append(entries, announcements(frame.Key, announced, frame.Simulated)...),
		d.commitBy(f.job),
	)
	if err != nil {
		d.remember(frame.Key, announced...)
		d.giveUp(f, err)
		d.lateAnswer(f, late, false)
		return
	}
	rec.Judgements[len(rec.Judgements)-1].Timings.Commit = took
	d.m.count(j, frame.Simulated)
	if info.State == inspection.ImagePending {
		d.images.Keep(PendingImage{
			ID:        frame.Key.ID(),
			Key:       frame.Key,
			Received:  received,
			Verdict:   effect.Verdict,
			Simulated: frame.Simulated,
			Info:      info,
			Data:      f.image,
		})
	}
	d.conclude(f, rec, false)
	d.lateAnswer(f, late, true)
}

// answerFromRecord handles a redelivery. A different image under the same key is a conflict, unless the record has no
// checksum.
func (d *Desk) answerFromRecord(f *inFlight, rec inspection.Result) {
	known := rec.Image.XXH128
	if known == "" || known == f.xxh128 {
		if rec.Image.State == inspection.ImagePending && rec.Image.Node != "" && known != "" && f.image != nil {
			// In a shared database: the node that recorded it may have died before it wrote the file.
			d.images.Keep(PendingImage{
				ID:        rec.ID,
				Key:       rec.Frame.Key,
				Received:  rec.Received,
				Verdict:   rec.Effective.Verdict,
				Simulated: rec.Frame.Simulated,
				Info:      rec.Image,
				Data:      f.image,
			})
		}
		d.conclude(f, rec, true)
		return
	}
	d.conflict(f, rec, fmt.Sprintf("delivered again with another image: XXH128 %s, recorded is %s", f.xxh128, known))
}

// conflict records that the same key came with another image, once for each other image.
func (d *Desk) conflict(f *inFlight, rec inspection.Result, detail string) {
	d.m.conflicts.Inc()
	j := d.rule(f.job, inspection.ReasonConflict, detail)
	j.Role = inspection.RoleDuplicate
	f.decide(j.Verdict)
	known := slices.ContainsFunc(rec.Judgements, func(r inspection.Judgement) bool {
		return r.Reason == j.Reason && r.Detail == j.Detail
	})
	if !known {
		took, err := d.writer.commit(
			[]inspection.Entry{{
				Key:       f.job.Frame.Key,
				Judgement: &j,
				Simulated: f.job.Frame.Simulated,
			}},
			d.commitBy(f.job),
		)
		if err != nil {
			d.giveUp(f, err)
			return
		}
		j.Timings.Commit = took
	}
	if !known {
		rec.Judgements = append(slices.Clone(rec.Judgements), j)
	}
	d.conclude(f, rec, false)
}

// conclude finishes a recorded frame. It commits pending announcements first, because recorded=true covers every
// verdict that was sent to the line.
func (d *Desk) conclude(f *inFlight, rec inspection.Result, repeated bool) {
	key := f.job.Frame.Key
	recorded := true
	announced := d.announced.take(key)
	ended := false
	for !ended {
		if announced = notYetRecorded(announced, rec.Announced); len(announced) > 0 {
			rec.Announced = append(slices.Clone(rec.Announced), announced...)
			if _, err := d.writer.commit(
				announcements(key, announced, f.job.Frame.Simulated),
				d.commitBy(f.job),
			); err != nil {
				d.remember(key, announced...)
				recorded = false
			}
		}
		announced, ended = f.end()
	}
	effect := effectForLine(rec)
	f.answer = inspection.Answer{
		ID:        key.ID(),
		Key:       key,
		Verdict:   effect.Verdict,
		Effect:    effect,
		Judgement: decidingJudgement(rec.Judgements, effect),
		Recorded:  recorded,
		Repeated:  repeated,
	}
	d.close(f)
}

// notYetRecorded returns the announcements that the record lacks, without duplicates. Redeliveries often get the same
// fallback.
func notYetRecorded(announced, recorded []inspection.Announcement) (fresh []inspection.Announcement) {
	for _, a := range announced {
		again := func(b inspection.Announcement) bool {
			return a.Verdict == b.Verdict && a.Source == b.Source && a.Reason == b.Reason
		}
		if !slices.ContainsFunc(recorded, again) && !slices.ContainsFunc(fresh, again) {
			fresh = append(fresh, a)
		}
	}
	return fresh
}

// giveUp ends an in-flight frame of which nothing is recorded. The camera has the frame and sends it again.
func (d *Desk) giveUp(f *inFlight, err error) {
	d.logPanic(f, err)
	f.err = err
	for {
		announced, ended := f.end()
		if ended {
			break
		}
		d.remember(f.job.Frame.Key, announced...)
	}
	d.m.count(d.fallback(f.job, inspection.ReasonNotRecorded, ""), f.job.Frame.Simulated)
	d.close(f)
}

// lateAnswer waits for the engine's answer to a frame that was answered without it, and appends it as evidence.
func (d *Desk) lateAnswer(f *inFlight, late <-chan struct{}, recorded bool) {
	if late == nil {
		return
	}
	<-late
	r := &f.engineReply
	if r.err != nil {
		d.m.late.WithLabelValues("error").Inc()
		return
	}
	if !recorded {
		d.m.late.WithLabelValues("no_record").Inc()
		return
	}
	r.judgement.Role = inspection.RoleLate
	if _, err := d.writer.commit(
		[]inspection.Entry{{
			Key:       f.job.Frame.Key,
			Judgement: &r.judgement,
			Simulated: f.job.Frame.Simulated,
		}},
		time.Time{},
	); err != nil {
		d.m.late.WithLabelValues("not_recorded").Inc()
		return
	}
	d.m.late.WithLabelValues("recorded").Inc()
}
