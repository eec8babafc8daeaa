//go:build gocv_specific_modules

package server_test

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// newGradient returns an image whose colour encodes the position: red grows to the right, green downwards.
func newGradient(w, h int) *image.RGBA {
	im := image.NewRGBA(image.Rect(0, 0, w, h))
	for y := range h {
		for x := range w {
			im.Set(x, y, color.RGBA{uint8(255 * x / w), uint8(255 * y / h), 0, 255})
		}
	}
	return im
}

func encodePNG(t *testing.T, im image.Image) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := png.Encode(&b, im); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// getJPEG gets a JPEG from the node.
func (ts *testServer) getJPEG(t *testing.T, path string) image.Image {
	t.Helper()
	resp, body := ts.get(t, path)
	im, err := jpeg.Decode(bytes.NewReader([]byte(body)))
	if err != nil || resp.StatusCode != 200 || resp.Header.Get("Content-Type") != "image/jpeg" {
		t.Fatalf("%s: got %d %v %.200q, want a JPEG: %v", path, resp.StatusCode, resp.Header, body, err)
	}
	return im
}

// near reports whether the pixel at (x, y) has the given red and green values, with a tolerance of 12.
func near(im image.Image, x, y, red, green int) bool {
	r, g, _, _ := im.At(x, y).RGBA()
	off := func(got uint32, want int) bool {
		d := int(got>>8) - want
		return d < -12 || d > 12
	}
	return !off(r, red) && !off(g, green)
}

func TestImageCrop(t *testing.T) {
	ts := startServer(t, nil)
	id := fmt.Sprintf("%032x", 1)
	ts.images[inspection.ResultID(id)] = storedImage{
		data: encodePNG(t, newGradient(1000, 500)),
		info: inspection.ImageInfo{Format: inspection.FormatPNG, Width: 1000, Height: 500},
	}
	ts.images["00000000000000000000000000000002"] = storedImage{
		info: inspection.ImageInfo{State: inspection.ImageEvicted},
		err:  inspection.ErrNotFound,
	}
	for query, want := range map[string]struct{ w, h, red, green int }{
		"":                               {1000, 500, 0, 0},
		"?width=100":                     {100, 50, 0, 0},
		"?box=500,250,600,300":           {100, 50, 127, 127},
		"?box=500,250,600,300&width=50":  {50, 25, 127, 127},
		"?box=500,250,600,300&width=999": {100, 50, 127, 127}, // The image is never enlarged.
		"?box=-50,-50,99.5,50":           {100, 50, 0, 0},     // The box is clipped to the image.
	} {
		im := ts.getJPEG(t, "/v1/results/"+id+"/view"+query)
		if got := im.Bounds().Size(); got != image.Pt(want.w, want.h) || !near(im, 1, 1, want.red, want.green) {
			t.Errorf("%q: got %v, first colour %v; want %+v", query, got, im.At(1, 1), want)
		}
	}
	for path, want := range map[string]int{
		id + "/view?box=1,2,3":                  400,
		id + "/view?box=1,2,3,x":                400,
		id + "/view?box=1,2,3,NaN":              400,
		id + "/view?box=1000,0,1100,9":          400,
		id + "/view?width=0":                    400,
		id + "/view?width=5000":                 400,
		unknownID + "/view":                     404,
		"00000000000000000000000000000002/view": 410,
		"x/view":                                400,
	} {
		if resp, body := ts.get(t, "/v1/results/"+path); resp.StatusCode != want {
			t.Errorf("%s: got %d %s, want %d", path, resp.StatusCode, body, want)
		}
	}
}

func TestRawFrameAsPNGHasTheSamePixels(t *testing.T) {
	ts := startServer(t, nil)
	ts.images[unknownID] = storedImage{
		data: []byte{0, 1, 255, 99, 7, 128, 64, 99},
		info: inspection.ImageInfo{
			Format:      inspection.FormatRaw,
			PixelFormat: inspection.Mono8,
			Width:       3,
			Height:      2,
			Stride:      4,
		},
	}
	_, body := ts.get(t, "/v1/results/"+unknownID+"/png")
	im, err := png.Decode(bytes.NewReader([]byte(body)))
	if grey, ok := im.(*image.Gray); !ok || !bytes.Equal(grey.Pix, []byte{0, 1, 255, 7, 128, 64}) {
		t.Errorf("got %v, %v; want the frame's six grey pixels", im, err)
	}
}

