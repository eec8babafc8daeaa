package catalog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// soundRecipe has a taught model that has learned crops of 100 x 100 px, and a gauge.
const soundRecipe = `name: x
budget: 1s
image: {size: [400, 400]}
regions: [{name: face, tool: face, box: [0, 0, 100, 100]}, {name: rim, tool: rim, box: [0, 0, 90, 90]}]
tools:
  face: {model: s, classes: {anomaly: {review_at: 0.5}}}
  rim: {gauge: {measure: diameter, unit: px, nominal: 50, tolerance: 1, max_deviation: 1, object: dark,
    grey_outside: [0, 255], caliper: {pick: first}}}
`

const learnedCrop = "visible, crops: [{locating: none, size: [100, 100]}]"

// edited returns a recipe's text after replacements, which are pairs of an old and a new text.
func edited(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }

func (s surfaces) releaseText(text string, override bool, versions ...inspection.ModelSelector) error {
	name := strings.Fields(text)[1]
	change := inspection.RecipeChange{YAML: []byte(text), Base: s.plant.Active(inspection.RevisionRecipe, name).Number}
	d, err := s.SaveDraft(s.t.Context(), draft.Request{Recipes: []inspection.RecipeChange{change}, Models: versions})
	s.must(err)
	_, err = s.Release(s.t.Context(), d, draft.ReleaseRequest{By: "ann", Reason: "a test", Override: override})
	return err
}

var firstVersion = inspection.ModelSelector{Name: "s", Version: "1"}

// outcome returns "refused: ..." for a refusal, "warned: ..." if there are notes, and otherwise "live".
func (s surfaces) outcome(err error, notes ...inspection.Problem) string {
	if _, refused := errors.AsType[*draft.GateError](err); refused {
		return "refused: " + err.Error()
	}
	if s.must(err); len(notes) > 0 {
		return "warned: " + notes[0].Text
	}
	return "live"
}

// goBack commits the texts as an earlier version of Assay would have done, and then returns to the first of them.
func (s surfaces) goBack(texts ...string) string {
	to := len(s.releases("x")) + 1
	for _, text := range texts {
		s.commitText(text)
	}
	var notes []inspection.Problem
	req := byAnn
	req.OnNotes = func(all []inspection.Problem) { notes = all }
	_, err := s.RestoreRelease(s.t.Context(), "x", to, len(s.releases("x")), req)
	return s.outcome(err, notes...)
}

// readFile puts a recipe file into the node's folder, and waits until the node has used or refused it.
func (s surfaces) readFile(text string) (outcome string) {
	r, err := recipe.Parse("", []byte(text), nil)
	s.must(err)
	if base := s.plant.Active(inspection.RevisionRecipe, r.Name).Number; base > 0 {
		text = fmt.Sprintf("# based on revision %d\n%s", base, text)
	}
	path := filepath.Join(s.dir, r.Name+".yaml")
	s.must(os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path))
	s.waitFor("the file is used or refused", func() bool {
		for _, f := range s.fileStatuses() {
			if f.problem != "" {
				outcome = "refused: " + f.problem
			}
		}
		if s.plant.Active(inspection.RevisionRecipe, r.Name).Digest == r.Digest {
			outcome = "live"
		}
		return outcome != ""
	})
	return outcome
}

func TestEveryWayOfGoingLivePassesThePreflightCheck(t *testing.T) {
	if testing.Short() {
		t.Skip("starts 24 catalogs")
	}
	faults := [3]struct{ text, says string }{
		{edited(soundRecipe, "100, 100", "100, 111"), "a crop of 100 x 111 px"},
		{edited(soundRecipe, ", caliper: {pick: first}", ""), "outdated tool rim"},
		{edited(soundRecipe, "review_at: 0.5", "ignore: true"), "can stop no part"},
	}
	slower := func(text string) string { return edited(text, "1s", "2s") }
	renamed := func(text string) string { return edited(text, "name: x", "name: y") }
	for name, way := range map[string]struct {
		goLive func(s surfaces, faulty string) string
		want   [3]string // for another crop, an outdated tool and a blind model
	}{
		"a release": {
			func(s surfaces, faulty string) string { return s.outcome(s.releaseText(faulty, false)) },
			[3]string{"refused", "refused", "refused"},
		},
		"an override": {
			func(s surfaces, faulty string) string { return s.outcome(s.releaseText(faulty, true)) },
			[3]string{"refused", "refused", "live"},
		},
		"an undo": {
			func(s surfaces, faulty string) string { return s.goBack(faulty, soundRecipe) },
			[3]string{"warned", "refused", "warned"},
		},
		"a rollback": {
			func(s surfaces, faulty string) string { return s.goBack(faulty, soundRecipe, slower(soundRecipe)) },
			[3]string{"refused", "refused", "refused"},
		},
		"an import, which is a draft with a new recipe and its model": {
			func(s surfaces, faulty string) string {
				return s.outcome(s.releaseText(renamed(faulty), false, firstVersion))
			},
			[3]string{"refused", "refused", "refused"},
		},
		"an edited file": {
			func(s surfaces, faulty string) string {
				s.readFile(renamed(soundRecipe))
				return s.readFile(renamed(faulty))
			},
			[3]string{"refused", "refused", "refused"},
		},
		"a first file": {
			func(s surfaces, faulty string) string { return s.readFile(renamed(faulty)) },
			[3]string{"refused", "refused", "refused"},
		},
		"an edit of a release that has the fault already": {
			func(s surfaces, faulty string) string {
				s.commitText(faulty)
				return s.outcome(s.releaseText(slower(faulty), false))
			},
			[3]string{"live", "live", "live"},
		},
	} {
		for i, fault := range faults {
			t.Run(name+"/"+fault.says, func(t *testing.T) {
				s := newSurfaces(t, learnedCrop)
				s.must(s.releaseText(soundRecipe, false, firstVersion))
				got := way.goLive(s, fault.text)
				if !strings.HasPrefix(got, way.want[i]) || got != "live" && !strings.Contains(got, fault.says) {
					t.Errorf("got %q, want it %s", got, way.want[i])
				}
			})
		}
	}
}

