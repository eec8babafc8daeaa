package containment

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/store"
)

// pollEvery is how often a node looks for late frames, finished replays, and the decisions of other nodes.
const pollEvery = time.Second

// Run works on all containments until ctx ends. Every node runs it.
func (s *Service) Run(ctx context.Context) {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	// idleAt is the version of the containments table when the loop last ran out of work. The loop makes no queries
	// until the version changes.
	idleAt := ""
	for failing := false; ctx.Err() == nil; {
		if version := s.store.Version(store.TopicContainments); version == "" || version != idleAt {
			start := time.Now()
			active, more, err := s.round(ctx)
			if err != nil && !failing && ctx.Err() == nil {
				s.log.Error("a containment does not advance", "error", err)
			}
			failing = err != nil
			if !active && !failing {
				idleAt = version
			}
			// Sleep for as long as this round took, so that containments do not crowd out the database writes for
			// incoming frames.
			if more && syncutil.Sleep(ctx, time.Since(start)) {
				continue
			}
		}
		select {
		case <-s.wake:
			idleAt = ""
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// round advances each active containment by one step. An error in one containment does not block the others.
func (s *Service) round(ctx context.Context) (active, more bool, err error) {
	err = s.containDisagreements(ctx)
	all, listErr := s.store.ActiveContainments(ctx)
	err = errors.Join(err, listErr)
	for _, c := range all {
		searching, searchErr := s.search(ctx, c)
		judging, judgeErr := s.judgePending(ctx, c)
		worked, workErr := s.store.WorkOnContainment(ctx, c.ID)
		more = more || searching || judging || worked
		stepErr := errors.Join(searchErr, judgeErr, workErr)
		if !errors.Is(stepErr, inspection.ErrNotFound) { // an expired containment may have been deleted
			err = errors.Join(err, stepErr)
		}
	}
	return len(all) > 0, more, err
}

// search adds the next page of frames to a containment's list, and reports whether there are more pages.
func (s *Service) search(ctx context.Context, c Containment) (more bool, err error) {
	planning := c.State == Planning
	if c.State == Failed || c.State == Undone {
		return false, nil
	}
	if planning {
		if done, err := s.replaysDone(ctx, c); !done {
			return false, err
		}
	}
	page, err := s.store.NextInScope(ctx, c.ID)
	if err != nil {
		return false, err
	}
	if c.Scope.Expiry != "" {
		err := s.store.ListInScope(ctx, page, s.listByExpiry(page.Results))
		return page.More && err == nil, err
	}
	outcomes, err := s.outcomes(ctx, c.Replays, page.Results)
	if err != nil {
		return false, err
	}
	var listed []Listing
	for i := range page.Results {
		r := &page.Results[i]
		outcome, replayed := outcomes[r.ID]
		switch {
		case c.Scope.Device != "":
			listed = append(listed, Listing{Result: r, Why: passedByDevice(c.Scope)})
		case len(c.Replays) == 0:
			listed = append(listed, Listing{Result: r, Why: "not inspected again"})
		// The replays missed this frame, because it arrived late or has no lot number. List it as pending, to be
		// inspected again later.
		case !replayed:
			listed = append(listed, pending(r))
		// Classify the frame by its replay outcome, but only while planning. After planning, a replayed frame comes up
		// here again whenever its result changes, and must not be listed twice.
		case page.Planning:
			listed = append(listed, classify(r, outcome))
		// The replay could not judge this frame, because it had been reported lost. The frame has since arrived, so
		// list it as pending.
		case outcome.Draft == nil:
			listed = append(listed, pending(r))
		}
	}
	if err := s.store.ListInScope(ctx, page, listed); err != nil {
		return false, err
	}
	return page.More, nil
}

// replaysDone reports whether all of a containment's replays are done. If a replay has failed, was cancelled or no
// longer exists, it marks the containment as failed.
func (s *Service) replaysDone(ctx context.Context, c Containment) (bool, error) {
	for _, id := range c.Replays {
		r, err := s.store.Replay(ctx, id)
		if err == nil {
			err = r.Err()
		}
		switch {
		case r.State == replay.Running:
			return false, nil
		case errors.Is(err, inspection.ErrNotFound), err != nil && r.State != "":
			return false, s.store.FailContainment(ctx, c.ID, err.Error())
		case err != nil:
			return false, err
		}
	}
	return true, nil
}

func (s *Service) outcomes(
	ctx context.Context,
	replays []string,
	results []inspection.Result,
) (map[inspection.ResultID]replay.ReplayImage, error) {
	outcomes := map[inspection.ResultID]replay.ReplayImage{}
	if len(results) == 0 {
		return outcomes, nil
	}
	ids := make([]inspection.ResultID, len(results))
	for i, r := range results {
		ids[i] = r.ID
	}
	for _, replay := range replays {
		images, err := s.store.ReplayImagesOf(ctx, replay, ids)
		if err != nil {
			return nil, err
		}
		for _, im := range images {
			outcomes[im.Result] = im
		}
	}
	return outcomes, nil
}

// classify turns the outcome of replaying a frame into the frame's Listing in a containment.
func classify(r *inspection.Result, outcome replay.ReplayImage) Listing {
	if outcome.Away {
		return pending(r)
	}
	l := Listing{Result: r}
	if outcome.Draft == nil {
		l.Why = cmp.Or(outcome.Problem, "the replay gave no verdict")
		return l
	}
	changes := wrongClasses(r, outcome.Draft)
	j := withClassDefects(*outcome.Draft, changes)
	j.Kind = inspection.JudgementPrimary
	if j.Verdict == inspection.Pass && j.Source == inspection.SourceModel {
		l.Clean = true
		return l
	}
	callsDefect := j.CallsDefect()
	j, isNew := r.NewEvidence(j)
	// An incomplete inspection that finds nothing new does not prove the part good, so list the frame as unjudged.
	// Finding a known defect again, such as dust that an operator dismissed, counts as nothing new.
	if !callsDefect || !isNew && j.Source != inspection.SourceModel {
		l.Why = "the image could not be judged: " + cmp.Or(j.Detail, string(j.Reason))
		return l
	}
	var classes []string
	for _, d := range j.Called() {
		classes = append(classes, describeDefect(d, changes))
	}
	slices.Sort(classes)
	l.Why = cmp.Or(strings.Join(slices.Compact(classes), ", "), j.Detail, string(j.Reason))
	l.Judgement = &j
	l.Clean = !isNew
	return l
}
