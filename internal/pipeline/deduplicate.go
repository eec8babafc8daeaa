package pipeline

import (
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// answerFromRecord answers a resent frame with its stored result, rec. If the checksums show that the camera sent a
// different image this time, a conflict is recorded instead. If rec has no checksum, the images are assumed to be the
// same. A unary call that differs from rec is refused, and leaves rec unchanged.
func (c *Coordinator) answerFromRecord(f *inFlightFrame, rec inspection.Result) {
	if err := checkAgainstRecord(f, rec); err != nil {
		c.refuseReusedKey(f, err)
		return
	}
	known := rec.Image.XXH128
	if known == "" || known == f.xxh128 {
		hasItsBytes := known != "" && f.image != nil && rec.Image.Format != inspection.FormatReduced
		if rec.Image.State == inspection.ImagePending && rec.Image.Node != "" && hasItsBytes {
			// Store the image here too, because the node that recorded the result may have died before writing the
			// file.
			c.images.Keep(PendingImage{
				ID:        rec.ID,
				Key:       rec.Frame.Key,
				Received:  rec.Received,
				Verdict:   rec.Effective.Verdict,
				SpotCheck: rec.Primary().SpotCheck || rec.IsChallengePart,
				HasDefect: hasDefectToReview(rec.Primary()),
				Late:      missedItsTime(rec.Primary()),
				Simulated: rec.Frame.Simulated,
				Info:      rec.Image,
				Data:      f.image,
			})
		}
		if !rec.IsChallengePart && effectiveForLine(rec).Verdict == inspection.Pass {
			c.refuseIfStopped(f)
		}
		c.complete(f, rec, true)
		return
	}
	c.recordConflict(f, rec,
		fmt.Sprintf("two images came under one frame number: XXH128 %s, recorded is %s", f.xxh128, known))
}

// refuseIfStopped keeps a resent frame from getting its original PASS if the station has since been stopped, for
// example because it misjudged a challenge part. The frame gets UNDETERMINED instead, and this new answer is recorded.
func (c *Coordinator) refuseIfStopped(f *inFlightFrame) {
	if _, stopped := c.challengeOf(&f.job.Frame); stopped != "" {
		c.cacheAnnouncements(f.job.Frame.Key, inspection.Announcement{
			Source: inspection.SourceRule,
			Reason: inspection.ReasonStationStopped,
			At:     time.Now(),
		})
	}
}

// recordConflict records that a frame key was delivered again with a different image. Each conflicting image is
// recorded only once.
func (c *Coordinator) recordConflict(f *inFlightFrame, rec inspection.Result, detail string) {
	c.metrics.conflicts.Inc()
	j := c.ruleJudgement(f.job, inspection.ReasonConflict, detail)
	j.Kind = inspection.JudgementDuplicate
	f.setVerdict(j.Verdict)
	known := slices.ContainsFunc(rec.Judgements, func(r inspection.Judgement) bool {
		return r.Reason == j.Reason && r.Detail == j.Detail
	})
	if !known {
		took, err := c.committer.commit(
			[]inspection.Entry{{
				Key:       f.job.Frame.Key,
				Judgement: &j,
				Simulated: f.job.Frame.Simulated,
			}},
			c.commitBy(f.job),
		)
		if err != nil {
			c.abandon(f, err)
			return
		}
		j.Timings.Commit = took
		rec.Judgements = append(slices.Clone(rec.Judgements), j)
	}
	c.complete(f, rec, false)
}
