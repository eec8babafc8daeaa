package pipeline

import (
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// reply waits for an in-flight frame's answer. If the timer `due` fires first, reply returns a fallback verdict
// instead. That fallback is later recorded with the frame.
func (c *Coordinator) reply(
	ctx context.Context,
	f *inFlightFrame,
	job inspection.Job,
	joined bool,
	due pooledTimer,
) (inspection.Answer, error) {
	select {
	case <-f.done:
	case <-due.c:
		answer := unrecordedAnswer(job, c.fallbackJudgement(job, f.delayReason(), "the result was not stored in time"),
			f.pendingVerdict()...)
		if f.announce(toAnnouncement(answer)) {
			c.observeAnswer(job, answer)
			return answer, nil
		}
		<-f.done // the frame has just finished, so use its answer
	case <-ctx.Done():
		return inspection.Answer{}, context.Cause(ctx)
	}
	if errors.Is(f.err, errKeyReused) {
		return inspection.Answer{}, f.err
	}
	if f.err != nil {
		return c.answerUnrecorded(job, c.fallbackJudgement(job, inspection.ReasonNotRecorded, f.err.Error()),
			f.pendingVerdict()...), nil
	}
	answer := f.answer
	if joined {
		answer.Repeated = true
	}
	c.observeAnswer(job, answer)
	return answer, nil
}

// answerUnrecorded builds the answer for a frame that could not be accepted or recorded. It caches the verdict, so that
// the verdict can be recorded when the camera resends the frame.
func (c *Coordinator) answerUnrecorded(
	job inspection.Job,
	j inspection.Judgement,
	known ...inspection.Verdict,
) inspection.Answer {
	answer := unrecordedAnswer(job, j, known...)
	c.cacheAnnouncements(job.Frame.Key, toAnnouncement(answer))
	c.observeAnswer(job, answer)
	return answer
}

func (c *Coordinator) cacheAnnouncements(key inspection.FrameKey, as ...inspection.Announcement) {
	c.metrics.forgotten.Add(float64(c.announced.add(key, as...)))
}

// observeAnswer updates the metrics for one answer.
func (c *Coordinator) observeAnswer(job inspection.Job, a inspection.Answer) {
	if c.cfg.Answered != nil {
		c.cfg.Answered(job, a)
	}
	if !a.Recorded {
		c.metrics.unrecorded.WithLabelValues(string(a.Effective.Reason)).Inc()
	}
	if a.Repeated {
		c.metrics.repeats.Inc()
	} else {
		c.metrics.answerTime.Observe(time.Since(job.Received).Seconds())
	}
	if !job.Deadline.IsZero() && time.Now().After(job.Deadline) {
		c.metrics.misses.Inc()
	}
}

// unrecordedAnswer builds an answer from j for a frame that has not been recorded. The answer's verdict is the
// strictest of j.Verdict and `known`.
func unrecordedAnswer(job inspection.Job, j inspection.Judgement, known ...inspection.Verdict) inspection.Answer {
	key := job.Frame.Key
	j.Verdict = inspection.Strictest(append(known, j.Verdict)...)
	return inspection.Answer{
		ID:        key.ID(),
		Key:       key,
		Verdict:   j.Verdict,
		Judgement: j,
		Effective: inspection.EffectiveVerdict{
			Verdict: j.Verdict,
			Source:  j.Source,
			Reason:  j.Reason,
		},
	}
}

// toAnnouncement converts an answer into the record of what was sent to the line.
func toAnnouncement(a inspection.Answer) inspection.Announcement {
	return inspection.Announcement{
		Verdict: a.Verdict,
		Source:  a.Effective.Source,
		Reason:  a.Effective.Reason,
		At:      time.Now(),
	}
}
