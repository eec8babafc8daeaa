package livepage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"image/png"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/imagefile"
)

const (
	longPoll = 5 * time.Second
	maxZoom  = 2048 // px of a side of the unscaled cut-out
	// idleFactor is the pause after rendering, in multiples of its duration. All viewers together then take at most a
	// third of one core from the cameras.
	idleFactor = 2
)

// frame is one image with the figures measured on it. Rectangles are x, y, width and height in pixels of the image.
type frame struct {
	ID     int64   `json:"id,string"`
	Age    float64 `json:"age"` // seconds
	Width  int     `json:"width"`
	Height int     `json:"height"`
	Shown  [4]int  `json:"shown"`
	Type   string  `json:"type"`
	Data   []byte  `json:"data"`
	Region [4]int  `json:"region"`
	Focus  float64 `json:"focus"`
	exposure
	Error string `json:"error,omitempty"` // why the image cannot be shown
}

// frame takes the parameters after (the id of an image: wait for a newer one), region (where to measure the focus) and
// zoom (what to show unscaled and lossless).
func (p *Page) frame(r *http.Request) (any, error) {
	query := r.URL.Query()
	region, err := parseRect(query, "region")
	zoom, zoomErr := parseRect(query, "zoom")
	if err := errors.Join(err, zoomErr); err != nil {
		return nil, err
	}
	var after time.Time
	if id, err := strconv.ParseInt(query.Get("after"), 10, 64); err == nil {
		after = p.startedAt.Add(time.Duration(id))
	}
	ctx, cancel := context.WithTimeout(r.Context(), longPoll)
	defer cancel()
	im, err := p.cameras.Image(ctx, r.PathValue("name"), after)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer im.Data.Release()
	select {
	case p.rendering <- struct{}{}:
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	start := time.Now()
	defer func() {
		time.AfterFunc(idleFactor*time.Since(start), func() { <-p.rendering })
	}()
	f, err := render(im.Image, region, zoom)
	if err != nil {
		f = frame{Error: err.Error()}
	}
	f.ID = int64(im.At.Sub(p.startedAt))
	f.Age = time.Since(im.At).Seconds()
	return f, nil
}

func parseRect(query url.Values, key string) (image.Rectangle, error) {
	if query.Get(key) == "" {
		return image.Rectangle{}, nil
	}
	var x, y, w, h int32
	if _, err := fmt.Sscanf(query.Get(key), "%d,%d,%d,%d", &x, &y, &w, &h); err != nil || w < 1 || h < 1 {
		return image.Rectangle{}, fmt.Errorf("%w: %s: write x,y,width,height in pixels", inspection.ErrInvalid, key)
	}
	return image.Rect(0, 0, int(w), int(h)).Add(image.Pt(int(x), int(y))), nil
}

func render(im inspection.Image, region, zoom image.Rectangle) (frame, error) {
	view, err := imagefile.View(im)
	if err != nil {
		return frame{}, err
	}
	all := view.Bounds()
	if region = region.Intersect(all); region.Empty() {
		region = image.Rectangle{all.Max.Div(4), all.Max.Sub(all.Max.Div(4))}
	}
	f := frame{
		Width:    all.Dx(),
		Height:   all.Dy(),
		Region:   xywh(region),
		Focus:    measureFocus(view, region),
		exposure: measureExposure(view),
	}
	var out bytes.Buffer
	if zoom.Empty() {
		f.Shown = xywh(all)
		f.Type = "image/jpeg"
		err = jpeg.Encode(&out, downscale(view), &jpeg.Options{Quality: 85})
	} else {
		crop := image.NewRGBA(image.Rect(0, 0, min(zoom.Dx(), maxZoom, all.Dx()), min(zoom.Dy(), maxZoom, all.Dy())))
		maxOrigin := all.Max.Sub(crop.Rect.Max)
		from := image.Pt(min(max(zoom.Min.X, 0), maxOrigin.X), min(max(zoom.Min.Y, 0), maxOrigin.Y))
		draw.Draw(crop, crop.Rect, view, from, draw.Src)
		f.Shown = xywh(crop.Rect.Add(from))
		f.Type = "image/png"
		err = (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(&out, crop)
	}
	f.Data = out.Bytes()
	return f, err
}

func xywh(r image.Rectangle) [4]int { return [4]int{r.Min.X, r.Min.Y, r.Dx(), r.Dy()} }
