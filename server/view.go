package server

import (
	"context"
	"errors"
	"fmt"
	"image"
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
)

// Browsers get parts of pictures as JPEG, also of pictures that they cannot show or that are too large for them.
const (
	tileSize     = 512              // px a side
	largestView  = 4096             // px a side
	viewsWaiting = 256              // requests, then ErrOverloaded
	heldBytes    = 256 << 20        // decoded pictures, but for the last two
	heldFor      = 30 * time.Second // after the last request
)

// source is a picture that can be shown. Its key always means the same pixels.
type source struct {
	key  string
	open func(context.Context) (inspection.Image, error)
}

// part says which part of a picture of a size is asked for, in its pixels, and at which size it is to come.
type part func(picture image.Point) (box image.Rectangle, size image.Point, err error)

// routeViews adds parts of the pictures of results and references: a box, or tiles as Deep Zoom numbers them.
func (s *Server) routeViews(mux *router) {
	for path, find := range map[string]func(*http.Request) (source, error){
		"GET /v1/results/{id}": s.resultSource,
		"GET /v1/recipes/{name}/revisions/{revision}/references/{key}": s.referenceSource,
	} {
		mux.HandleFunc(path+"/view", s.handleView(find, boxOf))
		mux.HandleFunc(path+"/tiles/{level}/{place}", s.handleView(find, tileOf))
	}
}

func (s *Server) handleView(find func(*http.Request) (source, error), read func(*http.Request) (part, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		wanted, err := read(r)
		var from source
		if err == nil {
			from, err = find(r)
		}
		var jpeg []byte
		if err == nil {
			jpeg, err = s.viewer.view(r.Context(), from, wanted)
		}
		if err != nil {
			s.failHTTP(w, r, err)
			return
		}
		w.Header().Set("Content-Type", "image/jpeg")
		w.Header().Set("Cache-Control", "private, max-age=31536000, immutable")
		if r.PathValue("revision") == "0" {
			w.Header().Set("Cache-Control", "private, no-cache") // another one may come into force
		}
		_, _ = w.Write(jpeg)
	}
}

func (s *Server) resultSource(r *http.Request) (source, error) {
	id := inspection.ResultID(r.PathValue("id"))
	err := validID(id)
	if err == nil { // the picture may be held for somebody else
		err = s.visible(r.Context(), id)
	}
	return source{key: string(id), open: func(ctx context.Context) (inspection.Image, error) {
		content, info, err := s.openImage(ctx, id)
		if err != nil {
			return inspection.Image{}, err
		}
		defer func() { _ = content.Close() }()
		data, err := io.ReadAll(content)
		if err != nil {
			return inspection.Image{}, fmt.Errorf("read image of result %s: %w", id, err)
		}
		return inspection.Image{
			Format: info.Format, PixelFormat: info.PixelFormat, Width: info.Width, Height: info.Height, Stride: info.Stride, Data: inspection.NewBuffer(nil, data),
		}, nil
	}}, err
}

func (s *Server) referenceSource(r *http.Request) (source, error) {
	t, _, err := s.template(r)
	return source{key: t.Digest, open: func(context.Context) (inspection.Image, error) {
		return inspection.Image{Format: t.Format, Data: inspection.NewBuffer(nil, t.Data)}, nil
	}}, err
}

// boxOf reads box=x1,y1,x2,y2 in px, all of the picture without it, and width. What lies outside the picture is cut
// off.
func boxOf(r *http.Request) (part, error) {
	q := r.URL.Query()
	width := largestView
	if text := q.Get("width"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > largestView {
			return nil, fmt.Errorf("%w: width %q: give 1 to %d px", inspection.ErrInvalid, text, largestView)
		}
		width = n
	}
	text := q.Get("box")
	if text == "" {
		return func(picture image.Point) (image.Rectangle, image.Point, error) {
			return image.Rectangle{Max: picture}, within(picture, width), nil
		}, nil
	}
	var at [4]float64
	numbers := strings.Split(text, ",")
	for i := range min(len(numbers), len(at)) {
		var err error
		if at[i], err = strconv.ParseFloat(numbers[i], 64); err != nil || !(math.Abs(at[i]) < math.MaxInt32) {
			numbers = nil
			break
		}
	}
	if len(numbers) != len(at) {
		return nil, fmt.Errorf("%w: box %q: give x1,y1,x2,y2 in pixels of the picture", inspection.ErrInvalid, text)
	}
	box := image.Rectangle{
		Min: image.Pt(int(math.Floor(at[0])), int(math.Floor(at[1]))), Max: image.Pt(int(math.Ceil(at[2])), int(math.Ceil(at[3]))),
	}
	return func(picture image.Point) (image.Rectangle, image.Point, error) {
		inside := box.Intersect(image.Rectangle{Max: picture})
		if inside.Empty() {
			return inside, image.Point{}, fmt.Errorf("%w: box %q holds nothing of a picture of %d x %d px", inspection.ErrInvalid, text, picture.X, picture.Y)
		}
		return inside, within(inside.Size(), width), nil
	}, nil
}

// within returns a size of the same shape that is no wider than width and no higher than largestView.
func within(size image.Point, width int) image.Point {
	scale := min(1, float64(width)/float64(size.X), largestView/float64(size.Y))
	side := func(px int) int { return max(1, int(math.Round(scale*float64(px)))) }
	return image.Pt(side(size.X), side(size.Y))
}

