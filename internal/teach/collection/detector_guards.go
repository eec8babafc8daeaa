package collection

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
)

// fitGuards writes the guards of each detector of parts that teaching has just given new images. That is the taught model
// itself, or the finder whose objects that model checks. A count also gets its counts.
func (d Deps) fitGuards(ctx context.Context, made *teach.Taught, taught *inspection.Recipe, req teach.Request) error {
	tools := guardedTools(taught, req.Name)
	if len(tools) == 0 || made.Model.Name == "" {
		return nil
	}
	// The guards depend on the sizes that teaching has written into the text.
	r, err := recipe.ParseRules(taught.Name, made.Recipe.YAML)
	if err != nil {
		return err
	}
	r.Digest = taught.Digest
	r.Reference = taught.Reference
	req.Versions = append(
		slices.Clip(req.Versions),
		inspection.ModelSelector{Name: req.Name, Version: made.Model.Version},
	)
	var confused [][2]string
	for _, pair := range made.Detector.GetConfused() {
		confused = append(confused, [2]string{pair.GetFirst(), pair.GetSecond()})
	}
	for _, tool := range tools {
		guards, err := d.Learner.FitGuards(ctx, r, tool, req, confused)
		if err != nil {
			return err
		}
		if guards.Rules.Background == nil && made.Detector == nil {
			continue
		}
		if guards.Rules.Background == nil {
			return fmt.Errorf("%w: the detector of tool %q can judge none of its images: check the recipe's image size",
				inspection.ErrRefused, tool)
		}
		if made.Recipe.YAML, err = recipe.SetGuards(made.Recipe.YAML, tool, guards.Rules); err != nil {
			return fmt.Errorf("%w: the guards of the detector cannot be written into the recipe (%s): "+
				"write its key objects without anchors and aliases, and teach again", inspection.ErrRefused, err.Error())
		}
		var classes []string
		if r.Tool(tool).Detector == inspection.DetectorCount && made.Detector != nil {
			classes = slices.Sorted(maps.Keys(made.Detector.GetClasses()))
			_, notActive := d.Models.Get(req.Name, "")
			p := countProposal{made: made, tool: tool, seen: guards.Counts, confused: confused}
			if err := p.write(r.Tool(tool), req.Base, notActive != nil); err != nil {
				return err
			}
		}
		// A check of the objects does not repeat what teaching their finder has said.
		old := r.Tool(tool).Objects.Background
		isNews := made.Detector != nil || old == nil || old.ForeignContrast > 0
		if note := uncheckedNote(guards.Rules, classes); note != "" && isNews {
			made.Notes = slices.Concat([]string{note}, made.Notes)
		}
	}
	return nil
}

// guardedTools returns the tools of the detectors of parts that have the named model, or that hand their objects to it.
func guardedTools(r *inspection.Recipe, model string) []string {
	return slices.DeleteFunc(r.ModelTools(), func(tool string) bool {
		checksItsObjects := func(g inspection.Region) bool {
			return g.Each != nil && r.Tool(g.Tool).Model.Name == model && r.FinderOf(g).Tool == tool
		}
		t := r.Tool(tool)
		isOwn := t.Model.Name == model
		isFinder := t.Detector == inspection.DetectorFinder && slices.ContainsFunc(r.Regions, checksItsObjects)
		return !t.Detector.LearnsParts() || !isOwn && !isFinder
	})
}

// uncheckedNote returns a sentence that names the guards which teaching has left off, or "" if there are none. The
// classes are those of a count.
func uncheckedNote(rules inspection.DetectorRules, classes []string) string {
	var gaps []string
	if rules.Background.ForeignContrast == 0 {
		gaps = append(gaps, "foreign objects or broken parts, because the background is not plain")
	}
	for _, guard := range []struct {
		measure inspection.ObjectMeasure
		name    string
	}{{inspection.MeasureLength, "size"}, {inspection.MeasureGreyLevel, "grey level"}} {
		lacking := slices.DeleteFunc(slices.Clone(classes), func(class string) bool {
			_, isLimited := rules.RangesOf(class).Limits[guard.measure]
			return isLimited
		})
		if len(lacking) > 0 {
			gaps = append(gaps, fmt.Sprintf("a wrong %s of %s, because the images differ too much or are too few",
				guard.name, strings.Join(lacking, ", ")))
		}
	}
	if len(gaps) == 0 {
		return ""
	}
	return "Warning: the detector does not check for " + strings.Join(gaps, "; nor for ")
}
