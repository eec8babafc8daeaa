package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// The references of the recipes in these tests, by the background that they show to a surface model.
const (
	visible = "align: silhouette"
	painted = "align: silhouette, paint_background: true"
	masked  = "align: rigid, mask: [{box: [8, 8, 24, 24]}]"
)

// surfaces is a catalog with the taught surface model "s", which has no active version at first.
type surfaces struct {
	gated
	image []byte
}

// newSurfaces gives model "s" one version for each argument, which is the YAML of the manifest's
// training.background, and may go on with further keys.
func newSurfaces(t *testing.T, backgrounds ...string) surfaces {
	var file bytes.Buffer
	if err := png.Encode(&file, image.NewGray(image.Rect(0, 0, 32, 32))); err != nil {
		t.Fatal(err)
	}
	const manifest = "task: anomaly\nlabels: [anomaly]\n" +
		"inputs: [{name: x, layout: NCHW, width: 32, height: 32, color: gray, resize: stretch}]\n" +
		"output: {decoder: anomaly, tensors: {map: h}}\n" +
		"training: {by: %s, background: %s, images: [{file: good/0001.png}]}\n"
	files := fstest.MapFS{}
	for i, background := range backgrounds {
		dir := fmt.Sprintf("s/%d/", i+1)
		files[dir+"model.onnx"] = &fstest.MapFile{Data: onnxtest.YOLO(0).File(t)}
		files[dir+"model.yaml"] = &fstest.MapFile{Data: fmt.Appendf(nil, manifest, dir, background)}
		files[dir+"good/0001.png"] = &fstest.MapFile{Data: file.Bytes()}
	}
	s := surfaces{gated{withVersions(t, files), &fakeGate{}}, file.Bytes()}
	s.SetGate(s.gate)
	s.start()
	return s
}

func (s surfaces) edit(name, model, reference string) inspection.RecipeChange {
	template, err := recipe.NewTemplate("part.png")
	s.must(err)
	template.Data = s.image
	base := s.plant.Active(inspection.RevisionRecipe, name).Number
	text := fmt.Sprintf("name: %s\nmodel: %s\nbudget: %ds\nclasses: {anomaly: {review_at: 0.5}}\n"+
		"reference: {folder: t, %s}\n", name, model, base+1, reference)
	return inspection.RecipeChange{YAML: []byte(text), Templates: []inspection.Template{template}, Base: base}
}

// force saves a draft with the given version of "s", unless that is empty, and releases it with an override.
func (s surfaces) force(version string, edits ...inspection.RecipeChange) error {
	req := draft.Request{Recipes: edits, By: "ann"}
	if version != "" {
		req.Models = []inspection.ModelSelector{{Name: "s", Version: version}}
	}
	d, err := s.SaveDraft(s.t.Context(), req)
	s.must(err)
	check, err := s.CheckDraft(s.t.Context(), d)
	s.must(err)
	_, err = s.Release(s.t.Context(), d, draft.ReleaseRequest{By: "ann", Reason: "a test", Override: true})
	if (err != nil) != (len(check.Objections) > 0) {
		s.t.Errorf("the dry run has the objections %v, but the release gives %v", check.Objections, err)
	}
	return err
}

func (s surfaces) wantRefusal(what string, err error) {
	s.t.Helper()
	if _, refused := errors.AsType[*draft.GateError](err); !refused || !strings.Contains(err.Error(), "background") {
		s.t.Errorf("%s: got %v, want a refusal that names the background", what, err)
	}
}

func TestModelKeepsTheBackgroundThatItWasTaughtWith(t *testing.T) {
	s := newSurfaces(t, "visible", "painted")
	s.must(s.force("1", s.edit("x", "s", visible)))
	s.wantRefusal("painting", s.force("", s.edit("x", "s", painted)))
	s.wantRefusal("a mask", s.force("", s.edit("x", "s", masked)))
	s.must(s.force("2", s.edit("x", "s", painted)))

	s.wantRefusal("the earlier model alone", s.force("1"))
	s.wantRefusal("the earlier model by its number", s.force("", s.edit("x", "s@1", painted)))
	s.wantRefusal("the earlier recipe alone", s.force("", s.edit("x", "s", visible)))
	s.wantRefusal("another recipe", s.force("", s.edit("y", "s", visible)))
	if got := s.version("x"); got != "2" {
		t.Errorf("x has version %q, want 2", got)
	}
	s.must(s.rollBack(0), s.rollBack(2), s.force("1", s.edit("x", "s", visible)))
}

// activateUnchecked activates a version of "s" without the preflight check, as an earlier version of Assay did.
func (s surfaces) activateUnchecked(version string) {
	ref := s.resolve(inspection.ModelSelector{Name: "s", Version: version})
	changes, err := s.registry.ActivationChanges(s.registry.Active("s"), ref, inspection.Activation{By: "ann"})
	s.must(err)
	_, err = s.plant.Submit(s.t.Context(), changes...)
	s.must(err)
	s.registry.Refresh()
}

// Assay 0.5.0 let an engineer release a model before the recipe whose crop it had learned.
func TestOlderModelBelongsToTheRecipeThatAgreesWithIt(t *testing.T) {
	s := newSurfaces(t, "visible, frame_size: [100, 100]", "visible, frame_size: [200, 200]")
	s.must(s.releaseText(soundRecipe, false, firstVersion))
	s.activateUnchecked("2")
	s.commitText(edited(soundRecipe, "100, 100", "200, 200"))
	if got := s.outcome(s.releaseText(soundRecipe, true)); !strings.Contains(got, "learned crops of 200 x 200") {
		t.Errorf("version 2 with the first recipe: got %q, want a refusal", got)
	}
}

func TestActiveMismatchBlocksNeitherAnEditNorItsRepair(t *testing.T) {
	s := newSurfaces(t, "visible", "painted")
	s.must(s.force("2", s.edit("x", "s", painted)))
	s.activateUnchecked("1")
	s.must(s.force("", s.edit("x", "s", painted)), s.force("2"), s.rollBack(0))
	if got := s.version("x"); got != "1" {
		t.Errorf("x has version %q after the rollback, want 1", got)
	}
}