// tileOf reads a tile's level, column and row. The highest level has the picture's own pixels, each lower one half as
// many a side, and level 0 is one pixel.
func tileOf(r *http.Request) (part, error) {
	level, err := strconv.Atoi(r.PathValue("level"))
	x, y, _ := strings.Cut(r.PathValue("place"), "_")
	column, errX := strconv.Atoi(x)
	row, errY := strconv.Atoi(y)
	if errors.Join(err, errX, errY) != nil || min(level, column, row) < 0 || max(level, column, row) > 1<<16 {
		return nil, fmt.Errorf("%w: tile %s/%s: ask for tiles/LEVEL/COLUMN_ROW, counted from 0", inspection.ErrInvalid, r.PathValue("level"), r.PathValue("place"))
	}
	return func(picture image.Point) (image.Rectangle, image.Point, error) {
		down := bits.Len(uint(max(picture.X, picture.Y)-1)) - level // halvings
		if down >= 0 {
			side := tileSize << down
			box := image.Rect(column*side, row*side, (column+1)*side, (row+1)*side).Intersect(image.Rectangle{Max: picture})
			if !box.Empty() {
				up := 1<<down - 1
				return box, image.Pt((box.Dx()+up)>>down, (box.Dy()+up)>>down), nil
			}
		}
		return image.Rectangle{}, image.Point{}, fmt.Errorf("%w: a picture of %d x %d px has no tile %d/%d_%d", inspection.ErrNotFound, picture.X, picture.Y, level, column, row)
	}, nil
}

// viewer decodes and cuts on one thread, which gives way to judging (ADR 0012). Decoded pictures are held for a while,
// because tiles of one picture are asked for together.
type viewer struct {
	limits  imaging.Limits
	log     *slog.Logger
	jobs    chan viewJob
	closing <-chan struct{}
	start   sync.Once
	running sync.WaitGroup
}

type viewJob struct {
	ctx   context.Context
	from  source
	part  part
	reply chan<- viewed // has room
}

type viewed struct {
	jpeg []byte
	err  error
}

func newViewer(maxPixels int64, log *slog.Logger, closing <-chan struct{}) *viewer {
	return &viewer{limits: imaging.Limits{MaxPixels: int(maxPixels)}, log: log, jobs: make(chan viewJob, viewsWaiting), closing: closing}
}

// view returns a part of a picture as JPEG. ErrOverloaded where too many wait.
func (v *viewer) view(ctx context.Context, from source, wanted part) ([]byte, error) {
	v.start.Do(func() { v.running.Go(v.run) }) // most nodes of a line never show anything
	reply := make(chan viewed, 1)
	select {
	case v.jobs <- viewJob{ctx, from, wanted, reply}:
	default:
		return nil, fmt.Errorf("%w: %d views wait already: ask again", inspection.ErrOverloaded, viewsWaiting)
	}
	select {
	case got := <-reply:
		return got.jpeg, got.err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-v.closing:
		return nil, inspection.ErrClosed
	}
}

// wait returns when the thread has ended, after closing was closed.
func (v *viewer) wait() {
	v.start.Do(func() {})
	v.running.Wait()
}

func (v *viewer) run() {
	if err := imaging.Yield(); err != nil {
		v.log.Warn("pictures for browsers are cut with the priority of judging", "err", err)
	}
	worker, missing := imaging.NewWorker(v.limits)
	if missing == nil {
		defer worker.Close()
	}
	var held shown
	defer func() { held.drop(0, 0) }()
	idle := time.NewTimer(heldFor)
	defer idle.Stop()
	for {
		select {
		case <-v.closing:
			return
		case <-idle.C:
			held.drop(0, 0)
		case j := <-v.jobs:
			got := viewed{err: j.ctx.Err()} // nobody waits any more: a browser that moved on
			if got.err == nil {
				got.err = missing
			}
			if got.err == nil {
				got.err = inspection.Guard(func() error { got = held.cut(worker, j); return got.err })
			}
			j.reply <- got
			idle.Reset(heldFor)
		}
	}
}

// shown is the decoded pictures, the last used first.
type shown []decoded

type decoded struct {
	key     string
	picture *imaging.Picture
}

func (s *shown) cut(worker *imaging.Worker, j viewJob) viewed {
	p, err := s.get(worker, j)
	if err != nil {
		return viewed{err: err}
	}
	box, size, err := j.part(image.Pt(p.Width(), p.Height()))
	if err != nil {
		return viewed{err: err}
	}
	jpeg, err := worker.JPEG(p, box, size)
	return viewed{jpeg, err}
}

func (s *shown) get(worker *imaging.Worker, j viewJob) (*imaging.Picture, error) {
	for i, d := range *s {
		if d.key == j.from.key {
			copy((*s)[1:i+1], (*s)[:i])
			(*s)[0] = d
			return d.picture, nil
		}
	}
	im, err := j.from.open(j.ctx)
	if err != nil {
		return nil, err
	}
	p := imaging.NewPicture()
	if err := worker.Show(im, p); err != nil {
		p.Close()
		return nil, fmt.Errorf("show image: %w", err)
	}
	*s = append(shown{{j.from.key, p}}, *s...)
	s.drop(2, heldBytes)
	return p, nil
}

// drop frees the pictures that were not used for longest: all but the first few where the rest is more than so many
// bytes.
func (s *shown) drop(few, most int) {
	for i, d := range *s {
		if most -= len(d.picture.Bytes()); i >= few && most < 0 {
			for _, d := range (*s)[i:] {
				d.picture.Close()
			}
			*s = (*s)[:i]
			return
		}
	}
}
