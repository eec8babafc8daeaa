package server_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"image"
	"image/png"
	"io"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/capture/imagefile"
	"github.com/assay-vision/assay/internal/server"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const formType = "multipart/form-data; boundary=cut"

// rampImage returns a grey image in which each pixel has the value of its index, modulo 256.
func rampImage(side int) *image.Gray {
	im := image.NewGray(image.Rect(0, 0, side, side))
	for i := range im.Pix {
		im.Pix[i] = byte(i)
	}
	return im
}

func encodeWith(t *testing.T, encode func(io.Writer, image.Image) error, im image.Image) string {
	t.Helper()
	var file strings.Builder
	if err := encode(&file, im); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func encodeTIFF(w io.Writer, im image.Image) error {
	return tiff.Encode(w, im, &tiff.Options{Compression: tiff.Deflate})
}

func gzipped(data string) string {
	var packed strings.Builder
	w := gzip.NewWriter(&packed)
	_, _ = io.WriteString(w, data)
	_ = w.Close()
	return packed.String()
}

// formOf returns a body of the type formType. The arguments alternate between a part's disposition and its content.
func formOf(parts ...string) (body string) {
	for i := 0; i < len(parts); i += 2 {
		body += "--cut\r\nContent-Disposition: form-data; " + parts[i] + "\r\n\r\n" + parts[i+1] + "\r\n"
	}
	return body + "--cut--\r\n"
}

const asFile = `name="file"; filename="a.png"`

func TestCallUnpacksWhatPeopleSend(t *testing.T) {
	ts := startServer(t, nil)
	want := rampImage(16)
	ts.pipeline.setHook(func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		got, err := imagefile.Frame(job.Frame.Image)
		if err != nil || got.Bounds() != want.Rect {
			return inspection.Answer{}, inspection.ErrImage
		}
		for i, grey := range want.Pix {
			if r, _, _, _ := got.At(i%16, i/16).RGBA(); byte(r>>8) != grey {
				return inspection.Answer{}, inspection.ErrImage
			}
		}
		return newAnswer(job, inspection.Pass, ""), nil
	})
	file, bitmap := encodeWith(t, png.Encode, want), encodeWith(t, bmp.Encode, want)
	for name, c := range map[string]struct{ body, contentType, encoding string }{
		"BMP":                 {body: bitmap},
		"TIFF":                {body: encodeWith(t, encodeTIFF, want)},
		"PGM":                 {body: "P5 16 16 255\n" + string(want.Pix)},
		"a wrong type":        {body: file, contentType: "application/json"},
		"gzip":                {body: gzipped(file), encoding: "gzip"},
		"a .gz file":          {body: gzipped(bitmap)},
		"a form":              {body: formOf(asFile, file), contentType: formType},
		"a file with no name": {body: formOf(`name="x"`, file), contentType: formType},
		"a form in gzip":      {gzipped(formOf(asFile, bitmap)), formType, "GZIP"},
		"a browser's form": {
			body:        formOf(`name="note"`, "hello", asFile, file, `name="more"; filename=""`, "", `name="lot"`, ""),
			contentType: formType,
		},
	} {
		code, body := ts.do(t, "POST", "/v1/inspect?recipe=pcb", c.body,
			"Content-Type", c.contentType, "Content-Encoding", c.encoding)
		if code != http.StatusOK {
			t.Errorf("%s: got %d %s", name, code, body)
		}
		if c.contentType == "" {
			if err := ts.callImage(testContext(t), []byte(c.body)); err != nil {
				t.Errorf("%s over gRPC: %v", name, err)
			}
		}
	}
	ts.awaitImageBytes(t, 0)
}

func TestCallTakesTheFieldsOfAForm(t *testing.T) {
	ts := startServer(t, nil)
	form := formOf(`name="recipe"`, "pcb", asFile, jpegStart, `name="serial"`, "SN1")
	code, body := ts.do(t, "POST", "/v1/inspect?recipe=pcb", form, "Content-Type", formType)
	if code != http.StatusOK || ts.pipeline.newestJob().Frame.Serial != "SN1" {
		t.Errorf("got %d %s, and not the serial of the form", code, body)
	}
	if code, body := ts.do(t, "POST", "/v1/inspect?serial=SN2", form, "Content-Type", formType); code != 400 {
		t.Errorf("two serials: got %d %s, want 400", code, body)
	}
}

func TestCallUnderstandsAFormFieldHoweverItIsSpelt(t *testing.T) {
	ts := startServer(t, nil)
	form := formOf(asFile, jpegStart, `name="Serial"`, "SN1", `name="runId"`, "R", `name="CAMERA-SERIAL"`, "C",
		`name="field.cavity"`, "3", `name="Fields[Mould no]"`, "M7", `name="field"`, "shift=B")
	code, body := ts.do(t, "POST", "/v1/inspect?recipe=pcb&serial=SN1", form, "Content-Type", formType)
	if code != http.StatusOK || strings.Contains(body, "unknown") {
		t.Fatalf("got %d %s, want no warning", code, body)
	}
	job := ts.pipeline.newestJob()
	if f := job.Frame; job.Invalid != nil || f.Serial != "SN1" || f.RunID != "R" || f.CameraSerial != "C" ||
		f.Fields != `{"Mould no":"M7","cavity":"3","shift":"B"}` {
		t.Errorf("got %+v and the fault %v, want all fields of the form", f, job.Invalid)
	}
	if code, body := ts.do(
		t,
		"POST",
		"/v1/inspect?recipe=pcb&serial=SN2",
		form,
		"Content-Type",
		formType,
	); code != 400 {
		t.Errorf("two serials: got %d %s, want 400", code, body)
	}
}

