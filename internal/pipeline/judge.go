package pipeline

import (
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// reply is the engine's judgement or error.
type reply struct {
	judgement inspection.Judgement
	err       error
}

// judge returns the primary judgement of a frame by decideBy. If the engine is still running then, late is a channel
// that closes when it has answered.
func (d *Desk) judge(f *inFlight) (j inspection.Judgement, late <-chan struct{}) {
	d.writer.judging.Add(1)
	defer d.writer.judging.Add(-1)
	received := time.Since(f.job.Received)
	d.m.receiveTime.Observe(received.Seconds())
	defer func() {
		if f.job.Repeated && j.Source == inspection.SourceFallback {
			// A fallback of REVIEW would ask an operator to decide on the image of an earlier part.
			j.Verdict = inspection.Strictest(j.Verdict, inspection.Undetermined)
			j.Reason = inspection.ReasonRepeatedImage
			j.Detail = "the image equals the camera's previous frame; " + j.Detail
		}
		j.Role = inspection.RolePrimary
		if j.Timings.Receive == 0 {
			j.Timings.Receive = received
		}
	}()
	if j, refused := d.refuse(f); refused {
		return j, nil
	}
	deadline := d.decideBy(f.job) // a later judgement would miss the reply
	by := d.alarmAt(deadline)
	defer by.stop()
	answer := d.startInspect(f, deadline)
	select {
	case <-answer:
		if f.engineReply.err != nil {
			return inspection.ErrorJudgement(f.job, f.engineReply.err, d.cfg.Node, time.Now()), nil
		}
		return f.engineReply.judgement, nil
	case <-by.c:
		if f.job.Model == (inspection.ModelRef{}) { // the frame arrived before its model was loaded
			return d.fallback(f.job, inspection.ReasonModelNotReady, "the recipe's model was not ready in time"), answer
		}
		return d.fallback(f.job, inspection.ReasonDeadline, "no judgement in time"), answer
	}
}

// refuse returns a judgement for a frame that must not reach the engine.
func (d *Desk) refuse(f *inFlight) (inspection.Judgement, bool) {
	frame := f.job.Frame
	if frame.Attempt >= d.cfg.PoisonAttempts {
		d.m.poison.Inc()
		return d.rule(
			f.job,
			inspection.ReasonPoison,
			fmt.Sprintf("delivery %d of a frame that never got an answer", frame.Attempt),
		), true
	}
	if f.job.ArmDoubt != "" {
		return d.rule(f.job, inspection.ReasonArming, f.job.ArmDoubt), true
	}
	if f.job.OrderDoubt != "" {
		return d.rule(f.job, inspection.ReasonChangeover, f.job.OrderDoubt), true
	}
	if f.job.Recipe == nil {
		return d.rule(
			f.job,
			inspection.ReasonUnknownRecipe,
			fmt.Sprintf("this node has no recipe %q", frame.Recipe),
		), true
	}
	if f.invalid != nil {
		return inspection.ErrorJudgement(f.job, f.invalid, d.cfg.Node, time.Now()), true
	}
	if !f.hasSlot {
		return d.fallback(
			f.job,
			inspection.ReasonOverloaded,
			fmt.Sprintf("%d frames are in flight", d.cfg.InFlight),
		), true
	}
	return inspection.Judgement{}, false
}

// startInspect calls the engine in a new goroutine. The returned channel closes when it has answered.
func (d *Desk) startInspect(f *inFlight, deadline time.Time) <-chan struct{} {
	answered := make(chan struct{})
	f.engineDone = answered
	go func() {
		defer close(answered)
		f.engineReply.err = inspection.Guard(func() error {
			job := f.job
			job.Deadline = deadline
			job.Frame.Image.Data = f.image
			if job.RefusesRepeats() {
				repeated, err := d.baseline.Observe(d.judging, job.Frame.Key, f.xxh128)
				if err != nil {
					return err
				}
				job.Repeated = job.Repeated || repeated
			}
			if job.Repeated {
				f.engineReply = d.inspectRepeat(job, f.xxh128)
			} else {
				f.engineReply = d.inspect(job)
			}
			return f.engineReply.err
		})
		d.logPanic(f, f.engineReply.err)
	}()
	return answered
}

// inspectRepeat judges an image that equals its camera's previous one. If the image is known to show this very part,
// it was sent again: its defects count, and so does its first judgement.
func (d *Desk) inspectRepeat(job inspection.Job, xxh128 string) reply {
	resend := d.store.Resend(d.judging, &job.Frame, xxh128)
	job.Repeated = resend == inspection.NotResent
	r := d.inspect(job)
	if r.err == nil && resend == inspection.ResentJudged && r.judgement.Verdict == inspection.Pass {
		// The serial may be as stale as the image, and the camera acts on this verdict.
		r.judgement = d.rule(job, inspection.ReasonRepeatedImage, "the image equals the camera's previous frame")
	}
	return r
}

// logPanic logs err with its stack if it is a recovered panic.
func (d *Desk) logPanic(f *inFlight, err error) {
	if stack := inspection.PanicStack(err); stack != "" {
		d.log.Error(
			"a frame caused a panic; please report it",
			"frame",
			f.job.Frame.Key.String(),
			"err",
			err,
			"stack",
			stack,
		)
	}
}

// inspect calls the engine and rejects a PASS that does not come from a model. The image stays valid throughout,
// because run also waits for late answers.
func (d *Desk) inspect(job inspection.Job) reply {
	j, err := d.engine.Inspect(d.judging, job)
	switch {
	case err != nil:
		return reply{err: err}
	case !j.Verdict.Valid():
		return reply{err: fmt.Errorf("inspector gave invalid verdict %d", j.Verdict)}
	case j.Verdict == inspection.Pass && j.Source != inspection.SourceModel:
		return reply{err: fmt.Errorf("inspector gave PASS from source %s: only a model may", j.Source)}
	case j.Verdict == inspection.Pass && j.Model.Digest == "":
		return reply{err: errors.New("inspector gave PASS without the digest of the model that ran")}
	}
	return reply{judgement: j}
}

func (d *Desk) fallback(job inspection.Job, reason inspection.Reason, detail string) inspection.Judgement {
	return inspection.FallbackJudgement(job, reason, detail, d.cfg.Node, time.Now())
}

func (d *Desk) rule(job inspection.Job, reason inspection.Reason, detail string) inspection.Judgement {
	return inspection.RuleJudgement(job, reason, detail, d.cfg.Node, time.Now())
}

// unrecordedAnswer builds an answer from the fallback or rule judgement j. Its verdict is the strictest of j and known.
func unrecordedAnswer(job inspection.Job, j inspection.Judgement, known ...inspection.Verdict) inspection.Answer {
	key := job.Frame.Key
	j.Verdict = inspection.Strictest(append(known, j.Verdict)...)
	return inspection.Answer{
		ID:        key.ID(),
		Key:       key,
		Verdict:   j.Verdict,
		Judgement: j,
		Effect: inspection.Effect{
			Verdict: j.Verdict,
			Source:  j.Source,
			Reason:  j.Reason,
		},
	}
}

// announcement converts an answer into the record of what was sent to the line.
func announcement(a inspection.Answer) inspection.Announcement {
	return inspection.Announcement{
		Verdict: a.Verdict,
		Source:  a.Effect.Source,
		Reason:  a.Effect.Reason,
		At:      time.Now(),
	}
}

func announcements(key inspection.FrameKey, as []inspection.Announcement, simulated bool) []inspection.Entry {
	entries := make([]inspection.Entry, len(as))
	for i := range as {
		entries[i] = inspection.Entry{
			Key:          key,
			Announcement: &as[i],
			Simulated:    simulated,
		}
	}
	return entries
}

// effectForLine returns the verdict that the line may act on. A disposition can make it stricter but not milder:
// clearing an image later must not open the gate.
func effectForLine(rec inspection.Result) inspection.Effect {
	effect := inspection.Effective(rec.Judgements, rec.Announced, rec.Dispositions)
	if evidence := inspection.Effective(
		rec.Judgements,
		rec.Announced,
		nil,
	); evidence.Verdict.StricterThan(
		effect.Verdict,
	) {
		return evidence
	}
	return effect
}

// decidingJudgement returns the judgement behind an effective verdict, or the primary one if an announcement or a
// disposition decided.
func decidingJudgement(js []inspection.Judgement, e inspection.Effect) inspection.Judgement {
	for _, j := range js {
		if j.Role != inspection.RoleShadow && j.Verdict == e.Verdict && j.Source == e.Source && j.Reason == e.Reason {
			return j
		}
	}
	return inspection.Result{Judgements: js}.Primary()
}
