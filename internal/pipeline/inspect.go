package pipeline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Inspect returns the answer for a frame by job.Deadline, even if the inspector or the store hangs. A redelivery with the
// same key and image joins the in-flight frame or is answered from the record. The coordinator takes its own reference
// to the image.
//
// An error means that there is no answer: ErrInvalid for invalid frame metadata, ErrExists for a unary call that
// reuses another frame's key, ErrClosed after Close, or the cause of ctx. Cancelling ctx stops the wait; the frame is
// still judged and recorded.
func (c *Coordinator) Inspect(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
	growStack()
	if err := job.Frame.Validate(); err != nil && !errors.Is(err, inspection.ErrImage) {
		return inspection.Answer{}, err // The error need not name the frame, because the caller's reply does.
	}
	if job.Received.IsZero() {
		job.Received = time.Now()
	}
	noteWindow(&job.Frame)
	job.Repeated = job.Repeated && !c.repeatsOwnImage(&job)
	c.pending.update(&job.Frame, job.Received, true)
	checksum := xxh128Of(job.Frame.Image.Data)
	due := c.replyTimer(job)
	defer due.stop()

	// 1. Admit the frame, or join an earlier delivery that is still in flight.
	f, joined, err := c.admit(ctx, job, checksum, due)
	switch {
	case errors.Is(err, errFull):
		detail := inspection.ErrOverloaded.Error()
		return c.answerUnrecorded(job, c.fallbackJudgement(job, inspection.ReasonOverloaded, detail)), nil
	case errors.Is(err, errKeyInUse):
		return c.answerUnrecorded(job, c.ruleJudgement(job, inspection.ReasonConflict, err.Error())), nil
	case err != nil:
		return inspection.Answer{}, err
	}

	// Steps 2 to 4 run in their own goroutine, because they must continue after the caller disconnects or the deadline
	// passes.
	if !joined {
		go c.supervise(f, func() {
			// 2. Deduplicate, so that a frame is judged only once. Give up if the lookup fails, because the frame may
			//    already have a verdict.
			rec, err := c.store.Lookup(c.storeCtx, f.job.Frame.Key)
			if err == nil {
				c.answerFromRecord(f, rec)
				return
			}
			if !errors.Is(err, inspection.ErrNotFound) {
				c.abandon(f, fmt.Errorf("the frame's record cannot be read: %w", err))
				return
			}

			// 3. Judge the frame. If the inspector is too slow, use the recipe's fallback verdict. Then take the part's
			//    serial and lot from any codes in the image.
			judgement, late := c.judge(f)
			read, late := c.identify(f, &judgement, late)
			f.setVerdict(judgement.Verdict)

			// 4. Commit, and only then send the verdict.
			rec, err = c.commit(f, rec, judgement, read)
			if err == nil {
				err = c.checkRaceForKey(f)
			}
			switch {
			case errors.Is(err, errKeyReused):
				c.refuseReusedKey(f, err)
			case err != nil:
				c.abandon(f, err)
			default:
				c.complete(f, rec, false)
				if c.cfg.Recorded != nil {
					c.cfg.Recorded(&f.job, rec, f.image)
				}
			}
			c.recordLateJudgement(f, late, err == nil)
		})
	}

	// 5. Reply with the recorded verdict. If the deadline comes first, reply with a fallback verdict, which is never
	//    PASS.
	answer, err := c.reply(ctx, f, job, joined, due)
	if answer.Recorded {
		c.pending.update(&job.Frame, job.Received, false)
	}
	return answer, err
}