func TestCallWarnsOfAMisspeltFormField(t *testing.T) {
	ts := startServer(t, nil)
	for _, c := range []struct {
		name, query, serial string
		warns, isInvalid    bool
	}{
		{name: "seriall", serial: "X", warns: true, isInvalid: true},
		{name: "serail", serial: "X", warns: true, isInvalid: true},
		{name: "Serial Number", serial: "X", warns: true, isInvalid: true},
		{name: "seriall", query: "&serial=SN1", serial: "SN1", warns: true},
		{name: "veiw", warns: true},
		{name: "lot_no", warns: true},
		{name: "submit"},
		{name: "series"},
		{name: "material"},
		{name: "id"},
	} {
		form := formOf(asFile, jpegStart, `name="`+c.name+`"`, "X")
		code, body := ts.do(t, "POST", "/v1/inspect?recipe=pcb"+c.query, form, "Content-Type", formType)
		if code != http.StatusOK || strings.Contains(body, "is unknown") != c.warns {
			t.Errorf("%+v: got %d %s", c, code, body)
		}
		job := ts.pipeline.newestJob()
		if job.Frame.Serial != c.serial || (job.Invalid != nil) != c.isInvalid {
			t.Errorf("%+v: got the serial %q and the fault %v", c, job.Frame.Serial, job.Invalid)
		}
	}
}

func TestStreamedFileWithASecondImageIsNotJudged(t *testing.T) {
	ts := startServer(t, nil)
	camera := ts.dial(t, "cam")
	file := encodeWith(t, png.Encode, rampImage(16))
	for i, c := range []struct {
		image     string
		format    assayv1.ImageFormat
		isInvalid bool
	}{
		{file, assayv1.ImageFormat_IMAGE_FORMAT_PNG, false},
		{file + file, assayv1.ImageFormat_IMAGE_FORMAT_PNG, true},
		{file + file, assayv1.ImageFormat_IMAGE_FORMAT_RAW, false},
	} {
		camera.sendFrame(uint64(i+1), []byte(c.image), func(h *assayv1.FrameHeader) { h.Format = c.format })
		camera.recvAnswer()
		if got := ts.pipeline.newestJob().Invalid; (got != nil) != c.isInvalid {
			t.Errorf("frame %d: got the fault %v, want one: %t", i+1, got, c.isInvalid)
		}
	}
}

func TestCallRefusesWhatIsNotOneImage(t *testing.T) {
	const limit = 1 << 16
	ts := startServer(t, func(c *server.Config) {
		c.MaxFrameBytes = limit
		c.MaxPixels = 200 * 200
	})
	file, deep := encodeWith(t, png.Encode, rampImage(16)), image.NewGray16(image.Rect(0, 0, 9, 9))
	page := encodeWith(t, encodeTIFF, rampImage(16))
	// Let the only directory name itself as the next page, with the offset that follows its tags.
	directory := int(page[4]) | int(page[5])<<8
	next := directory + 2 + 12*int(page[directory])
	twoPages := page[:next] + string([]byte{byte(len(page)), byte(len(page) >> 8), 0, 0}) + page[next+4:] +
		page[directory:next+4]
	for name, c := range map[string]struct {
		body, contentType, encoding string
		code                        int
		want                        string
	}{
		"base64":          {body: base64.StdEncoding.EncodeToString([]byte(file)), code: 415, want: "base64"},
		"a file name":     {body: "a.png", code: 415, want: "needs an @"},
		"an unnamed form": {body: formOf(asFile, file), code: 415, want: "form"},
		"WebP":            {body: "RIFF....WEBP", code: 415, want: "WebP"},
		"two files":       {body: file + file, code: 415, want: "second image"},
		"two in gzip":     {body: gzipped(file) + gzipped(file), code: 415, want: "second image"},
		"gzip twice":      {body: gzipped(gzipped(file)), code: 415, want: "gzip"},
		"broken gzip":     {body: gzipped(file)[:30], code: 415, want: "gzip"},
		"two pages":       {body: twoPages, code: 415, want: "2 pages"},
		"a deep TIFF":     {body: encodeWith(t, encodeTIFF, deep), code: 415, want: "8 bits"},
		"a deep PNG":      {body: encodeWith(t, png.Encode, deep), code: 415, want: "8 bits"},
		"Brotli":          {file, "", "br", 415, "Content-Encoding"},
		"two form files":  {formOf(asFile, file, `name="other"`, file), formType, "", 415, "second file"},
		"no form file":    {formOf(`name="image"`, "/9j/4AAQ"), formType, "", 415, "only text fields"},
		"a broken form":   {strings.TrimSuffix(formOf(asFile, file), "--cut--\r\n"), formType, "", 415, "broke off"},
		"a large form":    {formOf(asFile, jpegStart+string(make([]byte, limit))), formType, "", 413, "frame_bytes"},
		"a large gzip":    {body: gzipped(jpegStart + string(make([]byte, limit))), code: 413, want: "frame_bytes"},
		"many pixels":     {body: encodeWith(t, encodeTIFF, rampImage(201)), code: 413, want: "frame_pixels"},
		"many bytes": {
			body: encodeWith(t, encodeTIFF, image.NewNRGBA(image.Rect(0, 0, 160, 160))), code: 413, want: "frame_bytes",
		},
	} {
		code, body := ts.do(t, "POST", "/v1/inspect?recipe=pcb", c.body,
			"Content-Type", c.contentType, "Content-Encoding", c.encoding)
		if code != c.code || !strings.Contains(body, c.want) {
			t.Errorf("%s: got %d %s, want %d and %q", name, code, body, c.code, c.want)
		}
		if c.code == 415 && c.contentType+c.encoding == "" {
			if err := ts.callImage(testContext(t), []byte(c.body)); status.Code(err) != codes.InvalidArgument {
				t.Errorf("%s over gRPC: got %v, want InvalidArgument", name, err)
			}
		}
	}
	if n := metricValue(t, ts, "assay_server_frames_received_total"); n != 0 {
		t.Errorf("%v refused calls reached the pipeline", n)
	}
	ts.awaitImageBytes(t, 0)
}

