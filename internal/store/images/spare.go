package images

import (
	"context"
	"slices"
	"sync"
)

// An image is *spared* while its part waits for review or is on hold: it is not deleted for its age, because a person
// cannot clear a defect that nobody can see. Only a lack of space, or the deletion of its result, removes it.

// sparedScan remembers the last spared image that a search for expired images has passed. A plant may leave very many
// parts undecided, and every search would otherwise read their images again.
//
// The search starts afresh in each round, so that it finds the images of the parts that have been decided since.
type sparedScan struct {
	mu    sync.Mutex
	round int64
	last  int64 // last is the result number of the last spared image.
}

// round numbers the hours of the age clock. See sparedScan.
func (c *ageClock) round() int64 { return int64(c.elapsed / checkpointEvery) }

// position returns the result number after which the search goes on.
func (s *sparedScan) position(round int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.round != round {
		return 0
	}
	return s.last
}

// storedImage is a File or an Object.
type storedImage interface{ resultNumber() int64 }

func (f File) resultNumber() int64 { return f.Number }

func (o Object) resultNumber() int64 { return o.Number }

// sparedAmong returns the result numbers of those of the images that are spared.
func sparedAmong[Image storedImage](ctx context.Context, index FileIndex, images []Image) ([]int64, error) {
	numbers := make([]int64, len(images))
	for i, one := range images {
		numbers[i] = one.resultNumber()
	}
	return index.SparedResults(ctx, numbers)
}

// deleteUnspared calls `remove` with those of the expired images that are not spared, if there are any. If that
// succeeds, the search goes on behind the spared ones.
func deleteUnspared[Image storedImage](
	ctx context.Context,
	index FileIndex,
	scan *sparedScan,
	round int64,
	expired []Image,
	remove func([]Image) error,
) error {
	spared, err := sparedAmong(ctx, index, expired)
	if err != nil {
		return err
	}
	expired = slices.DeleteFunc(expired, func(one Image) bool { return slices.Contains(spared, one.resultNumber()) })
	if len(expired) > 0 {
		err = remove(expired)
	}
	if err == nil && len(spared) > 0 {
		scan.mu.Lock()
		defer scan.mu.Unlock()
		scan.round = round
		scan.last = slices.Max(spared)
	}
	return err
}
