package collection

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (s handlers) WidenLimits(
	ctx context.Context,
	r *assayv1.WidenLimitsRequest,
) (*assayv1.WidenLimitsResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	if err := api.ValidateAuthor(by, ""); err != nil {
		return nil, err
	}
	for _, key := range r.GetKeep() {
		if _, known := margins[key]; !known {
			return nil, fmt.Errorf("%w: %.80q is no limit that could be widened: name one of %q",
				inspection.ErrInvalid, key, slices.Sorted(maps.Keys(margins)))
		}
	}
	return api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.WidenLimitsResponse, error) {
		tested, err := s.deps.evaluateLabelled(ctx, r, by)
		if err != nil {
			return nil, err
		}
		offer, text, err := s.deps.offerLimits(ctx, tested, r.GetKeep())
		if err != nil || r.GetAccept() == "" {
			return offer, err
		}
		if r.GetAccept() != offer.GetOffer() {
			return nil, fmt.Errorf("%w: the images or the recipe have changed since that offer: look at the new one",
				inspection.ErrStale)
		}
		keys := proto.MapSlice(offer.GetLimits(), (*assayv1.WiderLimit).GetKey)
		change := draft.Amendment{YAML: text, By: by, Reason: "widened for good images: " + strings.Join(keys, ", ")}
		d, err := s.deps.Catalog.Amend(ctx, tested.version, change)
		offer.Draft = d.ID
		return offer, err
	})
}

// offerLimits returns the limits that would admit the refused good images, with the bad images that would then
// pass. It also returns the recipe's text with those limits.
func (d Deps) offerLimits(
	ctx context.Context,
	tested result,
	keep []string,
) (offer *assayv1.WidenLimitsResponse, text []byte, _ error) {
	refused, err := d.measureRefused(ctx, tested)
	if err != nil {
		return nil, nil, err
	}
	limits, stillRefused := proposeLimits(refused, keep)
	offer = &assayv1.WidenLimitsResponse{StillRefused: stillRefused}
	if len(limits) == 0 {
		return offer, nil, nil
	}
	text = tested.version.Source.Body
	for _, key := range slices.Sorted(maps.Keys(limits)) {
		l := limits[key]
		if text, err = recipe.SetLimit(text, key, l.to.numbers()...); err != nil {
			return nil, nil, fmt.Errorf("%w: %w: set %s to %v by hand", inspection.ErrRefused, err, key, l.to.numbers())
		}
		offer.Limits = append(offer.Limits,
			&assayv1.WiderLimit{Key: key, From: l.from.numbers(), To: l.to.numbers(), Images: l.images})
	}
	if offer.WouldPass, err = d.wouldPass(ctx, tested, text); err != nil {
		return nil, nil, err
	}
	offer.Offer = fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, text, offer.GetWouldPass())))
	// A reduced image can be judged only with the locator's settings under which it was kept.
	if len(limits[areaPx].images)+len(limits[lengthPx].images) > 0 {
		for _, im := range tested.images {
			if im.item.Image.Format == inspection.FormatReduced && im.kept.Draft != nil {
				offer.ReducedImages++
			}
		}
		v := tested.version
		req := replay.RequestFor(v.Draft.ID, draft.Effect{Draft: v.ResolvedRecipe})
		offer.ReducedFrames, err = d.Replays.JudgeableReduced(ctx, req)
	}
	return offer, text, err
}

// measureRefused returns the good images that the version refuses. An image has no measurements if it would be refused
// with any limits, for example because it has the wrong size or shows a further object.
func (d Deps) measureRefused(ctx context.Context, tested result) (refused []refusedImage, _ error) {
	// Unlike the recipe of a version, this one has the pixels of its templates.
	resolved, _, err := d.Catalog.Unsaved(ctx, asEdited(tested.version))
	if err != nil {
		return nil, err
	}
	r := resolved.Recipe
	cutter, err := locate.NewCutter(r.Reference)
	if err != nil {
		return nil, err
	}
	defer cutter.Close()
	for _, im := range tested.refused(inspection.TruthGood) {
		j := im.kept.Draft
		var all []measurement
		switch size, _ := r.SizeOf(im.item.Frame.View); {
		case j.Facts == nil || r.Reference.Align.Locates() && j.Facts.Pose == nil:
		case size != inspection.Size{} && size != inspection.Size{Width: j.Facts.Width, Height: j.Facts.Height}:
		case !j.Misshapen():
			all = imageMeasurements(r.Image, *j.Facts)
		case hasOneSizeRange(r.Reference) && im.item.Image.Format != inspection.FormatReduced:
			frame, err := d.Sets.Image(ctx, im.item.Image)
			if err != nil {
				return nil, fmt.Errorf("image %s: %w", im.item.Name(), err)
			}
			switch area, length, err := cutter.MeasureSilhouette(frame, im.item.Frame.ReferenceKey()); {
			case errors.Is(err, inspection.ErrNotLocated), errors.Is(err, locate.ErrLength):
			case err != nil:
				return nil, fmt.Errorf("image %s: %w", im.item.Name(), err)
			case area.Value > maxSizeRatio*area.Limits[0]: // These may be two parts that only the length refuses.
			default:
				all = imageMeasurements(r.Image, *j.Facts)
				all = append(all, sizeMeasurement(areaPx, area), sizeMeasurement(lengthPx, length))
			}
		}
		isWithin := func(m measurement) bool { return m.limit.has(m.value) }
		refused = append(refused, refusedImage{im.item.ID, slices.DeleteFunc(all, isWithin)})
	}
	return refused, nil
}

// hasOneSizeRange reports whether the same limits of a silhouette apply to every frame. If a recipe states no limits,
// each template has its own, which a stated limit would replace.
func hasOneSizeRange(ref inspection.ReferenceSpec) bool {
	isStated := ref.AreaPx[1] > 0 && ref.LengthPx[1] > 0
	return ref.Align == inspection.AlignSilhouette && (isStated || len(ref.Templates) == 1)
}

// wouldPass returns the IDs of the bad images that are refused now, but that the recipe with the given text would pass.
// A taught image also counts if only its held-out score passes, because the next such part is new to the model.
func (d Deps) wouldPass(ctx context.Context, tested result, text []byte) (ids []string, _ error) {
	widened := tested.version
	widened.Source.Body = text
	for _, im := range tested.refused(inspection.TruthDefective) {
		f := im.item.Frame
		f.Recipe = ""
		var err error
		if f.Image, err = d.Sets.Image(ctx, im.item.Image); err != nil {
			return nil, fmt.Errorf("image %s: %w", im.item.Name(), err)
		}
		j, r, err := d.Trials.Try(ctx, asEdited(widened), &f, "", nil)
		if errors.Is(err, inspection.ErrReduced) {
			continue // The offer counts this image among those that can no longer be judged.
		}
		if err != nil {
			return nil, fmt.Errorf("image %s: %w", im.item.Name(), err)
		}
		heldOut := thresholds.NewScorer(r).Score(f.View, j, im.heldOut)
		if j.Verdict == inspection.Pass || heldOut.Verdict == inspection.Pass {
			ids = append(ids, im.item.ID)
		}
	}
	slices.Sort(ids)
	return ids, nil
}
