package pipeline

import (
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// inspectorResult is the inspector's judgement or error.
type inspectorResult struct {
	judgement inspection.Judgement
	err       error
}

// judge passes a frame to the inspector, and returns the judgement. If the inspector has not answered by c.decideBy, judge
// returns a fallback judgement instead. In that case it also returns the channel `late`, which is closed when the
// inspector finishes.
func (c *Coordinator) judge(f *inFlightFrame) (j inspection.Judgement, late <-chan struct{}) {
	c.committer.judging.Add(1)
	defer c.committer.judging.Add(-1)
	received := time.Since(f.job.Received)
	c.metrics.receiveTime.Observe(received.Seconds())
	defer func() {
		c.explainExcess(&f.job, &j)
		if (f.job.Repeated || f.frozen.Load()) && j.Source == inspection.SourceFallback {
			// A repeated image may show the previous part, so an operator must not be asked to review it. Raise a
			// fallback verdict of REVIEW to UNDETERMINED.
			j.Verdict = inspection.Strictest(j.Verdict, inspection.Undetermined)
			j.Reason = inspection.ReasonRepeatedImage
			j.Detail = "the image equals the camera's previous frame; " + j.Detail
		}
		j.Kind = inspection.JudgementPrimary
		if j.Timings.Receive == 0 {
			j.Timings.Receive = received
		}
	}()
	if j, refused := c.precheck(f); refused {
		return j, nil
	}
	deadline := c.decideBy(f.job) // Stop waiting for the inspector early enough to commit and reply in time.
	by := c.timerAt(deadline)
	defer by.stop()
	answer := c.startInspect(f, f.job.Priority, deadline)
	select {
	case <-answer:
		if f.inspectorResult.err != nil {
			return inspection.ErrorJudgement(f.job, f.inspectorResult.err, c.cfg.Node, time.Now()), nil
		}
		return f.inspectorResult.judgement, nil
	case <-by.c:
		if f.job.Model == (inspection.ModelRef{}) { // the frame arrived before its model was loaded
			return c.fallbackJudgement(f.job, inspection.ReasonModelNotReady,
				"the recipe's model was not ready in time"), answer
		}
		return c.fallbackJudgement(f.job, inspection.ReasonDeadline, "the inspection did not finish in time"), answer
	}
}

// explainExcess adds the cause to the detail of a late judgement, if the frame's line exceeds its share of a device.
func (c *Coordinator) explainExcess(job *inspection.Job, j *inspection.Judgement) {
	isLate := j.Reason == inspection.ReasonDeadline || j.Reason == inspection.ReasonOverloaded
	if !isLate || c.cfg.Excesses == nil || job.Priority != inspection.PriorityLine {
		return
	}
	for _, excess := range c.cfg.Excesses() {
		if excess.Line == job.Frame.Key.Line {
			j.Detail = excess.String() + "; " + j.Detail
		}
	}
}

// precheck looks for a reason not to send a frame to the inspector, such as an unknown recipe. If there is such a reason,
// it returns the frame's judgement and true.
func (c *Coordinator) precheck(f *inFlightFrame) (inspection.Judgement, bool) {
	frame := f.job.Frame
	if frame.Attempt >= c.cfg.PoisonAttempts {
		c.metrics.poison.Inc()
		return c.ruleJudgement(
			f.job,
			inspection.ReasonPoison,
			fmt.Sprintf(
				"the image was sent %d times without getting an answer, so it is not inspected again",
				frame.Attempt,
			),
		), true
	}
	if f.job.ArmDoubt != "" {
		return c.ruleJudgement(f.job, inspection.ReasonArming, f.job.ArmDoubt), true
	}
	if f.job.OrderDoubt != "" {
		return c.ruleJudgement(f.job, inspection.ReasonChangeover, f.job.OrderDoubt), true
	}
	if f.job.Recipe == nil {
		return c.judgeWithoutRecipe(f.job), true
	}
	if f.job.Invalid != nil {
		return inspection.ErrorJudgement(f.job, f.job.Invalid, c.cfg.Node, time.Now()), true
	}
	if f.job.WrongSettings != "" {
		return c.ruleJudgement(f.job, inspection.ReasonCameraSettings, f.job.WrongSettings), true
	}
	if lacksWindow(&f.job) {
		return c.ruleJudgement(f.job, inspection.ReasonImage, noWindowDetail), true
	}
	if !f.hasSlot {
		return c.fallbackJudgement(f.job, inspection.ReasonOverloaded,
			fmt.Sprintf("the node is overloaded: it already works on %d images", c.cfg.InFlight)), true
	}
	return inspection.Judgement{}, false
}

// startInspect calls the inspector in a new goroutine. The returned channel is closed once the inspector's answer is in
// f.inspectorResult.
func (c *Coordinator) startInspect(f *inFlightFrame, priority inspection.Priority, deadline time.Time) <-chan struct{} {
	answered := make(chan struct{})
	f.inspectorDone = answered
	go func() {
		growStack()
		defer close(answered)
		f.inspectorResult.err = inspection.CatchPanic(func() error {
			job := f.job
			job.Priority = priority
			job.Deadline = deadline
			job.Frame.Image.Data = f.image
			f.inspectorResult = c.inspectUnlessFrozen(f, job)
			return f.inspectorResult.err
		})
		c.logPanic(f, f.inspectorResult.err)
	}()
	return answered
}

// logPanic logs err with its stack if it is a recovered panic.
func (c *Coordinator) logPanic(f *inFlightFrame, err error) {
	if stack := inspection.PanicStack(err); stack != "" {
		c.log.Error("a frame caused a panic; please report it",
			"frame", f.job.Frame.Key.String(), "err", err, "stack", stack)
	}
}

// inspect calls the inspector and validates its verdict. In particular, only a model may give PASS. The inspector may safely
// use the image after the deadline, because supervise frees the image only when the inspector has returned.
func (c *Coordinator) inspect(job inspection.Job) inspectorResult {
	j, err := c.inspector.Inspect(c.inspectorCtx, job)
	switch {
	case err != nil:
		return inspectorResult{err: err}
	case !j.Verdict.Valid():
		return inspectorResult{err: fmt.Errorf("inspector gave invalid verdict %d", j.Verdict)}
	case j.Verdict == inspection.Pass && j.Source != inspection.SourceModel:
		return inspectorResult{err: fmt.Errorf("inspector gave PASS from source %s: only a model may", j.Source)}
	case j.Verdict == inspection.Pass && j.Model.Digest == "":
		return inspectorResult{err: errors.New("inspector gave PASS without the digest of the model that ran")}
	}
	return inspectorResult{judgement: j}
}

func (c *Coordinator) fallbackJudgement(
	job inspection.Job,
	reason inspection.Reason,
	detail string,
) inspection.Judgement {
	return inspection.FallbackJudgement(job, reason, detail, c.cfg.Node, time.Now())
}

func (c *Coordinator) ruleJudgement(job inspection.Job, reason inspection.Reason, detail string) inspection.Judgement {
	return inspection.RuleJudgement(job, reason, detail, c.cfg.Node, time.Now())
}

// NoRecipeProblem says why a frame with inspection.NoRecipe is not inspected.
var NoRecipeProblem = inspection.Problemf("NO_RECIPE",
	"the station has no recipe: name one in the station's job order, or in the camera's settings")

// judgeWithoutRecipe refuses a frame that names no recipe, or one that this node does not have.
func (c *Coordinator) judgeWithoutRecipe(job inspection.Job) inspection.Judgement {
	j := c.ruleJudgement(
		job,
		inspection.ReasonUnknownRecipe,
		fmt.Sprintf("this node has no recipe %q", job.Frame.Recipe),
	)
	if job.Frame.Recipe == inspection.NoRecipe {
		j.Cause.Code = NoRecipeProblem.Code
		j.Detail = NoRecipeProblem.Text
	}
	return j
}