func TestTilesCoverTheImage(t *testing.T) {
	ts := startServer(t, nil)
	const w, h, tileSize = 1300, 600, 512
	ts.images[unknownID] = storedImage{
		data: encodePNG(t, newGradient(w, h)),
		info: inspection.ImageInfo{Format: inspection.FormatPNG},
	}
	for level, down := 11, 0; level >= 0; level, down = level-1, down+1 {
		width := (w + 1<<down - 1) >> down
		height := (h + 1<<down - 1) >> down
		for row := range (height + tileSize - 1) / tileSize {
			for column := range (width + tileSize - 1) / tileSize {
				im := ts.getJPEG(t, fmt.Sprintf("/v1/results/%s/tiles/%d/%d_%d", unknownID, level, column, row))
				want := image.Pt(min(tileSize, width-column*tileSize), min(tileSize, height-row*tileSize))
				// Find the centre of the tile's first pixel in the full-size image.
				x := (column*tileSize)<<down + 1<<down/2
				y := (row*tileSize)<<down + 1<<down/2
				if im.Bounds().Size() != want || level > 4 && !near(im, 0, 0, 255*x/w, 255*y/h) {
					t.Errorf("level %d, %d_%d: got %v, first colour %v; want %v, %d %d",
						level, column, row, im.Bounds().Size(), im.At(0, 0), want, 255*x/w, 255*y/h)
				}
			}
		}
	}
	for path, want := range map[string]int{
		"12/0_0":           404,
		"11/3_0":           404,
		"11/0_2":           404,
		"11/0":             400,
		"x/0_0":            400,
		"11/-1_0":          400,
		"11/99999999999_0": 400,
	} {
		if resp, body := ts.get(t, "/v1/results/"+unknownID+"/tiles/"+path); resp.StatusCode != want {
			t.Errorf("%s: got %d %s, want %d", path, resp.StatusCode, body, want)
		}
	}
}

// The server must render formats that a browser cannot display, and even images that are too damaged to inspect.
func TestViewRendersRawAndDamagedImages(t *testing.T) {
	ts := startServer(t, nil)
	// Build a pure red Bayer image, by setting every second pixel of every second row.
	mosaic := make([]byte, 64*64)
	for i := range mosaic {
		if i%2 == 0 && i/64%2 == 0 {
			mosaic[i] = 200
		}
	}
	deep := image.NewGray16(image.Rect(0, 0, 64, 64)) // Build a 16-bit image that uses only 12 bits.
	for i := range 64 * 64 {
		deep.SetGray16(i%64, i/64, color.Gray16{Y: uint16(i % 64 * 64)})
	}
	var whole bytes.Buffer
	if err := jpeg.Encode(&whole, newGradient(64, 64), nil); err != nil {
		t.Fatal(err)
	}
	raw := inspection.ImageInfo{
		Format:      inspection.FormatRaw,
		Width:       64,
		Height:      64,
		Stride:      64,
		PixelFormat: inspection.BayerRG8,
	}
	for name, c := range map[string]struct {
		storedImage
		red, green int // red and green are the expected values of the pixel at (60, 4).
	}{
		"a Bayer mosaic": {storedImage{data: mosaic, info: raw}, 200, 0},
		"16 bits": {
			storedImage{data: encodePNG(t, deep), info: inspection.ImageInfo{Format: inspection.FormatPNG}},
			243,
			243,
		},
		"a JPEG cut short": {
			storedImage{
				data: whole.Bytes()[:whole.Len()*3/4],
				info: inspection.ImageInfo{Format: inspection.FormatJPEG},
			},
			239,
			16,
		},
		"a wrong size given": {
			storedImage{
				data: encodePNG(t, newGradient(64, 64)),
				info: inspection.ImageInfo{Format: inspection.FormatPNG, Width: 99, Height: 99},
			},
			239,
			16,
		},
	} {
		id := fmt.Sprintf("%032x", len(ts.images)+1)
		ts.images[inspection.ResultID(id)] = c.storedImage
		im := ts.getJPEG(t, "/v1/results/"+id+"/view")
		if im.Bounds().Size() != image.Pt(64, 64) || !near(im, 60, 4, c.red, c.green) {
			t.Errorf("%s: got %v, colour %v; want 64 x 64 px, %d %d",
				name, im.Bounds().Size(), im.At(60, 4), c.red, c.green)
		}
	}
	ts.images[unknownID] = storedImage{
		data: []byte("no image"),
		info: inspection.ImageInfo{Format: inspection.FormatJPEG},
	}
	if resp, body := ts.get(t, "/v1/results/"+unknownID+"/view"); resp.StatusCode != 422 {
		t.Errorf("no image: got %d %s, want 422", resp.StatusCode, body)
	}
}

