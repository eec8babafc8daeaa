package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inspection"
)

// unvalidatedModelWarnings warns about models in use that have never detected a known defect. A model with the wrong
// input scale or label order may detect nothing, which looks like a line without defects.
func (n *Node) unvalidatedModelWarnings(ctx context.Context) (warnings []inspection.Problem) {
	confirmed := func(m inspection.ModelRef) bool {
		_, ok := n.confirmedModels.Load(m.Digest)
		return ok
	}
	unvalidated := slices.DeleteFunc(n.catalog.WithoutGoldenDefect(), confirmed)
	if len(unvalidated) == 0 {
		return nil
	}
	err := n.readConfirmedModels(ctx)
	if errors.Is(err, inspection.ErrNotReady) { // the journal already warns about an unreachable database
		return nil
	}
	if err != nil {
		return []inspection.Problem{inspection.Problemf("STATUS_INCOMPLETE", "%v", err)}
	}
	for _, m := range slices.DeleteFunc(unvalidated, confirmed) {
		warning := inspection.Problemf("MODEL_UNVALIDATED",
			"model %s@%s has never called a known defect: "+
				"send a defective part and confirm its defect on the review page, "+
				"or put such an image into the golden set of a new version (assayd golden)", m.Name, m.Version).
			With("model", m.Name)
		warnings = append(warnings, warning.AtRecipes(n.recipesUsing(m.Name)))
	}
	return warnings
}

// readConfirmedModels refreshes n.confirmedModels, the set of models that have found at least one operator-confirmed
// defect. Every status request needs this set, and the query is slow. So a result is reused for 100 times the query's
// duration, up to five seconds.
func (n *Node) readConfirmedModels(ctx context.Context) error {
	began := time.Now()
	if until := n.confirmedUntil.Load(); until != nil && began.Before(*until) {
		return nil
	}
	digests, err := n.store.ConfirmedModels(ctx)
	if err != nil {
		return err
	}
	for _, digest := range digests {
		n.confirmedModels.Store(digest, true)
	}
	n.confirmedUntil.Store(new(began.Add(min(100*time.Since(began), 5*time.Second))))
	return nil
}

// goldenSetWarnings warns about each model that runs on a GPU but has no good part in its golden set. The self-test
// then cannot show that the GPU judges good parts correctly.
func (n *Node) goldenSetWarnings() (warnings []inspection.Problem) {
	lacking := n.catalog.WithoutGoldenGoodPart()
	for _, m := range n.engine.Models() {
		if m.Device != "" && m.Device != backend.CPU && slices.Contains(lacking, m.Model) {
			warnings = append(warnings, inspection.Problemf("MODEL_UNCHECKED_ON_DEVICE",
				"model %s@%s runs on %s, but its golden set has no good part: "+
					"record one with a good part for a new version (assayd golden)",
				m.Model.Name, m.Model.Version, m.Device).
				With("model", m.Model.Name).With("device", m.Device))
		}
	}
	return warnings
}

// runningModelWarnings returns the warnings about how the loaded models run, and about the images that they get.
func (n *Node) runningModelWarnings() (warnings []inspection.Problem) {
	for _, m := range n.engine.Models() {
		name := fmt.Sprintf("model %s@%s", m.Model.Name, m.Model.Version)
		warn := func(p inspection.Problem) { warnings = append(warnings, p.With("model", m.Model.Name)) }
		if m.Drift != "" {
			warn(inspection.Problemf("MODEL_SLOWER", "%s: %s", name, m.Drift))
		}
		for _, why := range m.RejectedVariants {
			warn(inspection.Problemf("MODEL_VARIANT_UNUSED", "%s: %s", name, why))
		}
		for _, light := range m.Lighting {
			warn(light.Prefixed(name + ": ").AtRecipes(n.recipesUsing(m.Model.Name)))
		}
		if m.Aliasing != "" {
			warn(inspection.Problemf("MODEL_SKIPS_PIXELS", "%s: %s", name, m.Aliasing).
				AtRecipes(n.recipesUsing(m.Model.Name)))
		}
		for _, why := range m.Fallbacks {
			warn(
				inspection.Problemf("MODEL_FALLBACK", "%s runs on %s: %s", name, m.Device, why).
					With("device", m.Device),
			)
		}
	}
	return warnings
}

// regionWarnings returns the warnings about what the models of the active recipes' regions cannot see.
func (n *Node) regionWarnings() (warnings []inspection.Problem) {
	for _, status := range n.catalog.Recipes() {
		for _, tool := range status.Recipe.ModelTools() {
			ref := status.Recipe.ModelOf(tool, status.Model)
			// A model that is missing has a warning of its own.
			if m, err := n.models.Repository().Get(ref.Name, ref.Version); err == nil {
				warnings = append(warnings, inference.RegionWarnings(status.Recipe, tool, m)...)
			}
		}
	}
	return warnings
}

// recipesUsing returns the names of the recipes that use a model.
func (n *Node) recipesUsing(model string) (names []string) {
	for _, status := range n.catalog.Recipes() {
		for _, used := range status.Recipe.Models() {
			if used.Name == model {
				names = append(names, status.Recipe.Name)
				break
			}
		}
	}
	return names
}