func TestCallHandsADamagedImageToThePipeline(t *testing.T) {
	ts := startServer(t, nil)
	damaged := [][]byte{make([]byte, 99), bytes.Repeat([]byte{0xFF, 0x01}, 99)}
	for _, encode := range []func(io.Writer, image.Image) error{png.Encode, bmp.Encode, encodeTIFF} {
		file := encodeWith(t, encode, rampImage(99))
		damaged = append(damaged, []byte(file[:len(file)/2]), []byte(file[:20]))
	}
	for _, file := range damaged {
		if err := ts.callImage(testContext(t), file); err != nil {
			t.Errorf("%.12q: %v", file, err)
		} else if got := ts.pipeline.newestJob().Frame.Image.Format; got == inspection.FormatRaw {
			t.Errorf("%.12q was decoded", file)
		}
	}
	ts.awaitImageBytes(t, 0)
}

func TestRPCHonoursTheHeaderIdempotencyKey(t *testing.T) {
	ts := startServer(t, nil)
	ctx := metadata.AppendToOutgoingContext(testContext(t), "Idempotency-Key", "K")
	if err := ts.callImage(ctx, []byte(jpegStart)); err != nil {
		t.Fatal(err)
	}
	if job := ts.pipeline.newestJob(); job.Frame.Key.Session != "call:K" || !job.HasIdempotencyKey {
		t.Errorf("got the frame %s, want the header's key", job.Frame.Key)
	}
	request := &assayv1.InspectImageRequest{Recipe: "pcb", Image: []byte(jpegStart), IdempotencyKey: "other"}
	_, err := assayv1.NewInspectionServiceClient(ts.conn).InspectImage(ctx, request)
	if status.Code(err) != codes.InvalidArgument {
		t.Errorf("two keys: got %v, want InvalidArgument", err)
	}
}

func TestCallListsTheObjects(t *testing.T) {
	ts := startServer(t, nil)
	ts.pipeline.setHook(func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		answer := newAnswer(job, inspection.Pass, "")
		answer.Judgement.Regions = []inspection.RegionResult{
			{Name: "caps", Objects: []inspection.ObjectResult{{Number: 1}, {Number: 2}}},
			{Name: "pins", Objects: []inspection.ObjectResult{{Number: 1}}},
		}
		return answer, nil
	})
	got, err := assayv1.NewInspectionServiceClient(ts.conn).
		InspectImage(testContext(t), &assayv1.InspectImageRequest{Recipe: "pcb", Image: []byte(jpegStart)})
	objects := got.GetObjects()
	if err != nil || len(objects) != 3 || objects[1].GetNumber() != 2 || objects[2].GetRegion() != "pins" {
		t.Errorf("got %v and %v, want three objects with their regions", objects, err)
	}
}

func TestCameraAsksTheInterlockWhereItMaySend(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{
		Name: "narrow", Role: access.Camera, Lines: []string{"L3"}, Station: "aoi", Camera: "top",
	})
	for _, c := range []struct {
		line, station string
		want          codes.Code
	}{{"L3", "aoi", codes.OK}, {"L3", "final", codes.PermissionDenied}, {"L4", "aoi", codes.PermissionDenied}} {
		_, err := assayv1.NewPartServiceClient(secure.tlsConn).CheckInterlock(withKey(testContext(t), key),
			&assayv1.CheckInterlockRequest{Line: c.line, Station: c.station, Serial: "SN1"})
		if status.Code(err) != c.want {
			t.Errorf("%s/%s: got %v, want %v", c.line, c.station, err, c.want)
		}
	}
}
