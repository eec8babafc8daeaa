package results

import (
	"bytes"
	"context"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/clitest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fakeResultClient is a fake ResultServiceClient that serves one result and its image.
type fakeResultClient struct {
	assayv1.ResultServiceClient
	*assayv1.GetResultResponse
}

func (o fakeResultClient) GetResult(
	_ context.Context,
	req *assayv1.GetResultRequest,
	_ ...grpc.CallOption,
) (*assayv1.GetResultResponse, error) {
	if !req.GetWithImage() {
		return &assayv1.GetResultResponse{Result: o.GetResultResponse.GetResult()}, nil
	}
	return o.GetResultResponse, nil
}

func TestDrawReadsEveryImageFormat(t *testing.T) {
	frame := image.NewGray(image.Rect(0, 0, 640, 400))
	for i := range frame.Pix {
		frame.Pix[i] = 90
	}
	var asJPEG bytes.Buffer
	if err := jpeg.Encode(&asJPEG, frame, nil); err != nil {
		t.Fatal(err)
	}
	judged := []*assayv1.Judgement{
		{Source: assayv1.Source_SOURCE_FALLBACK, Verdict: assayv1.Verdict_VERDICT_REVIEW},
		{
			Source:  assayv1.Source_SOURCE_MODEL,
			Verdict: assayv1.Verdict_VERDICT_FAIL,
			Defects: []*assayv1.Defect{
				{
					Id:      1,
					Class:   "scratch",
					Score:   0.9,
					Called:  true,
					Verdict: assayv1.Verdict_VERDICT_FAIL,
					Box:     &assayv1.Box{X1: 100, Y1: 100, X2: 200, Y2: 150},
				},
			},
			Heatmap: &assayv1.Heatmap{
				Png:  clitest.GrayPNG(t, 2, 1, func(x, _ int) uint8 { return uint8(x * 255) }),
				Area: &assayv1.Box{X2: 640, Y2: 400},
			},
		},
	}
	raw := inspection.ImageInfo{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       640,
		Height:      400,
		Stride:      640,
	}
	file := filepath.Join(t.TempDir(), "seen.png")
	for name, c := range map[string]struct {
		info inspection.ImageInfo
		data []byte
	}{
		"jpeg": {inspection.ImageInfo{Format: inspection.FormatJPEG}, asJPEG.Bytes()},
		"png": {
			inspection.ImageInfo{Format: inspection.FormatPNG},
			clitest.GrayPNG(t, 640, 400, func(int, int) uint8 { return 90 }),
		},
		"raw": {raw, frame.Pix},
	} {
		client := fakeResultClient{
			GetResultResponse: &assayv1.GetResultResponse{
				Image:  c.data,
				Result: &assayv1.Result{Id: "r", Image: proto.FromImageInfo(c.info), Judgements: judged},
			},
		}
		if err := Draw(t.Context(), &cli.App{}, client, "r", file); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		drawn, err := png.Decode(bytes.NewReader(data))
		if err != nil || drawn.Bounds().Size() != image.Pt(640, 400) {
			t.Fatalf("%s: got %v, %v", name, drawn, err)
		}
		at := func(x, y int) color.RGBA { return color.RGBAModel.Convert(drawn.At(x, y)).(color.RGBA) }
		line := at(99, 120)
		cold := at(20, 300)
		hot := at(620, 300)
		if line.R < 200 || line.G > 60 || cold != (color.RGBA{90, 90, 90, 255}) || hot.R < 180 || hot.G > 80 {
			t.Errorf("%s: got %v at the defect's edge, %v where the map is cold and %v where it is hot",
				name, line, cold, hot)
		}
	}
	missing := fakeResultClient{
		GetResultResponse: &assayv1.GetResultResponse{
			Result: &assayv1.Result{
				Id:    "r",
				Image: proto.FromImageInfo(inspection.ImageInfo{Size: 7, State: inspection.ImageEvicted}),
			},
		},
	}
	err := Draw(t.Context(), &cli.App{}, missing, "r", file)
	if err == nil || !strings.Contains(err.Error(), "no image to draw on (shed)") {
		t.Errorf("an image that was given up: got %v", err)
	}
}

// pendingImageClient is a fake client that at first reports the result's image as not yet stored.
type pendingImageClient struct {
	fakeResultClient
	asked *int // asked counts the requests. The third request gets the image.
}

func (l pendingImageClient) GetResult(
	ctx context.Context,
	req *assayv1.GetResultRequest,
	_ ...grpc.CallOption,
) (*assayv1.GetResultResponse, error) {
	if *l.asked++; *l.asked < 3 {
		return &assayv1.GetResultResponse{
			Result: &assayv1.Result{
				Id:    "r",
				Image: proto.FromImageInfo(inspection.ImageInfo{Size: 7, State: inspection.ImagePending}),
			},
		}, nil
	}
	return l.fakeResultClient.GetResult(ctx, req)
}

func TestFetchResultAndImageWaitsForPendingImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kept := inspection.ImageInfo{Format: inspection.FormatPNG, Size: 7, State: inspection.ImageKept}
		asked := 0
		client := pendingImageClient{
			fakeResultClient{
				GetResultResponse: &assayv1.GetResultResponse{
					Image:  []byte("pixels"),
					Result: &assayv1.Result{Id: "r", Image: proto.FromImageInfo(kept)},
				},
			},
			&asked,
		}
		_, im, err := fetchResultAndImage(t.Context(), &cli.App{}, client, "r")
		if err != nil || string(im.Data.Bytes()) != "pixels" {
			t.Errorf("got %q, %v after %d requests; want the image", im.Data.Bytes(), err, asked)
		}
		asked = -1 << 20
		_, _, err = fetchResultAndImage(t.Context(), &cli.App{}, client, "r")
		if err == nil || !strings.Contains(err.Error(), "not written yet") {
			t.Errorf("an image that never comes: got %v", err)
		}
	})
}
