package pipeline

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// commit stores a frame, its judgement j, and any verdicts that were already announced to the camera. It then passes
// the image to c.images, if the image is to be kept.
//
// The argument rec is the frame's existing result in the store, if any. commit returns the updated result.
func (c *Coordinator) commit(
	f *inFlightFrame,
	rec inspection.Result,
	j inspection.Judgement,
	read inspection.Identity,
) (inspection.Result, error) {
	frame, serialRead := withIdentity(&f.job.Frame, read)
	if serialRead {
		c.pending.update(frame, f.job.Received, true)
	}
	c.pending.removeUnidentified(f)
	announced := c.announced.take(frame.Key)
	challengePart, stopped := c.challengeOf(frame)
	setup := c.touchesSetup(frame)
	cutOff := c.cutOff(frame)
	passes := j.Verdict == inspection.Pass && stopped == "" && !setup && cutOff == "" && !frame.Capture.OldFile
	j = blameFileDate(j, frame)
	if passes && !frame.Simulated && !challengePart {
		j.SpotCheck, j.SpotCheckChance = c.sampler.Draw(f.job.Recipe, frame, &j)
	}
	j.EjectOnly = f.job.Recipe.SkipsReview(&j)
	reduced := j.Reduced
	j.Reduced = nil
	primary := len(rec.Judgements)
	rec.Judgements = append(slices.Clone(rec.Judgements), j)
	rec.Judgements = append(rec.Judgements, refusalsOf(j, frame, stopped, setup, cutOff)...)
	rec.Announced = append(slices.Clone(rec.Announced), announced...)
	effective := effectiveForLine(rec)
	isEvidence := challengePart || c.collects(f, frame) || j.SpotCheck
	info := c.retention.imageInfo(f, effective.Verdict, j.Reason, isEvidence)
	info, data := f.reduce(info, passes, reduced, j.Facts)
	received := c.cfg.Now().Add(-time.Since(f.job.Received)).Round(0)
	entries := []inspection.Entry{{
		Key:        frame.Key,
		Frame:      frame,
		Received:   received,
		Image:      info,
		Judgement:  &j,
		Simulated:  frame.Simulated,
		Part:       f.job.Recipe.PartSpec(),
		SerialRead: serialRead,
	}}
	entries = append(entries, judgementEntries(frame, rec.Judgements[primary+1:])...)
	entries = append(entries, announcementEntries(frame.Key, announced, frame.Simulated)...)
	took, err := c.committer.commit(entries, c.commitBy(f.job))
	if awaitsImage(info, err) {
		c.images.Keep(PendingImage{
			ID:        frame.Key.ID(),
			Key:       frame.Key,
			Received:  received,
			Verdict:   effective.Verdict,
			SpotCheck: isEvidence,
			HasDefect: hasDefectToReview(j),
			Late:      missedItsTime(j),
			Simulated: frame.Simulated,
			Info:      info,
			Data:      data,
		})
	}
	if err != nil {
		c.cacheAnnouncements(frame.Key, announced...)
		return rec, err
	}
	if serialRead {
		c.pending.update(frame, f.job.Received, false)
	}

	rec.Frame = *frame
	rec.Image = info
	rec.Received = received
	rec.Judgements[primary].Timings.Commit = took
	c.metrics.count(j, frame.Simulated)
	return rec, nil
}

// awaitsImage reports whether a commit that returned commitErr has produced a result whose image is still to be stored.
//
// That includes a result that has reached only the journal. The caller of a unary call may never repeat the call, so
// the image would otherwise be lost, while its state stayed ImagePending.
func awaitsImage(info inspection.ImageInfo, commitErr error) bool {
	isRecorded := commitErr == nil || errors.Is(commitErr, inspection.ErrJournaled)
	return isRecorded && info.State == inspection.ImagePending
}

// collects offers a production frame that has an image to Config.Collects.
func (c *Coordinator) collects(f *inFlightFrame, frame *inspection.Frame) bool {
	return c.cfg.Collects != nil && !frame.Simulated && f.image.Len() > 0 && c.cfg.Collects(frame)
}

// cutOffJudgement returns the judgement that keeps a frame from passing while this node is cut off from the database.
func cutOffJudgement(j inspection.Judgement, detail string) inspection.Judgement {
	refusal := inspection.StoppedJudgement(j, detail)
	refusal.Reason = inspection.ReasonCutOff
	return refusal
}

// refusalsOf returns the judgements that keep a frame from passing, whatever its primary judgement j says. The arguments
// stopped and cutOff are explanations, and are empty if they do not apply.
func refusalsOf(
	j inspection.Judgement,
	frame *inspection.Frame,
	stopped string,
	setup bool,
	cutOff string,
) (all []inspection.Judgement) {
	if stopped != "" {
		all = append(all, inspection.StoppedJudgement(j, stopped))
	}
	if setup {
		all = append(all, blameFileDate(inspection.SetupJudgement(j, frame.Capture.ModeAtCapture), frame))
	} else if frame.Capture.OldFile && !slices.Contains(datedReasons, j.Reason) {
		expired := inspection.StoppedJudgement(j, "")
		expired.Reason = inspection.ReasonExpired
		all = append(all, blameFileDate(expired, frame))
	}
	if cutOff != "" {
		all = append(all, cutOffJudgement(j, cutOff))
	}
	return all
}

