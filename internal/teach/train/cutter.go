package train

import (
	"image"
	"sync"
	"sync/atomic"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
)

// Cutter is like locate.Cutter, but caches its results, and is safe for concurrent use.
type Cutter struct {
	ref   inspection.ReferenceSpec
	cache *diskcache.Cache
	key   diskcache.Key
	idle  chan *locate.Cutter

	cached    sync.Map     // cached contains the keys that this Cutter has looked up in the cache.
	cropBytes atomic.Int64 // cropBytes is the size of the crops that it has returned.
}

// NewCutter returns a Cutter for a recipe's templates and alignment. The cache may be nil. The caller must close the
// Cutter.
func NewCutter(ref inspection.ReferenceSpec, cache *diskcache.Cache) *Cutter {
	keyed := ref
	keyed.Templates = map[string]inspection.Template{}
	for name, t := range ref.Templates { // A template's path changes when its recipe is saved.
		keyed.Templates[name] = inspection.Template{Format: t.Format, Data: t.Data}
	}
	if keyed.Symmetry == 1 { // A saved recipe leaves this value out.
		keyed.Symmetry = 0
	}
	key := diskcache.KeyOf(keyed, imaging.Versions())
	return &Cutter{ref: ref, cache: cache, key: key, idle: make(chan *locate.Cutter, parallel.ReadAhead)}
}

// Close frees the cutter's memory. No other call may be in progress.
func (c *Cutter) Close() {
	for len(c.idle) > 0 {
		(<-c.idle).Close()
	}
}

// cacheFor returns the cache for an entry, or nil for a new entry once crops have taken half of the cache. All crops
// are cut before the first features are computed, so large crops would otherwise leave no room for the features.
func (c *Cutter) cacheFor(key diskcache.Key) *diskcache.Cache {
	if _, known := c.cached.Load(key); c.cache == nil || !known && c.cropBytes.Load() > c.cache.MaxBytes/2 {
		return nil
	}
	c.cached.Store(key, true)
	return c.cache
}

// cachedCut returns the result of f for a frame. The arguments must name f, and list everything else that f reads.
func cachedCut[T any](c *Cutter, frame inspection.Image, f func(*locate.Cutter) (T, error), args ...any) (T, error) {
	data := frame.Data.Bytes()
	frame.Data = nil
	key := diskcache.KeyOf(args, c.key, frame, data)
	return diskcache.Memoize(c.cacheFor(key), key, func() (result T, err error) {
		var own *locate.Cutter
		select {
		case own = <-c.idle:
		default:
			if own, err = locate.NewCutter(c.ref); err != nil {
				return result, err
			}
		}
		result, err = f(own)
		select {
		case c.idle <- own:
		default:
			own.Close()
		}
		return result, err
	})
}

// cachedCrops contains the crops of one frame in the form that the cache keeps.
type cachedCrops struct {
	Pose    inspection.Pose
	Formats []inspection.ImageFormat
	Files   [][]byte
}

func newCachedCrops(images []inspection.Image, pose inspection.Pose) cachedCrops {
	e := cachedCrops{Pose: pose}
	for _, im := range images {
		e.Formats = append(e.Formats, im.Format)
		e.Files = append(e.Files, im.Data.Bytes())
	}
	return e
}

// SurfaceCrops is like locate.Cutter.SurfaceCrops.
func (c *Cutter) SurfaceCrops(
	frame inspection.Image, key string, painted bool, areas ...image.Rectangle,
) ([]inspection.Image, inspection.Pose, error) {
	return c.surfaceCrops(frame, key, painted, areas, nil)
}

// surfaceCrops is like SurfaceCrops. If the caller has just cut the frame, it passes the result as `fresh`.
func (c *Cutter) surfaceCrops(
	frame inspection.Image, key string, painted bool, areas []image.Rectangle, fresh *cachedCrops,
) (crops []inspection.Image, _ inspection.Pose, _ error) {
	cut := func(own *locate.Cutter) (cachedCrops, error) {
		if fresh != nil {
			return *fresh, nil
		}
		images, pose, err := own.SurfaceCrops(frame, key, painted, areas...)
		return newCachedCrops(images, pose), err
	}
	e, err := cachedCut(c, frame, cut, "crops", c.ref.KeyFor(key), painted, areas)
	for i, file := range e.Files {
		c.cropBytes.Add(int64(len(file)))
		crops = append(crops, inspection.Image{Format: e.Formats[i], Data: inspection.NewBuffer(nil, file)})
	}
	return crops, e.Pose, err
}

// measuredCrops is like locate.Cutter.MeasuredCrops for a frame that names no template. The crops are cached apart from
// the facts, so that SurfaceCrops finds them when the product is taught again.
func (c *Cutter) measuredCrops(
	frame inspection.Image, painted bool, areas ...image.Rectangle,
) (crops []inspection.Image, pose inspection.Pose, facts inspection.ImageFacts, err error) {
	var fresh *cachedCrops
	measure := func(own *locate.Cutter) (inspection.ImageFacts, error) {
		images, pose, facts, err := own.MeasuredCrops(frame, "", painted, areas...)
		fresh = new(newCachedCrops(images, pose))
		return facts, err
	}
	if facts, err = cachedCut(c, frame, measure, "facts"); err == nil {
		crops, pose, err = c.surfaceCrops(frame, "", painted, areas, fresh)
	}
	return crops, pose, facts, err
}

// ObjectCrops is like locate.Cutter.ObjectCrops.
func (c *Cutter) ObjectCrops(
	frame inspection.Image, rule *inspection.ObjectRule, objects []inspection.Object,
) (crops []inspection.Image, _ error) {
	cut := func(own *locate.Cutter) (files [][]byte, _ error) {
		images, err := own.ObjectCrops(frame, rule, objects)
		for _, im := range images {
			files = append(files, im.Data.Bytes())
		}
		return files, err
	}
	files, err := cachedCut(c, frame, cut, "objects", rule.MarginPx, rule.Size, rule.Upright, objects)
	for _, file := range files {
		c.cropBytes.Add(int64(len(file)))
		crops = append(crops, inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, file)})
	}
	return crops, err
}

func (c *Cutter) pose(frame inspection.Image) (inspection.Pose, error) {
	find := func(own *locate.Cutter) (inspection.Pose, error) { return own.Locate(frame, "") }
	return cachedCut(c, frame, find, "pose")
}