func TestModelKeepsTheCropThatItHasLearned(t *testing.T) {
	const face = "box: [0, 0, 100, 100]}"
	for source, manifest := range map[string]string{"its manifest": learnedCrop, "its first release": "visible"} {
		t.Run("by "+source, func(t *testing.T) {
			s := newSurfaces(t, manifest)
			s.must(s.releaseText(soundRecipe, false, firstVersion))
			for _, step := range []struct{ region, want string }{
				{"box: [200, 200, 300, 300]}", "live"},
				{face + ", {name: other, tool: face, box: [100, 0, 200, 100]}", "live"},
				{face + ", {name: other, tool: face, box: [100, 0, 300, 100]}", "refused"},
				{"box: [0, 0, 90, 110]}", "live"},
				{"box: [0, 0, 89, 110]}", "refused"}, // Small steps must not add up.
			} {
				if got := s.outcome(
					s.releaseText(edited(soundRecipe, face, step.region), true),
				); !strings.HasPrefix(
					got,
					step.want,
				) {
					t.Errorf("%s: got %q, want it %s", step.region, got, step.want)
				}
			}
		})
	}
}

func TestActiveMismatchMayMoveButNotGrow(t *testing.T) {
	s := newSurfaces(t, learnedCrop)
	s.must(s.releaseText(soundRecipe, false, firstVersion))
	s.commitText(edited(soundRecipe, "100, 100", "150, 150"))
	s.must(s.releaseText(edited(soundRecipe, "0, 0, 100, 100", "50, 50, 201, 200"), false))
	if got := s.outcome(s.releaseText(edited(soundRecipe, "100, 100", "300, 300"), true)); got == "live" {
		t.Error("a region of 300 px went live, want only the active mismatch to be tolerated")
	}
}

func TestTaughtDraftIsStaleOnceItsRecipeHasChanged(t *testing.T) {
	s := newSurfaces(t, learnedCrop, learnedCrop)
	s.must(s.releaseText(soundRecipe, false, firstVersion))
	v, err := s.Version(t.Context(), "x", "")
	s.must(err)
	second := s.resolve(inspection.ModelSelector{Name: "s", Version: "2"})
	taught, err := s.Amend(
		t.Context(),
		v,
		draft.Amendment{YAML: v.Source.Body, Models: []inspection.ModelRef{second}, By: "ann"},
	)
	s.must(err, s.releaseText(edited(soundRecipe, "0, 0, 100, 100", "50, 50, 150, 150"), false))
	if _, err := s.Release(t.Context(), taught, byAnn); !errors.Is(err, inspection.ErrStale) {
		t.Errorf("got %v, want the draft to be stale", err)
	}
}

func TestTaughtPresenceIsNotBlind(t *testing.T) {
	s := newSurfaces(t, learnedCrop)
	presence := edited(soundRecipe, "anomaly: {review_at: 0.5}", `item: {expect: 1}, "*": {ignore: true}`)
	if got := s.outcome(s.releaseText(presence, false, firstVersion)); got != "live" {
		t.Errorf("got %q, want it live", got)
	}
}

func TestBlindChecks(t *testing.T) {
	const finder = "{name: find, tool: t, box: [0, 0, 100, 100]}"
	const each = finder + ", {name: piece, tool: u, each: {of: find, min: 0, max: 9}}"
	const ignored = `"*": {ignore: true}`
	m := &models.Model{}
	m.Manifest.Labels = []string{"cap", "dent"}
	for _, c := range []struct {
		regions, classes string
		isBlind          bool
	}{
		{finder, ignored, true},
		{finder, `cap: {ignore: true}, dent: {ignore: true}, "*": {review_at: 0.5}`, true},
		{finder, "cap: {ignore: true}, dent: {review_at: 0.5}", false},
		{finder, `"*": {review_at: 0.5, min_size_px: 200}`, true},
		{finder, "cap: {expect: 4}, " + ignored, false},
		{each, ignored, false},
		{each + ", {name: alone, tool: t, box: [100, 0, 200, 100]}", ignored, true},
	} {
		second := ""
		if c.regions != finder {
			second = ", u: {model: second, classes: {dent: {review_at: 0.5}}}"
		}
		const format = "{name: x, budget: 1s, image: {size: [200, 200]}, regions: [%s], " +
			"tools: {t: {model: m, classes: {%s}}%s}}"
		r, err := recipe.Parse("", fmt.Appendf(nil, format, c.regions, c.classes, second), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := isBlind(r, "t", m); got != c.isBlind {
			t.Errorf("%s with %s: got blind %t", c.regions, c.classes, got)
		}
	}
}
