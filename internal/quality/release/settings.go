package release

import (
	"context"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// Trials reports whether a recipe's camera settings have been tested with a real image. See the implementation,
// editor.Service, for details.
type Trials interface {
	HasTried(ctx context.Context, r *inspection.Recipe, view string) (bool, error)
}

// viewsWithNewSettings returns the views whose camera settings differ between the active recipe and the draft. A recipe
// without named views has the single view "". For a rollback or a new recipe, it returns nil.
func viewsWithNewSettings(e draft.Effect) []string {
	before := e.Active.Recipe
	after := e.Draft.Recipe
	if !e.Edited || before == nil {
		return nil
	}
	views := after.Views
	if len(views) == 0 {
		views = before.Views
	}
	if len(views) == 0 {
		views = []string{""}
	}
	return slices.DeleteFunc(slices.Clone(views), func(view string) bool {
		return before.SettingsFor(view) == after.SettingsFor(view)
	})
}

// Cameras returns the connected cameras that currently inspect with the named recipe.
type Cameras func(recipe string) []inspection.CameraConn

// unsettableCameras objects to new camera settings that would stop a running camera, because the camera cannot be set.
func (c *check) unsettableCameras(e draft.Effect) {
	if len(viewsWithNewSettings(e)) == 0 {
		return
	}
	var names []string
	for _, camera := range c.cameras(e.Draft.Recipe.Name) {
		if !camera.Files && readiness.CannotApply(camera, e.Draft.Recipe) != "" {
			names = append(names, camera.Key.CameraName().String())
		}
	}
	if len(names) > 0 {
		cameras := strings.Join(slices.Compact(names), ", ")
		p := inspection.Problemf("GATE_CAMERA_NOT_SETTABLE",
			"states camera settings, so no part would pass at these cameras, which cannot be set: %s",
			cameras).
			With("cameras", cameras)
		c.object(passesDefects, draft.ObjectionCameraNotSettable, evidence{}, p)
	}
}

// untriedSettings blocks new camera settings until an image taken with them has passed inspection. The stored test
// images cannot serve for this, because they were taken with the old settings.
func (c *check) untriedSettings(ctx context.Context, e draft.Effect) error {
	for _, view := range viewsWithNewSettings(e) {
		tried, err := c.trials.HasTried(ctx, e.Draft.Recipe, view)
		if err != nil {
			return err
		}
		if tried {
			continue
		}
		camera := "its camera"
		if view != "" {
			camera = "the camera of view " + view
		}
		p := inspection.Problemf("GATE_UNTRIED_SETTINGS",
			"changes %s to %s, and no image that was taken with these settings has passed a trial",
			camera, e.Draft.Recipe.SettingsFor(view).Describe())
		o := c.object(needsTrial, draft.ObjectionUntriedSettings, evidence{}, p)
		o.ByRule = e.Rule != nil
	}
	return nil
}
