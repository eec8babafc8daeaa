package editor

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/autolimit"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// maxChoosing is how many good images, and how many bad images, choose the settings.
	maxChoosing = 40
	// maxChoosingBytes limits the decoded pixels that are kept, once there are enough images to choose at all.
	maxChoosingBytes = 512 << 20
)

// labelledImage is one image of a request to fit settings.
type labelledImage struct {
	*assayv1.LabelledImage
	testSet string
	file    *formats.File    // file is nil for an item or a result.
	like    inspection.Frame // like contains what the request states about the frame.
}

func (s handlers) fitSettings(
	r *http.Request,
	m *assayv1.FitSettingsRequest,
	files api.FormFiles,
) (*assayv1.FitSettingsResponse, error) {
	edited, err := EditedDraft(files, m.GetEdited())
	if err != nil {
		return nil, err
	}
	images, err := toLabelledImages(m, files.Images)
	if err != nil {
		return nil, err
	}
	return api.AbortOnDrain(r.Context(), s.Drain, func(ctx context.Context) (*assayv1.FitSettingsResponse, error) {
		return s.trials.fit(ctx, edited, []byte(m.GetEdited().GetYaml()), images, m.GetKeepEdges())
	})
}

func toLabelledImages(m *assayv1.FitSettingsRequest, files []formats.File) (all []labelledImage, _ error) {
	for i, given := range m.GetImages() {
		im := labelledImage{LabelledImage: given, testSet: m.GetTestSet()}
		im.like = inspection.Frame{View: given.GetView(), Reference: given.GetReference()}
		err := errors.Join(validateFrameNames(im.like), inspection.ValidName("test_set", im.testSet))
		switch id := cmp.Or(im.GetItem(), im.GetResult()); {
		case im.GetItem() != "" && im.GetResult() != "", id == "" && len(files) == 0:
			err = fmt.Errorf("%w: give exactly one of item, result and an uploaded file", inspection.ErrInvalid)
		case id == "":
			im.file = &files[0]
			files = files[1:]
		default:
			err = errors.Join(err, api.ValidateID(inspection.ResultID(id)))
		}
		if err = errors.Join(err, setOptics(&im.like, m.GetOptics())); err != nil {
			return nil, fmt.Errorf("images[%d]: %w", i, err)
		}
		all = append(all, im)
	}
	if len(files) > 0 {
		return nil, fmt.Errorf(
			"%w: %d files have no label: give each an entry in images",
			inspection.ErrInvalid,
			len(files),
		)
	}
	return all, nil
}

// shortID returns the name that the image has in inspection.Recipe.FittedTo. A file has the ID that it would get in a
// test set, or none if it cannot be read.
func (im labelledImage) shortID() string {
	if im.file == nil {
		return inspection.ShortID(cmp.Or(im.GetItem(), im.GetResult()))
	}
	image, err := im.file.Image()
	if err != nil {
		return ""
	}
	return inspection.ShortID(fmt.Sprintf("%.16x", sha256.Sum256(image.Data.Bytes())))
}

