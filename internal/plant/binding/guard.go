package binding

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// databaseSilence keeps a database outage from blocking frames. A camera's first frame with a recipe normally waits
// until the new binding is saved, but not if the database has been silent for this long.
const databaseSilence = 5 * time.Second

// Guard wraps next so that a tool's camera-specific settings, such as its scale, are not used with the wrong camera.
// Normally the settings are trusted for the camera that they were taken from, and another camera gets UNDETERMINED
// until a person confirms them. See circumstances.objection for the exact rules.
// Guard acts on the judgement that next returns, so next may forward the frame to a node that knows nothing of these
// confirmations.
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
	if fromCamera {
		g.noteSerial(f)
	}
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
	for _, t := range states {
		if t.isWithheld() {
			tools = append(tools, t.subject.Tool)
		}
	}
	if first := slices.IndexFunc(states, toolState.isWithheld); first >= 0 {
		j.Withhold(job.Recipe.WithObjectChecks(f.View, tools), g.explain(job.Recipe, f.Key, states[first]))
	}
	return j, nil
}

// explain says why a tool is withheld from the frame with the given key, and what to do. The sender of a unary call
// often does not know that a call counts as a camera of its own, so it is told all its choices.
func (s *Service) explain(r *inspection.Recipe, key inspection.FrameKey, t toolState) string {
	why := explanations[t.cause]
	if known, proof := t.inaccurate, t.constants.Proof; t.cause == errorTooLarge {
		return fmt.Sprintf("%s (the error was %.3g, and may be %.3g at most)",
			why, known.absoluteError(), proof.AllowedError(known.Measured, known.Truth))
	}
	if !key.IsCall() || t.cause != otherCamera && t.cause != fromFile {
		return why
	}
	why = fmt.Sprintf("%s, and this call counts as the camera %s. To only try the product, add simulated=true. ",
		strings.TrimSuffix(why, ": "+howToConfirm), t.subject.Camera)
	if names := strings.Split(s.homeCamera(r, t), "/"); len(names) == 3 {
		why += fmt.Sprintf("If the image is from the camera that the product was made with, add line=%s&station=%s&"+
			"camera=%s. ", url.QueryEscape(names[0]), url.QueryEscape(names[1]), url.QueryEscape(names[2]))
	}
	return why + "To accept this camera, send an image of a known good part, and run 'assay stations confirm' with its " +
		"result id"
}

// homeCamera returns the full name of the camera that a tool's constants were taken from, or else of the first camera
// that they were bound to. It returns "" if there is no such camera.
func (s *Service) homeCamera(r *inspection.Recipe, t toolState) string {
	if origins := t.provenance.origins; len(origins) == 1 && origins[0] != inspection.OriginFile {
		return origins[0]
	}
	s.lock()
	defer s.mu.Unlock()
	for _, b := range s.ledgerOf(r.Name) {
		if b.Tool == t.subject.Tool && b.Values == t.subject.Values && b.Camera != t.subject.Camera {
			return b.Camera
		}
	}
	return ""
}

// use returns the state of each of r's tools for the camera that took f. Tools that need no confirmation are bound to
// the camera automatically.
// Two nodes may bind different cameras at the same time, and the shared database decides which was first. While that is
// undecided, use returns a channel instead of the states. The caller must wait for the channel to close, and then call
// use again.
func (s *Service) use(
	r *inspection.Recipe,
	f *inspection.Frame,
	regions []inspection.RegionResult,
) (states []toolState, saved <-chan struct{}) {
	s.lock()
	defer s.mu.Unlock()
	o := f.Optics()
	s.refresh(r, o.Camera, f.CameraSerial)
	states = s.assess(r, f.View, o, f.CameraSerial)
	var claims ledger
	for _, t := range states {
		if !t.bound && t.cause == "" && hasJudged(regions, t.subject.Tool) {
			claims = append(claims, s.newBinding(r, t, byFirstUse, f.CameraSerial))
		}
	}
	if len(claims) > 0 {
		s.claim(r.Name, claims)
		states = s.assess(r, f.View, o, f.CameraSerial)
	}
	if slices.ContainsFunc(states, func(t toolState) bool { return t.contested }) {
		// Another node may be making a rival claim, so wait for this node's claim to be saved, provided that the
		// database is reachable. With SQLite there are no rivals and no wait, since AnsweredWithin is always false.
		if s.saveErr == nil && s.store.AnsweredWithin(databaseSilence) {
			return nil, s.attempted.Next()
		}
		s.provisional[r.Name] = true
	}
	return states, nil
}

// claim adds entries to a recipe's ledger, and has them saved in the background. The caller must hold mu.
func (s *Service) claim(recipe string, entries ledger) {
	if len(entries) > 0 {
		s.unsaved[recipe] = slices.Concat(s.unsaved[recipe], entries)
		s.reread()
		s.claimed.Notify()
	}
}

// refresh copies the inherited bindings into the recipe's own ledger, so that they outlast the key `replaces`. It also
// fills in the camera's serial number where that is missing. The caller must hold mu.
func (s *Service) refresh(r *inspection.Recipe, camera, serial string) {
	key := source{r.Name, r.Digest, "", inspection.Optics{Camera: camera}, serial}
	if s.refreshed[key] {
		return
	}
	s.claim(r.Name, s.inherited(r))
	s.claim(r.Name, s.ledgerOf(r.Name).adopting(camera, serial))
	if len(s.refreshed) >= maxSources {
		clear(s.refreshed)
	}
	s.refreshed[key] = true
}

// newBinding returns a binding, which marks tool t's settings as valid for a camera. Its Origin is o, unless the recipe
// itself shows that the settings belong to this camera.
func (s *Service) newBinding(r *inspection.Recipe, t toolState, o origin, serial string) binding {
	camera := t.subject.Camera
	switch {
	case t.subject.Values == "":
		serial = "" // Such an entry is made at any camera, so it must not vouch for a replacement.
	case t.constants.Mastered:
		o = byMaster
	case t.provenance.isOnly(camera), t.provenance.isOnly(inspection.OriginFile) && isSampleFolder(camera):
		o = byOwnImage
	}
	return binding{subject: t.subject, Origin: o, At: s.now(), Serial: serial, recipe: r, views: t.provenance.views}
}

func (s *Service) now() time.Time { return s.store.WallClock().UTC().Truncate(time.Second) }

// wholeImage is the name of the implicit region of a recipe without tools.
const wholeImage = "image"

// regionsOf returns a judgement's regions. For a recipe without tools, it returns one region for the whole image,
// provided that the model judged the image.
func regionsOf(r *inspection.Recipe, j *inspection.Judgement) []inspection.RegionResult {
	if len(r.Tools) == 0 && j.Source == inspection.SourceModel {
		return []inspection.RegionResult{{Name: wholeImage, Verdict: j.Verdict}}
	}
	return j.Regions
}

// toolRegions is like Recipe.ToolRegions, but returns one region for the whole image if the recipe has no tools.
func toolRegions(r *inspection.Recipe, view string) []inspection.Region {
	if len(r.Tools) == 0 {
		return []inspection.Region{{Name: wholeImage}}
	}
	return r.ToolRegions(view)
}

// hasJudged reports whether a tool really inspected the image, meaning that at least one of its regions is not
// UNDETERMINED. For example, it is false for an image of the wrong size.
func hasJudged(regions []inspection.RegionResult, tool string) bool {
	return slices.ContainsFunc(regions, func(g inspection.RegionResult) bool {
		return g.Tool == tool && g.Verdict != inspection.Undetermined
	})
}
