package binding

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// databaseSilence is how long the shared database may have been silent for a first frame still to wait for it.
const databaseSilence = 5 * time.Second

// Guard wraps the inspector of a node's own cameras. It binds tools at their first use, and withholds what unconfirmed
// tools say. It works on the finished judgement, so a peer that judges a forwarded frame needs no bindings.
func (s *Service) Guard(next inspection.Inspector) inspection.Inspector { return guard{next, s} }

type guard struct {
	next inspection.Inspector
	*Service
}

// Inspect implements inspection.Inspector.
func (g guard) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	j, err := g.next.Inspect(ctx, job)
	f := &job.Frame
	fromCamera := !f.Simulated || f.IsSetup() && !f.Capture.Simulated
	if err != nil || !fromCamera || !job.Recipe.MayHaveConstants() {
		return j, err
	}
	regions := regionsOf(job.Recipe, &j)
	if len(regions) == 0 {
		return j, nil
	}
	states, saved := g.use(job.Recipe, f, regions)
	for saved != nil {
		select {
		case <-saved:
			states, saved = g.use(job.Recipe, f, regions)
		case <-ctx.Done():
			return inspection.Judgement{}, ctx.Err()
		}
	}
	var tools []string
	var first cause
	for _, t := range states {
		if t.isWithheld() {
			tools = append(tools, t.subject.Tool)
			first = cmp.Or(first, t.cause)
		}
	}
	if len(tools) > 0 {
		j.Withhold(tools, explanations[first])
	}
	return j, nil
}

// use binds the tools that may bind by being used, and returns the states of all tools. If the shared database has yet
// to decide which camera was first, it returns a channel instead, and must be called again when that is closed.
func (s *Service) use(
	r *inspection.Recipe,
	f *inspection.Frame,
	regions []inspection.RegionResult,
) (states []toolState, saved <-chan struct{}) {
	s.lock()
	defer s.mu.Unlock()
	states = s.assess(r, f.View, f.Optics())
	var claims ledger
	for _, t := range states {
		if !t.bound && t.cause == "" && hasJudged(regions, t.subject.Tool) {
			claims = append(claims, s.newBinding(r, t, byFirstUse))
		}
	}
	if len(claims) > 0 {
		s.unsaved[r.Name] = slices.Concat(s.unsaved[r.Name], claims)
		s.reread()
		s.claimed.Notify()
		states = s.assess(r, f.View, f.Optics())
	}
	if slices.ContainsFunc(states, func(t toolState) bool { return t.contested }) {
		// On SQLite no shared database ever answers, and there is no other node to wait for.
		if s.saveErr == nil && s.store.AnsweredWithin(databaseSilence) {
			return nil, s.attempted.Next()
		}
		s.provisional[r.Name] = true
	}
	return states, nil
}

// newBinding returns a binding that no person has asked for. A master of the camera is the better origin.
func (s *Service) newBinding(r *inspection.Recipe, t toolState, o origin) binding {
	if t.constants.Mastered {
		o = byMaster
	}
	return binding{subject: t.subject, Origin: o, At: s.now(), recipe: r}
}

func (s *Service) now() time.Time { return s.store.WallClock().UTC().Truncate(time.Second) }

// wholeImage names the one region of a recipe without tools.
const wholeImage = "image"

// regionsOf returns a judgement's regions. For a recipe without tools that is the whole image, if the model has judged
// it.
func regionsOf(r *inspection.Recipe, j *inspection.Judgement) []inspection.RegionResult {
	if len(r.Tools) == 0 && j.Source == inspection.SourceModel {
		return []inspection.RegionResult{{Name: wholeImage, Verdict: j.Verdict}}
	}
	return j.Regions
}

// toolRegions is Recipe.ToolRegions, with the whole image for a recipe without tools.
func toolRegions(r *inspection.Recipe, view string) []inspection.Region {
	if len(r.Tools) == 0 {
		return []inspection.Region{{Name: wholeImage}}
	}
	return r.ToolRegions(view)
}

// hasJudged reports whether a tool came to a verdict. An image of the wrong size, for example, is no use of the tool.
func hasJudged(regions []inspection.RegionResult, tool string) bool {
	return slices.ContainsFunc(regions, func(g inspection.RegionResult) bool {
		return g.Tool == tool && g.Verdict != inspection.Undetermined
	})
}