func TestViewRendersReferenceImages(t *testing.T) {
	ts := startServer(t, nil)
	ts.catalog.template = encodePNG(t, newGradient(100, 50))
	at := "/v1/recipes/pcb/revisions/3/references/" + url.PathEscape("a/b")
	im := ts.getJPEG(t, at+"/view?box=50,25,60,30")
	if im.Bounds().Size() != image.Pt(10, 5) || !near(im, 1, 1, 130, 130) {
		t.Errorf("got %v, colour %v; want the middle of the template", im.Bounds().Size(), im.At(1, 1))
	}
	if im := ts.getJPEG(t, at+"/tiles/7/0_0"); im.Bounds().Size() != image.Pt(100, 50) {
		t.Errorf("got a tile of %v, want all of the template", im.Bounds().Size())
	}
}

func TestViewCachesDecodedImages(t *testing.T) {
	ts := startServer(t, nil)
	ts.images[unknownID] = storedImage{
		data: encodePNG(t, newGradient(10, 10)),
		info: inspection.ImageInfo{Format: inspection.FormatPNG},
	}
	ts.getJPEG(t, "/v1/results/"+unknownID+"/view")
	ts.images[unknownID] = storedImage{err: inspection.ErrNotFound}
	ts.getJPEG(t, "/v1/results/"+unknownID+"/view")
}

// Most cameras send no image size, but the console needs the size to position defects.
func TestImageSizeIsReadFromHeader(t *testing.T) {
	ts := startServer(t, nil)
	c := ts.dial(t, "cam")
	c.sendFrame(1, encodePNG(t, newGradient(30, 20)),
		func(h *assayv1.FrameHeader) { h.Format = assayv1.ImageFormat_IMAGE_FORMAT_PNG })
	c.recvAnswer()
	c.sendFrame(2, []byte("no image"))
	c.recvAnswer()
	var got []image.Point
	for _, job := range ts.pipeline.receivedJobs() {
		got = append(got, image.Pt(job.Frame.Image.Width, job.Frame.Image.Height))
	}
	if want := []image.Point{{X: 30, Y: 20}, {}}; !slices.Equal(got, want) {
		t.Errorf("got sizes %v, want %v", got, want)
	}
}

// A live replay tests an edited recipe on production frames, and keeps some of their images. The server must be able to
// display these images even if they are raw pixels, as from a GigE camera.
func TestRawImageOfALiveReplayIsShown(t *testing.T) {
	st := replay.SQLStore{Store: openTestStore(t)}
	info, err := testset.New(testSets(st.Store), nil).KeepForGood(t.Context(), inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       64,
		Height:      32,
		Stride:      64,
		Data:        inspection.NewBuffer(nil, make([]byte, 64*32)),
	})
	noError(t, err)
	noError(t, st.CreateReplay(t.Context(), replay.Replay{ID: "r-1", Started: time.Now()}, "a", time.Minute))
	changed := replay.ReplayImage{Result: inspection.ResultID(fmt.Sprintf("%032d", 1)), Image: info}
	changed.State = replay.ImageChanged
	_, _, err = st.AddLiveImages(t.Context(), "r-1", []replay.ReplayImage{changed}, 0)
	noError(t, err)
	ts := startServerWith(t, nil, nil, allFeatures(t, st.Store)...)
	im := ts.getJPEG(t, fmt.Sprintf("/v1/replays/r-1/images/%032d/view?width=32", 1))
	if got := im.Bounds().Size(); got != image.Pt(32, 16) {
		t.Errorf("got %v, want 32 x 16 px", got)
	}
}
