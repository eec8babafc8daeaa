package api

import (
	"context"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"io"
	"log/slog"
	"math"
	"math/bits"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
)

// These constants are the limits of the Viewer. The Viewer serves sections of images as JPEG, so that browsers can show
// raw and very large images.
const (
	tileSize    = 512  // side length in pixels
	maxViewSize = 4096 // side length in pixels
	// maxQueuedViews limits the requests that wait to be rendered. Further requests fail with ErrOverloaded.
	maxQueuedViews = 256
	// cacheBytes limits the cache of decoded images. The two most recent images are kept even if they exceed the limit.
	cacheBytes = 256 << 20
	cacheTTL   = 30 * time.Second // idle time after which the cache is emptied
)

// ImageSource is an image that the Viewer can load. Key is the cache key, so it must identify the content uniquely.
type ImageSource struct {
	Key  string
	Open func(context.Context) (inspection.Image, error)
	// openFile, if set, opens the same image without reading it, so that a crop needs to read only its own rows.
	openFile func(context.Context) (*imaging.File, io.Closer, error)
}

// cropFunc chooses which area of an image to render. Given the full image size, it returns the area in image pixels,
// and the size to which that area is scaled.
type cropFunc func(full image.Point) (box image.Rectangle, size image.Point, err error)

// RegisterRoutes adds two routes below an image's path: /view for an arbitrary crop, and /tiles for Deep Zoom tiles.
func (v *Viewer) RegisterRoutes(mux transport.Router, path string, find func(*http.Request) (ImageSource, error)) {
	v.RegisterView(mux, path, find)
	mux.HandleFunc(path+"/tiles/{level}/{place}", v.handleView(find, parseTileCrop))
}

// RegisterView registers the route path+"/view", which serves any requested crop of an image.
func (v *Viewer) RegisterView(mux transport.Router, path string, find func(*http.Request) (ImageSource, error)) {
	mux.HandleFunc(path+"/view", v.handleView(find, parseBoxCrop))
}

func (v *Viewer) handleView(
	find func(*http.Request) (ImageSource, error),
	read func(*http.Request) (cropFunc, error),
) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		crop, err := read(r)
		var from ImageSource
		if err == nil {
			from, err = find(r)
		}
		var jpeg []byte
		if err == nil {
			jpeg, err = v.render(r.Context(), from, crop)
		}
		if err != nil {
			v.errs.WriteHTTP(w, r, err)
			return
		}
		w.Header().Set("Content-Type", "image/jpeg")
		w.Header().Set("Cache-Control", "private, max-age=31536000, immutable")
		if r.PathValue("revision") == "0" {
			// Revision 0 means a recipe's current revision, so the image at this URL can change.
			w.Header().Set("Cache-Control", "private, no-cache")
		}
		_, _ = w.Write(jpeg)
	}
}

// parseBoxCrop parses the query parameters "width" and "box", both in pixels. The width limits the size of the output.
// The box, written as x1,y1,x2,y2, is the area to show. It defaults to the whole image, and is clipped at the image's
// edges.
func parseBoxCrop(r *http.Request) (cropFunc, error) {
	q := r.URL.Query()
	width := maxViewSize
	if text := q.Get("width"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > maxViewSize {
			return nil, fmt.Errorf("%w: width %q: give 1 to %d px", inspection.ErrInvalid, text, maxViewSize)
		}
		width = n
	}
	text := q.Get("box")
	if text == "" {
		return func(full image.Point) (image.Rectangle, image.Point, error) {
			return image.Rectangle{Max: full}, FitWithin(full, width), nil
		}, nil
	}
	box, ok := parseBox(text)
	if !ok {
		return nil, fmt.Errorf("%w: box %q: give x1,y1,x2,y2 in pixels of the image", inspection.ErrInvalid, text)
	}
	return func(full image.Point) (image.Rectangle, image.Point, error) {
		inside := box.Intersect(image.Rectangle{Max: full})
		if inside.Empty() {
			return inside, image.Point{}, fmt.Errorf("%w: box %q is outside an image of %d x %d px",
				inspection.ErrInvalid, text, full.X, full.Y)
		}
		return inside, FitWithin(inside.Size(), width), nil
	}, nil
}

// parseBox reads x1,y1,x2,y2 and rounds outwards to whole pixels.
func parseBox(text string) (box image.Rectangle, ok bool) {
	var corners [4]float64
	fields := strings.Split(text, ",")
	if len(fields) != len(corners) {
		return box, false
	}
	for i, field := range fields {
		v, err := strconv.ParseFloat(field, 64)
		if err != nil || math.IsNaN(v) || math.Abs(v) >= math.MaxInt32 {
			return box, false
		}
		corners[i] = v
	}
	box.Min = image.Pt(int(math.Floor(corners[0])), int(math.Floor(corners[1])))
	box.Max = image.Pt(int(math.Ceil(corners[2])), int(math.Ceil(corners[3])))
	return box, true
}

// FitWithin scales a size down, keeping the aspect ratio. The result is no wider than the given width and no taller
// than maxViewSize.
func FitWithin(size image.Point, width int) image.Point {
	scale := min(1, float64(width)/float64(size.X), maxViewSize/float64(size.Y))
	side := func(px int) int { return max(1, int(math.Round(scale*float64(px)))) }
	return image.Pt(side(size.X), side(size.Y))
}

