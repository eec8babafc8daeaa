package learn

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// restrict keeps only the images that the request names, if it names any. The notes name the images for teaching that
// the request has passed over, and those of the request that are not for teaching.
func (p NewProduct) restrict(items []inspection.TestItem) (named []inspection.TestItem, notes []string, _ error) {
	if len(p.Only) == 0 {
		return items, nil, nil
	}
	isFound := map[string]bool{}
	for _, id := range p.Only {
		isFound[id] = false
	}
	leftOut := omissions{}
	for _, it := range items {
		_, isNamed := isFound[it.ID]
		if isNamed {
			isFound[it.ID] = true
			named = append(named, it)
		}
		switch isForTeaching := it.Use == inspection.UseTeaching; {
		case isNamed && !isForTeaching:
			leftOut.add("the collection has the image only for testing", it.Name())
		case !isNamed && isForTeaching:
			leftOut.add("the image was in the collection already, and was not given this time", it.Name())
		}
	}
	if at := slices.IndexFunc(p.Only, func(id string) bool { return !isFound[id] }); at >= 0 {
		return nil, nil, fmt.Errorf("%w: the collection has no image %.40q: add it first",
			inspection.ErrInvalid, p.Only[at])
	}
	return named, leftOut.notes(), nil
}

// inTeachingOrder sorts files by their names, and puts recorded frames after them in the order of their capture. A model
// depends on the order of its images, so that order must not depend on when a file was uploaded, or from which folder.
func inTeachingOrder(items []inspection.TestItem) []inspection.TestItem {
	return slices.SortedFunc(slices.Values(items), func(a, b inspection.TestItem) int {
		return cmp.Or(
			cmp.Compare(len(a.Result), len(b.Result)), // A file has no result.
			cmp.Compare(path.Base(a.File), path.Base(b.File)),
			a.Frame.CapturedAt.Compare(b.Frame.CapturedAt),
			cmp.Compare(a.ID, b.ID),
		)
	})
}

// samples converts the images of a collection to frames, whose IDs are the images' names. It also returns a Source that
// loads the images.
func (s *Service) samples(items []inspection.TestItem) (frames []frame, _ worker.Source) {
	images := map[string]inspection.ImageInfo{}
	for _, it := range items {
		key := it.Name()
		for n := 2; images[key].SHA256 != ""; n++ { // Files from different folders may have the same name.
			key = fmt.Sprintf("%s (%d)", it.Name(), n)
		}
		images[key] = it.Image
		frames = append(frames, itemSample(it, key))
	}
	return frames, func(ctx context.Context, key string) (inspection.Image, error) {
		return s.deps.TestSets.Image(ctx, images[key])
	}
}

// addSamples adds a training example to the task for each frame, or for each region that the model inspects. It also
// records which frames show the same physical part.
func addSamples(t *worker.TrainTask, frames []frame) {
	parts := partGroups{}
	for _, f := range frames {
		parts.join(string(f.ID), f.part)
	}
	t.Parts = map[string]string{}
	for i, f := range frames {
		regions := []string{""}
		if t.For != nil {
			f.Recipe = t.For.Name
			regions = regionsOf(t.For, t.Model, f.View)
		}
		for _, f.Region = range regions {
			t.Parts[f.Key()] = parts.find(string(f.ID))
			t.New = append(t.New, worker.Example{Frame: f.Frame, Origin: f.origin(), Image: i, Selected: f.called})
		}
	}
}
