package editor

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// noteSettings records that an edited recipe's new camera settings have been tried successfully, which is checked
// before the recipe is released. Call it when frame f has passed inspection with that recipe. It does nothing unless
// the settings are new and f was taken with them.
func (s *Service) noteSettings(ctx context.Context, edited *inspection.Recipe, f *inspection.Frame) error {
	settings := edited.SettingsFor(f.View)
	active, _, _ := s.deps.Catalog.Resolve(edited.Name)
	if active == nil && edited.Replaces != "" {
		active, _, _ = s.deps.Catalog.Resolve(edited.Replaces)
	}
	if f.CameraSettings != settings || settings == active.SettingsFor(f.View) {
		return nil
	}
	if tried, err := s.HasTried(ctx, edited, f.View); tried || err != nil {
		return err
	}
	err := s.deps.Store.DB().Transact(ctx, func(t *store.Tx) error {
		return t.InsertIfNew("tried_settings", []store.Column{
			{Name: "recipe", Value: edited.Name},
			{Name: "view", Value: f.View},
			{Name: "settings", Value: string(settings)},
		})
	})
	if err != nil {
		return fmt.Errorf("record that the camera settings were tried: %w", err)
	}
	return nil
}

// HasTried reports whether an image taken with r's camera settings for the given view has passed in the recipe editor.
// Only trials under the name r.Name count. If view is empty, a trial of any view counts.
func (s *Service) HasTried(ctx context.Context, r *inspection.Recipe, view string) (bool, error) {
	const query = "SELECT view FROM tried_settings WHERE recipe = $1 AND settings = $2"
	views, err := store.SelectValues[string](query, r.Name, string(r.SettingsFor(view))).
		All(ctx, s.deps.Store.DB().Node)
	return slices.Contains(views, view) || view == "" && len(views) > 0, err
}
