package learn

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/models"
)

// tools returns the names of the tools in r that use p's model. If r has no tools, and so applies the model to the
// whole frame, it returns []string{""}.
func (p product) tools(r *inspection.Recipe) []string {
	return slices.DeleteFunc(r.ModelTools(), func(name string) bool {
		return name != "" && r.Tools[name].Model.Name != p.model.Ref.Name
	})
}

// examplesOf converts a result to training examples: either the whole frame, or one crop for each region that the model
// inspects. The argument `part` contains all reviewed results of the same physical part.
func (p product) examplesOf(r inspection.Result, part ...inspection.Result) []frame {
	whole := newFrame(r, p.noRead, part...)
	recipe := p.recipes[r.Frame.Recipe]
	decided := truth.Regions(r)
	var crops []frame
	// The recipe is gone, so this frame cannot be used for training. Still return its labelled regions, marked as
	// unusable, because a label may contradict an image that the model was already trained on.
	if recipe == nil && len(decided) > 0 {
		whole.usable = false
		for _, d := range decided {
			if d.Model.Name == p.model.Ref.Name {
				crops = append(crops, cropOf(whole, d.Name, d.Crop, decided))
			}
		}
		return crops
	}
	if recipe == nil || len(recipe.Tools) == 0 {
		return []frame{whole}
	}
	for _, g := range recipe.ToolRegions(r.Frame.View) {
		if slices.Contains(p.tools(recipe), g.Tool) {
			crops = append(crops, cropOf(whole, g.Name, inspection.BoxOf(g.Rect()), decided))
		}
	}
	return crops
}

// cropOf returns the labelled training example for one region of a frame. The argument `decided` lists the regions as
// they were at inspection time, with the dispositions.
func cropOf(whole frame, region string, crop inspection.Box, decided []truth.Region) frame {
	f := whole
	f.Region = region
	f.boxes = nil
	f.class = ""
	at := slices.IndexFunc(decided, func(d truth.Region) bool { return d.Name == region })
	if at >= 0 {
		f.called = decided[at].Verdict != inspection.Pass
	}
	if whole.label == good && at >= 0 && decided[at].Truth != inspection.TruthGood {
		// The operator only dismissed a defect reported by a different tool, and may never have looked at this region.
		// Do not treat the region as good.
		f.label = undecided
	}
	if whole.label != defective {
		return f
	}
	// The frame is defective, but this region was added or moved after the frame was inspected. We cannot tell whether
	// the defect lies inside it.
	if at < 0 || decided[at].Crop != crop {
		f.label = disputed
		return f
	}
	switch d := decided[at]; {
	case d.Truth == inspection.TruthDefective:
		var decisions []inspection.Disposition
		for _, defect := range d.Defects {
			decisions = append(decisions, defect.By)
			// A count defect (a wrong number of objects) has the whole region as its box, which is useless for
			// training.
			if defect.Count == nil {
				f.boxes = append(f.boxes, defect.Box)
			}
		}
		f.class = namedClass(decisions)
	case d.Truth == inspection.TruthGood:
		f.label = good
	case !d.Suspect:
		f.label = undecided
	case f.called && countCalled(decided) == 1:
		f.presumed = true
	default:
		f.label = disputed
	}
	return f
}

func countCalled(regions []truth.Region) (n int) {
	for _, g := range regions {
		if g.Verdict != inspection.Pass {
			n++
		}
	}
	return n
}

// examplesOfFile splits an uploaded image into training examples, one for each region that the model inspects. If there
// are several regions and the part is bad, the name of the image's folder has to say which region has the defect.
func (p product) examplesOfFile(whole frame) ([]frame, error) {
	recipe := p.recipes[whole.Recipe]
	regions := recipe.ToolRegions("")
	folders := strings.Split(filepath.ToSlash(filepath.Dir(whole.file)), "/")
	folder := folders[len(folders)-1]
	named := slices.DeleteFunc(slices.Clone(regions), func(g inspection.Region) bool { return g.Name != folder })
	// A file such as scratch/1.png probably shows a defect. The client may still have labelled it good, because it does
	// not know the class and region names. Refuse such a file.
	isDefectFolder := len(named) > 0 && len(regions) > 1 || slices.Contains(p.model.Manifest.Labels, folder)
	if whole.label == good && isDefectFolder && !slices.ContainsFunc(folders, models.IsGoodLabel) {
		return nil, fmt.Errorf("%w: %s would be learned as good, but %s is a class or a region: "+
			"name a folder that contains good/ or defect/", inspection.ErrInvalid, whole.file, folder)
	}
	if len(recipe.Tools) == 0 {
		return []frame{whole}, nil
	}
	if whole.label == defective && len(regions) > 1 {
		regions = named
	}
	if len(regions) == 0 {
		return nil, fmt.Errorf("%w: recipe %s has no region for %s: put a defect into CLASS/REGION/. "+
			"Regions of one view learn only from decisions", inspection.ErrInvalid, recipe.Name, whole.file)
	}
	var crops []frame
	for _, g := range regions {
		if slices.Contains(p.tools(recipe), g.Tool) {
			f := whole
			f.Region = g.Name
			f.file += "#" + g.Name
			crops = append(crops, f)
		}
	}
	return crops, nil
}
