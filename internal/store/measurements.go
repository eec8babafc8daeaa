package store

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/simplelru"

	"github.com/assay-vision/assay/inspection"
)

// cachedMeasurements limits the values that measurementCache holds. Each takes about 200 bytes.
const cachedMeasurements = 200_000

// ListMeasurements returns the first measurements among one page of results, newest first, and the cursor of the next
// page. It selects what List and FirstMeasurements would, but decodes only those results that are new or have changed
// since an earlier call, because reports ask again every few seconds. It ignores q.Search and q.Ascending.
//
// The caller must not change the measurements.
func (s *Store) ListMeasurements(
	ctx context.Context,
	q inspection.Query,
) (first []inspection.MeasuredFrame, next string, _ error) {
	images, next, err := s.listPartImages(ctx, q)
	if err != nil {
		return nil, "", err
	}
	frames, err := s.measuredFrames(ctx, images)
	if err != nil {
		return nil, "", fmt.Errorf("store: read measured values: %w", err)
	}
	first = make([]inspection.MeasuredFrame, 0, len(images))
	parts := newPartCounter(s, len(images))
	for i, frame := range slices.Backward(frames) {
		counted, err := parts.next(ctx, images[i], len(frame.Measurements) > 0)
		if err != nil {
			return nil, "", err
		}
		if frame.Measurements = counted.addMeasurements(frame.Measurements); len(frame.Measurements) > 0 {
			first = append(first, frame)
		}
	}
	slices.Reverse(first)
	return first, next, nil
}

// addMeasurements is like add, for a flat list.
func (c countedValues) addMeasurements(all []inspection.Measurement) []inspection.Measurement {
	isCounted := func(m inspection.Measurement) bool { return c[m.Characteristic()] }
	if slices.ContainsFunc(all, isCounted) {
		all = slices.DeleteFunc(slices.Clone(all), isCounted)
	}
	for i := range all {
		c[all[i].Characteristic()] = true
	}
	return all
}

func (s *Store) listPartImages(
	ctx context.Context,
	q inspection.Query,
) (images []PartImage, next string, _ error) {
	limit, err := PageSize(q.Limit)
	if err != nil {
		return nil, "", err
	}
	sel, err := newResultFilter(s.dialect(), q)
	if err != nil {
		return nil, "", err
	}
	after, err := s.pageStart(q)
	if err != nil {
		return nil, "", err
	}
	columns, scan := selectNamed((*PartImage).columns, nil)
	sel.columns = columns
	err = s.DB().Search(ctx, func(ctx context.Context, qr Querier) (err error) {
		if sel, err = sel.withSkipScan(ctx, qr); err != nil {
			return err
		}
		found := Query[PartImage]{sel.pageStatement(after, false, limit+1), scan}
		images, err = found.Cancellable(sel.dialect).All(ctx, qr)
		return err
	})
	if err != nil {
		return nil, "", fmt.Errorf("store: list results: %w", err)
	}
	if len(images) <= limit {
		return images, "", nil
	}
	last := images[limit-1]
	return images[:limit], q.After(inspection.PageKey{Received: time.UnixMicro(last.received), Number: last.n}), nil
}

// measuredFrames returns the measurements of each image. A result that retention has deleted meanwhile has none.
func (s *Store) measuredFrames(ctx context.Context, images []PartImage) ([]inspection.MeasuredFrame, error) {
	frames := make([]inspection.MeasuredFrame, len(images))
	var missing []inspection.ResultID
	places := map[inspection.ResultID]int{}
	for i, im := range images {
		var isCached bool
		if frames[i], isCached = s.measured.get(im.resultVersion); !isCached {
			missing = append(missing, im.id)
			places[im.id] = i
		}
	}
	rows, err := s.resultsByID(ctx, missing, valuesOnly)
	for _, r := range rows {
		i := places[r.ID]
		frames[i] = r.MeasuredFrame()
		s.measured.add(images[i].resultVersion, frames[i])
	}
	return frames, err
}

// resultVersion identifies the contents of a result. Each new judgement or disposition gives it another revision.
type resultVersion struct {
	id       inspection.ResultID
	revision int64
}

// measurementCache holds the decoded measurements of the results that were read last. The zero value is ready for use.
type measurementCache struct {
	mu     sync.Mutex
	frames *simplelru.LRU
	size   int
}

func (c *measurementCache) get(key resultVersion) (inspection.MeasuredFrame, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.frames == nil {
		return inspection.MeasuredFrame{}, false
	}
	cached, _ := c.frames.Get(key)
	frame, ok := cached.(inspection.MeasuredFrame)
	return frame, ok
}

func (c *measurementCache) add(key resultVersion, frame inspection.MeasuredFrame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.frames == nil {
		c.frames, _ = simplelru.NewLRU(math.MaxInt, nil) // Only a size below 1 is an error.
	}
	if c.frames.Contains(key) {
		return
	}
	const overhead = 2 // An entry takes as much memory as two values.
	c.frames.Add(key, frame)
	for c.size += overhead + len(frame.Measurements); c.size > cachedMeasurements; {
		_, oldest, _ := c.frames.RemoveOldest()
		evicted, _ := oldest.(inspection.MeasuredFrame)
		c.size -= overhead + len(evicted.Measurements)
	}
}
