package replay

import (
	"context"

	"golang.org/x/sync/semaphore"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// JudgeItems judges test items on this node, with a recipe that is already loaded. It is for a caller who has only
// seconds: unlike a replay, it waits for no other replay and no other node's model, and it stores nothing.
//
// The result has one image for each item. The field Draft of an image is nil if the image could not be judged at the
// first attempt, or before ctx ended.
func (s *Service) JudgeItems(
	ctx context.Context,
	loaded draft.ResolvedRecipe,
	items []inspection.TestItem,
) []ReplayImage {
	claimed := make([]ClaimedImage, len(items))
	for i, it := range items {
		claimed[i].ReplayImage = ImageOfItem(it)
	}
	with := &sides{draft: loaded}
	with.turns.Store(firstTimed) // Nobody reads the latencies.
	r := &runner{Service: s, memory: semaphore.NewWeighted(maxBytesInFlight)}
	r.judgeAll(ctx, with, claimed)
	images := make([]ReplayImage, len(claimed))
	for i, im := range claimed {
		images[i] = im.ReplayImage
	}
	return images
}