// parseTileCrop parses the level, column and row of a Deep Zoom tile. The highest level has full resolution, and each
// lower level halves the width and height, down to a single pixel at level 0.
func parseTileCrop(r *http.Request) (cropFunc, error) {
	level, err := strconv.Atoi(r.PathValue("level"))
	x, y, _ := strings.Cut(r.PathValue("place"), "_")
	column, errX := strconv.Atoi(x)
	row, errY := strconv.Atoi(y)
	if errors.Join(err, errX, errY) != nil || min(level, column, row) < 0 || max(level, column, row) > 1<<16 {
		return nil, fmt.Errorf("%w: tile %s/%s: ask for tiles/LEVEL/COLUMN_ROW, counted from 0",
			inspection.ErrInvalid, r.PathValue("level"), r.PathValue("place"))
	}
	return func(full image.Point) (image.Rectangle, image.Point, error) {
		shift := bits.Len(uint(max(full.X, full.Y)-1)) - level // how many times the image is halved
		if shift >= 0 {
			side := tileSize << shift
			box := image.Rect(column*side, row*side, (column+1)*side, (row+1)*side).
				Intersect(image.Rectangle{Max: full})
			if !box.Empty() {
				roundUp := 1<<shift - 1
				return box, image.Pt((box.Dx()+roundUp)>>shift, (box.Dy()+roundUp)>>shift), nil
			}
		}
		return image.Rectangle{}, image.Point{}, fmt.Errorf("%w: an image of %d x %d px has no tile %d/%d_%d",
			inspection.ErrNotFound, full.X, full.Y, level, column, row)
	}, nil
}

// Viewer decodes and crops images for display in a browser. All its work runs on one low-priority thread (ADR 0009). It
// caches decoded images, because a browser requests many tiles of the same image at once.
type Viewer struct {
	limits  imaging.Limits
	errs    *apierror.Reporter
	log     *slog.Logger
	jobs    chan viewJob
	closing <-chan struct{}
	start   sync.Once
	running sync.WaitGroup
}

type viewJob struct {
	ctx  context.Context
	from ImageSource
	// crop selects the area to render as JPEG. If crop is nil, the whole image is rendered as PNG.
	crop cropFunc
	// paint, if set, draws on the view before it is encoded. The view shows the area `shown` of the image.
	paint func(view draw.Image, shown image.Rectangle)
	then  func(jpeg []byte) error // then is an optional callback that receives the JPEG on the viewer's thread.
	// reply receives the outcome. The channel is buffered, so the viewer never blocks on it.
	reply chan<- viewResult
}

type viewResult struct {
	data []byte
	err  error
}

// NewViewer returns a Viewer for images of up to maxPixels pixels. To stop the Viewer, close the channel `closing`.
func NewViewer(maxPixels int64, closing <-chan struct{}, errs *apierror.Reporter, log *slog.Logger) *Viewer {
	return &Viewer{
		limits:  imaging.Limits{MaxPixels: int(maxPixels)},
		errs:    errs,
		log:     log,
		jobs:    make(chan viewJob, maxQueuedViews),
		closing: closing,
	}
}

// render returns a crop of an image as JPEG or, if crop is nil, the whole image as PNG. It returns ErrOverloaded if the
// queue is full.
func (v *Viewer) render(ctx context.Context, from ImageSource, crop cropFunc) ([]byte, error) {
	return v.submit(viewJob{ctx: ctx, from: from, crop: crop})
}

// WithCrop encodes a crop of an image as JPEG and passes it to the callback, which runs on the viewer's low-priority
// thread.
func (v *Viewer) WithCrop(ctx context.Context, from ImageSource, crop cropFunc, use func(jpeg []byte) error) error {
	_, err := v.submit(viewJob{ctx: ctx, from: from, crop: crop, then: use})
	return err
}

func (v *Viewer) submit(j viewJob) ([]byte, error) {
	// The thread starts on first use, because most nodes never show an image.
	v.start.Do(func() { v.running.Go(v.run) })
	reply := make(chan viewResult, 1)
	j.reply = reply
	select {
	case v.jobs <- j:
	default:
		return nil, fmt.Errorf("%w: %d views are queued: try again", inspection.ErrOverloaded, maxQueuedViews)
	}
	select {
	case got := <-reply:
		return got.data, got.err
	case <-j.ctx.Done():
		return nil, j.ctx.Err()
	case <-v.closing:
		return nil, inspection.ErrClosed
	}
}

// Wait blocks until the viewer's thread has exited. The caller must first close the channel that was passed to
// NewViewer.
func (v *Viewer) Wait() {
	v.start.Do(func() {})
	v.running.Wait()
}

func (v *Viewer) run() {
	if err := imaging.LowerThreadPriority(); err != nil {
		v.log.Warn("cannot lower the priority of the image viewer's thread", "err", err)
	}
	worker, workerErr := imaging.NewWorker(v.limits)
	if workerErr == nil {
		defer worker.Close()
	}
	var cache imageCache
	defer cache.truncate(0)
	idle := time.NewTimer(cacheTTL)
	defer idle.Stop()
	for {
		select {
		case <-v.closing:
			return
		case <-idle.C:
			cache.truncate(0)
		case j := <-v.jobs:
			got := viewResult{err: j.ctx.Err()} // skip requests that the browser has cancelled
			if got.err == nil {
				got.err = workerErr
			}
			if got.err == nil {
				got.err = inspection.CatchPanic(func() error {
					got.data, got.err = cache.render(worker, v.limits, j)
					return got.err
				})
			}
			j.reply <- got
			idle.Reset(cacheTTL)
		}
	}
}
