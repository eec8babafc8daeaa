package livepage

import (
	"bytes"
	"context"
	"encoding/json"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/agent"
)

// chart is 64x32 px: a chessboard of 0 and 100 on the left, white on the right.
func chart() inspection.Image {
	data := bytes.Repeat([]byte{255}, 64*32)
	for i := range data {
		if i%64 < 32 {
			data[i] = byte((i + i/64) % 2 * 100)
		}
	}
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       64,
		Height:      32,
		Stride:      64,
		Data:        inspection.NewBuffer(nil, data),
	}
}

// oneCamera yields the chart a number of times.
type oneCamera struct {
	dir  string
	left int
}

func (c *oneCamera) Trigger(context.Context, string) error { return nil }

func (c *oneCamera) Status() agent.Status {
	return agent.Status{TeachDir: c.dir, Cameras: []agent.CameraStatus{{Name: "top"}}}
}

func (c *oneCamera) Image(ctx context.Context, _ string, after time.Time) (agent.Image, error) {
	if c.left--; c.left < 0 {
		<-ctx.Done()
		return agent.Image{}, ctx.Err()
	}
	return agent.Image{Image: chart(), At: after.Add(time.Second)}, nil
}

func doRequest(p *Page, method, target string, headers ...string) *httptest.ResponseRecorder {
	if target[0] == '/' {
		target = "http://127.0.0.1:7075" + target
	}
	request := httptest.NewRequest(method, target, nil)
	response := httptest.NewRecorder()
	for h := range slices.Chunk(headers, 2) {
		request.Header.Set(h[0], h[1])
	}
	p.ServeHTTP(response, request)
	return response
}

func TestRequestsOfOtherSitesAndBadOnesAreRefused(t *testing.T) {
	p := New(&oneCamera{dir: t.TempDir()}, http.NotFoundHandler())
	defer p.Close()
	for request, want := range map[string]int{
		"GET / Sec-Fetch-Site cross-site":                            200,
		"GET http://localhost:9000/api/status":                       200,
		"GET http://[::1]:7075/app.js":                               200,
		"POST /api/cameras/top/trigger Origin http://127.0.0.1:7075": 204,
		"POST /api/cameras/top/trigger Origin http://127.0.0.1:8080": 403,
		"POST /api/cameras/top/trigger Origin null":                  403,
		"GET /api/cameras/top/frame Sec-Fetch-Site same-site":        403,
		"GET http://127.0.0.1.example.com:7075/api/status":           403,
		"GET /api/cameras/top/trigger":                               404,
		"POST /api/cameras/..%2Fa/save?product=a&count=1":            404,
		"POST /api/cameras/top/save?product=..&count=1":              400,
		"POST /api/cameras/top/save?product=a/../../b&count=1":       400,
		"POST /api/cameras/top/save?product=a&count=501":             400,
	} {
		f := strings.Fields(request)
		if got := doRequest(p, f[0], f[1], f[2:]...); got.Code != want {
			t.Errorf("%s: got %d %s, want %d", request, got.Code, got.Body, want)
		}
	}
}

func TestFrameMeasuresAndShowsTruePixels(t *testing.T) {
	p := New(&oneCamera{left: 2}, http.NotFoundHandler())
	for region, want := range map[string]float64{"2,2,20,20": 400 * 400, "40,0,900,900": 0} {
		var f frame
		json.Unmarshal(doRequest(p, "GET", "/api/cameras/top/frame?zoom=30,-5,4,2&region="+region).Body.Bytes(), &f)
		if f.Focus != want || f.Black != 0.25 || f.White != 0.5 || f.Mean != 152.5 || f.Histogram[100] != 512 {
			t.Errorf("region %s: got %+v, want a focus of %v", region, f, want)
		}
		crop, err := png.Decode(bytes.NewReader(f.Data))
		if err != nil {
			t.Fatal(err)
		}
		if pix := crop.(*image.RGBA).Pix; f.Shown != [4]int{30, 0, 4, 2} || pix[0] != 0 || pix[4] != 100 ||
			pix[8] != 255 {
			t.Errorf("got %v: %v", f.Shown, pix)
		}
	}
}

func TestSaveWritesExactImagesAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cameras := &oneCamera{dir: t.TempDir(), left: 3}
		p := New(cameras, http.NotFoundHandler())
		defer p.Close()
		for _, want := range []int{2, 1} {
			doRequest(p, "POST", "/api/cameras/top/save?product=cap&count=2")
			time.Sleep(2 * saveIdleTimeout)
			if got := p.saves.snapshot()["top"]; got.Active || got.Saved != want || (got.Error == "") != (want == 2) {
				t.Errorf("got %+v, want %d saved", got, want)
			}
		}
		files, _ := filepath.Glob(filepath.Join(cameras.dir, "cap/top/*"))
		if len(files) != 3 {
			t.Fatalf("got %v", files)
		}
		data, _ := os.ReadFile(files[0])
		if im, err := png.Decode(
			bytes.NewReader(data),
		); err != nil ||
			!bytes.Equal(im.(*image.Gray).Pix, chart().Data.Bytes()) {
			t.Errorf("the file is not the frame: %v", err)
		}
	})
}

func FuzzRender(f *testing.F) {
	f.Add("region=0,0,1,1&zoom=-9,2147483647,2147483647,1", uint16(1), uint8(1))
	f.Add("", uint16(3000), uint8(1))
	f.Fuzz(func(t *testing.T, text string, width uint16, height uint8) {
		query, _ := url.ParseQuery(text)
		region, _ := parseRect(query, "region")
		zoom, _ := parseRect(query, "zoom")
		shown, _ := render(inspection.Image{
			Format:      inspection.FormatRaw,
			PixelFormat: inspection.BayerGB8,
			Width:       int(width),
			Height:      int(height),
			Stride:      int(width),
			Data:        inspection.NewBuffer(nil, make([]byte, int(width)*int(height))),
		}, region, zoom)
		if _, err := json.Marshal(shown); err != nil {
			t.Error(err)
		}
	})
}