// causeOldFile is the cause of a frame that its file's date keeps from passing. The parameter `at` has that date.
const causeOldFile inspection.ProblemCode = "OLD_FILE"

// datedReasons are the reasons for which a frame is refused because of its time of capture.
var datedReasons = []inspection.Reason{
	inspection.ReasonSetup, inspection.ReasonChangeover, inspection.ReasonArming, inspection.ReasonExpired,
}

// blameFileDate returns j with the date of the frame's file as its cause, if that date has led to j.
func blameFileDate(j inspection.Judgement, frame *inspection.Frame) inspection.Judgement {
	if frame.Capture.OldFile && slices.Contains(datedReasons, j.Reason) {
		j.Cause = inspection.Problem{Code: causeOldFile}.With("at", frame.CapturedAt)
		j.Detail = "the file's date is " + j.Cause.Params["at"] + ", so it may not show the part as it is now: " +
			"take a new image, check the camera's clock, or use a folder of samples for old files"
	}
	return j
}

// challengeOf reports whether the frame shows a challenge part. If a failed or overdue challenge has stopped the
// station, it also returns the reason.
func (c *Coordinator) challengeOf(frame *inspection.Frame) (challengePart bool, stopped string) {
	if c.cfg.Challenges == nil || frame.Simulated {
		return false, ""
	}
	return c.cfg.Challenges.IsChallengePart(frame.Serial), c.cfg.Challenges.Stopped(frame)
}

// touchesSetup reports whether a frame's station is in setup mode, or may have been when the image was taken.
func (c *Coordinator) touchesSetup(frame *inspection.Frame) bool {
	return frame.Capture.ModeAtCapture != inspection.CapturedInProduction ||
		c.cfg.InSetup != nil && c.cfg.InSetup(frame.Key.Line, frame.Key.Station)
}

// cutOff returns why a frame must be refused while this node is cut off from the database, or "" if it need not be.
// Challenge parts are exempt: they only test the station, and refusing them would make a healthy station fail its
// challenge.
func (c *Coordinator) cutOff(frame *inspection.Frame) string {
	if c.cfg.CutOff == nil || frame.Simulated {
		return ""
	}
	why := c.cfg.CutOff()
	if why != "" && c.cfg.Challenges != nil && c.cfg.Challenges.IsChallengePart(frame.Serial) {
		return ""
	}
	return why
}

// complete builds the answer for a recorded frame and wakes the waiting callers. If the camera was already sent a
// fallback verdict, complete stores that verdict first, because Answer.Recorded guarantees that all verdicts sent are
// stored.
func (c *Coordinator) complete(f *inFlightFrame, rec inspection.Result, repeated bool) {
	key := f.job.Frame.Key
	recorded := true
	announced := c.announced.take(key)
	refusal := c.lateRefusal(f, rec, repeated)
	if refusal.Reason != "" {
		a := inspection.Announcement{Source: inspection.SourceRule, Reason: refusal.Reason, At: time.Now()}
		announced = append(announced, a)
	}
	// Check for a veto before entering the loop below. The check can be slow, and once the loop has ended, the camera
	// can no longer be sent a fallback verdict at its deadline.
	veto, err := c.vetoOf(f, rec, repeated)
	if err != nil {
		c.cacheAnnouncements(key, announced...)
		c.abandon(f, err)
		return
	}
	ended := false
	for !ended {
		if announced = notYetRecorded(announced, rec.Announced); len(announced) > 0 {
			rec.Announced = append(slices.Clone(rec.Announced), announced...)
			entries := announcementEntries(key, announced, f.job.Frame.Simulated)
			if _, err := c.committer.commit(entries, c.commitBy(f.job)); err != nil {
				c.cacheAnnouncements(key, announced...)
				recorded = false
			}
		}
		announced, ended = f.takeAnnouncements()
	}
	effective := effectiveForLine(rec)
	judgement := decidingJudgement(rec.Judgements, effective)
	judgement.Detail = cmp.Or(refusal.Detail, judgement.Detail)
	if veto.Reason != "" && effective.Verdict == inspection.Pass {
		effective = inspection.EffectiveVerdict{
			Verdict: veto.Verdict,
			Source:  inspection.SourceRule,
			Reason:  veto.Reason,
		}
		// Keep the judgement's Source, because a model did judge the image.
		judgement.Verdict = effective.Verdict
		judgement.Reason = effective.Reason
		judgement.Detail = veto.Detail
	}
	f.answer = inspection.Answer{
		ID:        key.ID(),
		Key:       key,
		Verdict:   effective.Verdict,
		Effective: effective,
		Judgement: judgement,
		Recorded:  recorded,
		Repeated:  repeated,
		Duplicate: c.cfg.IsDuplicate != nil && c.cfg.IsDuplicate(key),
	}
	c.finish(f)
}

