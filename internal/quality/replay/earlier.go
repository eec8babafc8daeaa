package replay

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// earlierOutcomes looks through up to searchedReplays earlier replays, and reuses the results of at most reusedReplays.
const (
	searchedReplays = 50
	reusedReplays   = 3
)

// outcomes maps test item IDs to their judged images.
type outcomes map[string]ReplayImage

// earlierOutcomes returns the results of earlier replays of the same draft and test set, so that r can skip the images
// already judged. This applies only to release checks. On a busy line, such a check may time out and be retried with a
// test set that has grown. If every retry started from scratch, the check might never finish.
func (s *Service) earlierOutcomes(ctx context.Context, r Replay) (outcomes, error) {
	known := outcomes{}
	if r.Purpose != ForRelease || r.TestSet == "" {
		return known, nil
	}
	all, err := s.List(
		ctx,
		Query{Recipe: r.Recipe(), DraftKey: r.Draft.Key(), NoAutomatic: true, Limit: searchedReplays},
	)
	if err != nil {
		return nil, err
	}
	read := 0
	for _, e := range all {
		if read == reusedReplays || e.Done == 0 || e.TestSet != r.TestSet || e.Baseline.Key() != r.Baseline.Key() {
			continue
		}
		read++
		for im, err := range s.Images(ctx, e.ID, ImageSame, ImageChanged) {
			if err != nil {
				return nil, err
			}
			if _, newer := known[im.Item]; !newer && im.Problem == "" && im.Image.SHA256 != "" {
				known[im.Item] = im
			}
		}
	}
	return known, nil
}

// apply saves judging im again by copying its outcome from an earlier replay. It does so only if the image's bytes and
// metadata are unchanged. The good/bad label is not copied.
func (known outcomes) apply(im ReplayImage) ReplayImage {
	was, found := known[im.Item]
	noMatch := !found || im.State != ImageOpen || was.Image.SHA256 != im.Image.SHA256
	if noMatch || was.View != im.View || was.Reference != im.Reference || was.Stated != im.Stated {
		return im
	}
	relabelled := was.Truth != im.Truth || was.Class != im.Class || !slices.Equal(was.Boxes, im.Boxes)
	relabelled = relabelled || !was.Decided.Equal(im.Decided)
	hasTools := func(j *inspection.Judgement) bool { return j != nil && len(j.Codes)+len(j.Regions) > 0 }
	// Do not reuse the old outcome if the image was relabelled and the recipe uses tools, such as a code reader. With
	// tools, the outcome depends on the label; see WithoutOtherCalls.
	if relabelled && (hasTools(was.Draft) || hasTools(was.Baseline)) {
		return im
	}
	im.State = was.State
	im.Problem = was.Problem
	im.Draft = was.Draft
	im.Baseline = was.Baseline
	im.Learned = was.Learned
	im.Fitted = was.Fitted
	im.Batched = was.Batched
	im.Budget = was.Budget
	im.Node = was.Node
	return im
}
