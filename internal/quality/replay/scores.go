package replay

import (
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// scoredAtOnce limits one automatic test, so that the work soon ends after the engineer has closed the page.
	scoredAtOnce = 200
	// rescoreAfter is the time after which an automatic test tries an image again that it could not judge.
	rescoreAfter = 5 * time.Minute
	// searchedScorings is how many automatic tests are searched for kept scores.
	searchedScorings = 1000
	// cachedScorings is how many finished automatic tests stay in memory with their images.
	cachedScorings = 256
)

// Scores contains what the automatic tests of one version have found so far (ADR 0136).
type Scores struct {
	// Images has an entry for each requested item, by its ID. The state is ImageOpen if no score is kept. The
	// judgements are shared, and must not be changed.
	Images  map[string]ReplayImage
	Problem string // Problem says why the latest test has failed, until it is time to try again.

	running bool
	due     []inspection.TestItem
}

// KeptScores returns the outcomes that the replays with req.ScoreKey have for req.Items. It judges nothing.
func (s *Service) KeptScores(ctx context.Context, req Request) (out Scores, _ error) {
	all, err := s.List(ctx, Query{Recipe: req.Recipe(), ScoreKey: req.ScoreKey, Limit: searchedScorings})
	if err != nil {
		return out, err
	}
	known := outcomes{}
	isOld := map[string]bool{}
	for _, r := range slices.Backward(all) {
		images, err := s.scoredImages(ctx, r)
		if err != nil {
			return out, err
		}
		old := r.State != Running && s.deps.Store.WallClock().Sub(r.Ended) > rescoreAfter
		for _, im := range images {
			// A refused image cannot be scored again, although the thresholds decide whether it also fails.
			isRefused := im.Draft != nil && im.Draft.Source != inspection.SourceModel
			if isRefused && r.Draft.Recipe.Digest != req.Draft.Recipe.Digest {
				continue
			}
			known[im.Item] = im
			isOld[im.Item] = old
		}
		out.running = out.running || r.State == Running
		out.Problem = ""
		if r.State == Failed && !old {
			out.Problem = r.Detail
		}
	}
	out.Images = make(map[string]ReplayImage, len(req.Items))
	for _, it := range req.Items {
		im := known.apply(ImageOfItem(it))
		// The cause may have passed, for example because a node is back or an add-on was installed.
		isUnjudged := im.Draft == nil || im.Draft.Verdict == inspection.Undetermined
		if im.State == ImageOpen || isUnjudged && isOld[it.ID] {
			out.due = append(out.due, it)
		}
		out.Images[it.ID] = im
	}
	return out, nil
}

// ScoreMore is like KeptScores, but also starts a replay of items without a kept score, unless one is running. The
// replay names no test set, so the gate neither accepts it as a report nor binds a set because of it.
func (s *Service) ScoreMore(ctx context.Context, req Request) (Scores, error) {
	s.scoring.Lock()
	defer s.scoring.Unlock()
	kept, err := s.KeptScores(ctx, req)
	if err != nil || kept.running || kept.Problem != "" || len(kept.due) == 0 {
		return kept, err
	}
	req.Purpose = ForCollection
	req.Items = kept.due[:min(len(kept.due), scoredAtOnce)]
	// A page that is closed at this moment must not leave a failed replay, which would pause the testing.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	_, err = s.Start(ctx, req)
	return kept, err
}

// scoredImages returns the images of a replay that are no longer open.
func (s *Service) scoredImages(ctx context.Context, r Replay) (images []ReplayImage, _ error) {
	if cached, found := s.scorings.Get(r.ID); found {
		images, _ = cached.([]ReplayImage)
		return images, nil
	}
	for im, err := range s.Images(ctx, r.ID, ImageSame, ImageMissing, ImageUnjudged) {
		if err != nil {
			return nil, err
		}
		images = append(images, im)
	}
	if r.State != Running {
		s.scorings.Add(r.ID, images)
	}
	return images, nil
}