// lateRefusal is the final check before a recorded PASS is sent. It returns a veto if any of these has happened since
// the frame was judged:
//   - The station has entered setup mode.
//   - The node has been cut off from the database.
//   - The station has been stopped by a challenge. If the camera has just failed over to this node, the node may
//     discover the stop only while committing the frame.
func (c *Coordinator) lateRefusal(f *inFlightFrame, rec inspection.Result, repeated bool) interlock.Veto {
	if effectiveForLine(rec).Verdict != inspection.Pass {
		return interlock.Veto{}
	}
	facts := interlock.Facts{
		Setup:      interlock.RefuseIf(c.touchesSetup(&f.job.Frame)),
		CutOffNode: interlock.Clear(),
	}
	if why := c.cutOff(&rec.Frame); why != "" {
		facts.CutOffNode = interlock.Refuse(why)
	}
	if _, why := c.challengeOf(
		&f.job.Frame,
	); why != "" && !repeated &&
		!c.cfg.Challenges.IsChallengePart(rec.Frame.Serial) {
		facts.Stopped = interlock.Refuse(why)
	}
	return interlock.CameraVeto(facts)
}

// vetoOf checks whether a frame's PASS has to be withheld because of another problem with the same part. The veto is
// not stored, so the PASS counts again once that problem is resolved.
func (c *Coordinator) vetoOf(f *inFlightFrame, rec inspection.Result, repeated bool) (interlock.Veto, error) {
	if f.job.Frame.Simulated || effectiveForLine(rec).Verdict != inspection.Pass {
		return interlock.Veto{}, nil
	}
	return c.store.Veto(c.storeCtx, f.job.Frame.Key, !repeated)
}

// notYetRecorded returns the verdicts that were sent to the camera (`announced`) but are not stored yet. It removes
// duplicates, because a resent frame often gets the same fallback verdict again.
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

// abandon ends an in-flight frame that could not be recorded. The camera still has the frame and will resend it.
func (c *Coordinator) abandon(f *inFlightFrame, err error) {
	c.logPanic(f, err)
	f.err = err
	for {
		announced, ended := f.takeAnnouncements()
		if ended {
			break
		}
		c.cacheAnnouncements(f.job.Frame.Key, announced...)
	}
	c.metrics.count(c.fallbackJudgement(f.job, inspection.ReasonNotRecorded, ""), f.job.Frame.Simulated)
	c.finish(f)
}

// recordLateJudgement waits for the inspector to finish a frame that has already got a fallback verdict, and records the
// late judgement as evidence.
func (c *Coordinator) recordLateJudgement(f *inFlightFrame, late <-chan struct{}, recorded bool) {
	if late == nil {
		return
	}
	<-late
	r := &f.inspectorResult
	if r.err != nil {
		c.metrics.late.WithLabelValues("error").Inc()
		return
	}
	if !recorded {
		c.metrics.late.WithLabelValues("no_record").Inc()
		return
	}
	r.judgement.Kind = inspection.JudgementLate
	entries := []inspection.Entry{{
		Key:       f.job.Frame.Key,
		Judgement: &r.judgement,
		Simulated: f.job.Frame.Simulated,
	}}
	if _, err := c.committer.commit(entries, time.Time{}); err != nil {
		c.metrics.late.WithLabelValues("not_recorded").Inc()
		return
	}
	c.metrics.late.WithLabelValues("recorded").Inc()
}

func judgementEntries(frame *inspection.Frame, js []inspection.Judgement) (entries []inspection.Entry) {
	for _, j := range js {
		entries = append(entries, inspection.Entry{Key: frame.Key, Judgement: &j, Simulated: frame.Simulated})
	}
	return entries
}

func announcementEntries(key inspection.FrameKey, as []inspection.Announcement, simulated bool) []inspection.Entry {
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

// effectiveForLine returns the verdict to send to the production line. A disposition can make this verdict stricter,
// but not milder. For example, a failed frame that is resent does not pass, even if an operator has since judged the
// image good.
func effectiveForLine(rec inspection.Result) inspection.EffectiveVerdict {
	effective := inspection.Effective(rec.Judgements, rec.Announced, rec.Dispositions)
	evidence := inspection.Effective(rec.Judgements, rec.Announced, nil)
	if evidence.Verdict.StricterThan(effective.Verdict) {
		return evidence
	}
	return effective
}

// decidingJudgement returns the judgement in js from which the effective verdict e came. If e came from elsewhere, such
// as a disposition, it returns the primary judgement.
func decidingJudgement(js []inspection.Judgement, e inspection.EffectiveVerdict) inspection.Judgement {
	for _, j := range js {
		if j.Kind.Counts() && j.Verdict == e.Verdict && j.Source == e.Source && j.Reason == e.Reason {
			return j
		}
	}
	return inspection.Result{Judgements: js}.Primary()
}
