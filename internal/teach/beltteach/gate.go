package beltteach

import (
	"context"
	"fmt"
	"image"
	"reflect"
	"slices"
	"strconv"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/capture/belt"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// maxCachedCounts limits Service.clipCounts.
const maxCachedCounts = 256

// LostParts returns the gate's objection to a draft whose belt records fewer parts of the product's clip than the belt
// did when it was taught. It does not object to a loss that the active version has too.
func (s *Service) LostParts(ctx context.Context, e draft.Effect) ([]inspection.Problem, error) {
	active, proposed := pinnedBelt(e.Active), pinnedBelt(e.Draft)
	if reflect.DeepEqual(active, proposed) {
		return nil, nil
	}
	for _, m := range s.modelsWithClip(e.Draft.Recipe.Name, active, proposed) {
		got, wanted, err := s.countClipOf(ctx, m, proposed)
		if err == nil && got < wanted && active != nil && m.Ref.Label() != labelOf(proposed) {
			var before int
			before, _, err = s.countClipOf(ctx, m, active)
			wanted = min(wanted, before)
		}
		if err != nil {
			return nil, fmt.Errorf("test the belt on the clip of %s: %w", m.Ref.Label(), err)
		}
		if got < wanted {
			p := inspection.Problemf("GATE_BELT_LOSES_PARTS",
				"would record only %d of the %d parts in the belt's clip, so parts would pass without a record "+
					"(check the belt's detector, box, direction, line, speed and image limits)", got, wanted)
			return []inspection.Problem{p.With("recorded", got).With("parts", wanted)}, nil
		}
	}
	return nil, nil
}

// pinnedBelt returns a version's belt with the exact version of its detector, or nil.
func pinnedBelt(v draft.ResolvedRecipe) *inspection.Belt {
	if v.Recipe == nil || v.Recipe.Belt == nil {
		return nil
	}
	b := *v.Recipe.Belt
	if members, at := v.Model.Members(), slices.Index(v.Recipe.Models(), b.Detector); at < len(members) {
		b.Detector.Version = members[at].Version
	}
	return &b
}

func labelOf(b *inspection.Belt) string {
	if b == nil {
		return ""
	}
	return b.Detector.String()
}

// modelsWithClip returns the belts' detectors that have a clip. If both are imported, it returns the newest detector that
// was taught for the product.
func (s *Service) modelsWithClip(product string, belts ...*inspection.Belt) (found []*models.Model) {
	var newest *models.Model
	newestNumber := 0
	for _, entry := range s.deps.Models.List() {
		m := entry.Model
		if m == nil || m.Manifest.Training.BeltClip == "" {
			continue
		}
		if slices.ContainsFunc(belts, func(b *inspection.Belt) bool { return labelOf(b) == m.Ref.Label() }) {
			found = append(found, m)
		}
		if number, _ := strconv.Atoi(entry.Version); entry.Name == teach.BeltModel(product) && number > newestNumber {
			newest, newestNumber = m, number
		}
	}
	if found == nil && newest != nil {
		return []*models.Model{newest}
	}
	return found
}

// countClipOf returns how many parts belt b records in a model's clip, and how many the clip has. The belt may be nil.
func (s *Service) countClipOf(ctx context.Context, m *models.Model, b *inspection.Belt) (got, parts int, _ error) {
	file, err := m.File(m.Manifest.Training.BeltClip)
	if err != nil {
		return 0, 0, err
	}
	c, err := decodeClip(file)
	if err != nil {
		return 0, 0, err
	}
	if b == nil {
		return 0, c.Parts, nil
	}
	detector, err := s.deps.Models.Get(b.Detector.Name, b.Detector.Version)
	if err != nil {
		return 0, 0, err
	}
	key := m.Ref.Digest + detector.Ref.Digest + recipe.BeltYAML(b)
	s.mu.Lock()
	got, isKnown := s.clipCounts[key]
	s.mu.Unlock()
	if isKnown {
		return got, c.Parts, nil
	}
	if got, err = s.countParts(ctx, *b, c); err != nil {
		return 0, 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.clipCounts) == maxCachedCounts {
		clear(s.clipCounts)
	}
	s.clipCounts[key] = got
	return got, c.Parts, nil
}

// countParts returns the number of parts to which a belt gives a window in a clip.
func (s *Service) countParts(ctx context.Context, b inspection.Belt, c *clip) (n int, _ error) {
	if b.FrameSize != (inspection.Size{Width: c.Size[0], Height: c.Size[1]}) {
		return 0, nil // The camera agent refuses frames of another size.
	}
	find, unload, err := s.loadDetector(ctx, b)
	if err != nil {
		return 0, err
	}
	defer unload()
	err = belt.Replay(ctx, c.source(), scaled(b, c.Scale), find, func(step belt.Step) error {
		n += len(step.Parts)
		return nil
	})
	return n, err
}

// scaled returns the belt for frames that are shrunk by the given factor. The small frames stay the same.
func scaled(b inspection.Belt, factor float64) *inspection.Belt {
	point := func(p image.Point) image.Point {
		return image.Pt(round(factor*float64(p.X)), round(factor*float64(p.Y)))
	}
	for _, s := range []*inspection.Size{&b.FrameSize, &b.PartSize, &b.WindowSize} {
		*s = recipe.ShrunkSize(image.Rect(0, 0, s.Width, s.Height), factor)
	}
	b.Box = image.Rectangle{Min: point(b.Box.Min), Max: point(b.Box.Max)}
	b.Line *= factor
	b.MaxSpeed *= factor
	return &b
}