// fit lets the labelled images choose the settings that the edited recipe, whose YAML is `text`, marks as proposed.
func (s *Service) fit(
	ctx context.Context,
	edited draft.Request,
	text []byte,
	labelled []labelledImage,
	keepEdges []string,
) (*assayv1.FitSettingsResponse, error) {
	resolved, _, err := s.deps.Catalog.Unsaved(ctx, edited)
	if err != nil {
		return nil, err
	}
	checks, err := autolimit.ChecksOf(resolved.Recipe, text)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
	}
	for i, c := range checks {
		checks[i].KeepsEdges = slices.Contains(keepEdges, c.Name)
	}
	resp := &assayv1.FitSettingsResponse{ShortIds: proto.MapSlice(labelled, labelledImage.shortID)}
	if !slices.ContainsFunc(checks, autolimit.Check.CanFit) {
		return resp, nil
	}
	select {
	case s.fitting <- struct{}{}:
		defer func() { <-s.fitting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	images, indices, err := s.inspectLabelled(ctx, edited, labelled)
	if err != nil {
		return nil, err
	}
	err = s.atLowPriority(ctx, func() error {
		choices, compared, err := autolimit.Fit(ctx, resolved.Recipe, checks, images)
		for _, choice := range choices {
			resp.Tools = append(resp.Tools, fromChoice(choice, images, indices))
		}
		if compared {
			resp.Images = slices.Sorted(slices.Values(indices))
		}
		return err
	})
	return resp, err
}

// inspectLabelled returns the images that choose, with their indices in `labelled`. It passes over an image that is
// gone or that the recipe refuses as a whole, because no setting of a tool would change that image's verdict.
func (s *Service) inspectLabelled(
	ctx context.Context,
	edited draft.Request,
	labelled []labelledImage,
) (images []autolimit.Image, indices []int32, _ error) {
	bytes := 0
	for _, i := range inChoosingOrder(labelled) {
		if bytes > maxChoosingBytes && len(images) >= 2*autolimit.MinParts {
			break
		}
		seen := &inspection.Trial{Colour: true}
		j, view, err := s.tryLabelled(ctx, edited, labelled[i], seen)
		if errors.Is(err, inspection.ErrNotFound) || errors.Is(err, inspection.ErrImage) ||
			errors.Is(err, inspection.ErrReduced) {
			continue
		}
		if err != nil {
			return nil, nil, fmt.Errorf("images[%d]: %w", i, err)
		}
		if _, accepted := (&inspection.Result{Judgements: []inspection.Judgement{j}}).AcceptedJudgement(); !accepted {
			continue
		}
		frameBytes := 0 // All regions share one copy of the frame.
		for _, g := range seen.Regions {
			frameBytes = max(frameBytes, len(g.Crop.Pixels.Bytes))
		}
		bytes += frameBytes
		indices = append(indices, int32(i))
		images = append(images, autolimit.Image{
			Bad:     labelled[i].GetBad(),
			View:    view,
			Facts:   j.Facts,
			Regions: seen.Regions,
			Results: j.Regions,
		})
	}
	return images, indices, nil
}

// inChoosingOrder returns the indices of up to maxChoosing good and as many bad images. They are evenly spaced, because
// neighbours often show the same fault. Good and bad images alternate, so that a lack of memory costs both alike.
func inChoosingOrder(labelled []labelledImage) (order []int) {
	var good, bad []int
	for i, im := range labelled {
		if im.GetBad() {
			bad = append(bad, i)
		} else if !im.GetCleared() {
			good = append(good, i)
		}
	}
	for n := range maxChoosing {
		for _, group := range [][]int{good, bad} {
			if n < len(group) {
				order = append(order, group[n*len(group)/min(len(group), maxChoosing)])
			}
		}
	}
	return order
}

// tryLabelled calls Try for one image, and also returns the view that the image shows.
func (s *Service) tryLabelled(
	ctx context.Context,
	edited draft.Request,
	im labelledImage,
	seen *inspection.Trial,
) (j inspection.Judgement, view string, err error) {
	f := im.like
	switch {
	case im.file != nil:
		f.Image, err = im.file.Image()
	case im.GetItem() != "":
		f, err = s.itemFrame(ctx, im.testSet, im.GetItem(), f)
	default:
		f = inspection.Frame{} // A recorded frame states its own view and camera.
	}
	if err == nil {
		j, _, err = s.Try(ctx, edited, &f, inspection.ResultID(im.GetResult()), seen)
	}
	return j, f.View, err
}

// fromChoice converts a choice that was made on `images`, whose indices in the request are `indices`.
func fromChoice(c autolimit.Choice, images []autolimit.Image, indices []int32) *assayv1.FittedSettings {
	fromOutcome := func(o autolimit.Outcome) *assayv1.FitOutcome {
		return &assayv1.FitOutcome{
			UnmeasuredGood: proto.FromInt(o.UnmeasuredGood),
			StoppedGood:    proto.FromInt(o.StoppedGood),
			StoppedBad:     proto.FromInt(o.StoppedBad),
			Escapes:        proto.FromInt(o.Escapes),
		}
	}
	patch, _ := json.Marshal(c.Patch) // The patch was decoded from JSON.
	m := &assayv1.FittedSettings{
		Tool:   c.Tool,
		Patch:  string(patch),
		Before: fromOutcome(c.Before),
		After:  fromOutcome(c.After),
	}
	if move := c.Move; move != nil {
		m.Move = &assayv1.EdgeMove{
			Image:  indices[move.Image],
			Width:  proto.FromInt(images[move.Image].Facts.Width),
			Height: proto.FromInt(images[move.Image].Facts.Height),
			Before: proto.MapSlice(move.Before, proto.FromEdge),
			After:  proto.MapSlice(move.After, proto.FromEdge),
		}
	}
	return m
}
