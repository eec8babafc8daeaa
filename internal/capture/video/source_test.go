//go:build gocv_specific_modules

package video

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/video/child"
	"github.com/assay-vision/assay/internal/capture/video/videotest"
)

const (
	frames = 40
	// codecError is the largest pixel error accepted from lossy compression. A corrupted image block differs by 50 or
	// more.
	codecError = 40
	x264       = "-c:v libx264 -pix_fmt yuv420p -preset veryfast -qp 12 -g 10 -bf 2 -b_strategy 0"
	mjpeg      = "-c:v mjpeg -q:v 2"
)

func open(t *testing.T, config Config) *Source {
	t.Helper()
	s, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func write(t *testing.T, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, data, 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// readAll reads all frames of a test video, and checks that each matches the image from which it was encoded. If
// inPlace is true, it also checks each frame's serial.
func readAll(t *testing.T, s *Source, inPlace bool) (images int, gaps []error) {
	t.Helper()
	for {
		acq, err := s.Next(t.Context())
		switch {
		case errors.Is(err, io.EOF):
			return images, gaps
		case errors.Is(err, camera.ErrAcquisition) && acq.Frame.Image.Data == nil:
			gaps = append(gaps, err)
			continue
		case err != nil || acq.Frame.Image.Validate() != nil || acq.Frame.Image.PixelFormat != inspection.BGR8:
			t.Fatalf("%+v: %v", acq, err)
		}
		images++
		n, difference := videotest.Identify(acq.Frame.Image.Data.Bytes())
		if difference > codecError || inPlace && acq.Frame.Serial != fmt.Sprintf("line 3-%06d", n+1) {
			t.Errorf("%s shows frame %d and differs from it by %d", acq.Frame.Serial, n+1, difference)
		}
	}
}

func TestIntegrationWholeTruncatedAndDamagedFiles(t *testing.T) {
	videotest.UseDecoder(t)
	if testing.Short() {
		t.Skip("starts many processes")
	}
	for _, c := range [][2]string{{"avi", mjpeg}, {"mp4", x264 + " -movflags faststart"}, {"mkv", x264}} {
		t.Run(c[0], func(t *testing.T) {
			t.Parallel()
			name := "line 3." + c[0]
			path := videotest.Encode(t, name, frames, c[1])
			s := open(t, Config{Path: path})
			if images, gaps := readAll(t, s, true); images != frames || s.Len() != frames || gaps != nil {
				t.Errorf("whole: %d images of %d declared, want %d; gaps %v", images, s.Len(), frames, gaps)
			}
			data, _ := os.ReadFile(path)
			images, gaps := readAll(t, open(t, Config{Path: write(t, name, data[:len(data)/2])}), false)
			if images == 0 || gaps == nil || !strings.Contains(gaps[len(gaps)-1].Error(), "truncated") {
				t.Errorf("truncated: %d images, gaps %v", images, gaps)
			}
			key := videotest.Packets(t, path)[10].Data
			clear(data[bytes.Index(data, key):][len(key)/2 : len(key)])
			images, gaps = readAll(t, open(t, Config{Path: write(t, name, data)}), true)
			if images < frames-12 || gaps == nil || images+len(gaps) != frames {
				t.Errorf("damaged: %d images, gaps %v", images, gaps)
			}
		})
	}
}

// Every video format listed in docs/how-to/cameras.md must be readable with the FFmpeg that scripts/ffmpeg.sh builds.
// In the test files the audio is longer than the video. This lengthens the declared duration, which must not be
// mistaken for missing frames.
func TestIntegrationEachListedFormatIsReadWhole(t *testing.T) {
	videotest.UseDecoder(t)
	if testing.Short() {
		t.Skip("starts many processes")
	}
	const (
		count = 5
		x265  = "-c:v libx265 -pix_fmt yuv420p -preset ultrafast -x265-params qp=8:log-level=none"
		vpx   = " -pix_fmt yuv420p -qmax 4 -b:v 9M -deadline realtime"
	)
	for _, c := range []struct{ container, video, sound string }{
		{"mp4", x265, "aac"},
		{"mov", "-c:v png", "pcm_s16le"},
		{"mp4", x264 + " -movflags frag_keyframe+empty_moov", "aac -ar 8000"},
		// IP cameras record like this. One audio packet lasts as long as three video frames.
		{"mkv", x264, "aac -ar 8000"},
		{"mkv", "-c:v ffv1", "flac"},
		{"webm", "-c:v libvpx" + vpx, "libvorbis"},
		{"webm", "-c:v libvpx-vp9" + vpx, "libopus"},
		{"avi", "-c:v mpeg4 -q:v 1", "mp2"},
		{"avi", "-c:v huffyuv", "ac3"},
		{"avi", "-c:v rawvideo", "pcm_s16le"},
		{"ts", x264, "aac"},
		{"ts", "-c:v mpeg2video -q:v 1", "ac3"},
		{"mpg", "-c:v mpeg1video -q:v 1", "mp2"},
	} {
		t.Run(c.container+" "+strings.Fields(c.video)[1], func(t *testing.T) {
			t.Parallel()
			path := videotest.Encode(t, "line 3."+c.container, count, "-f lavfi -i sine=d=1 -c:a", c.sound, c.video)
			if images, gaps := readAll(t, open(t, Config{Path: path}), true); images != count || gaps != nil {
				t.Errorf("%d images, want %d; gaps %v", images, count, gaps)
			}
		})
	}
}

func TestIntegrationColoursFollowTheMatrixAndRange(t *testing.T) {
	videotest.UseDecoder(t)
	if testing.Short() {
		t.Skip("starts many processes")
	}
	const y, u, v = 120, 90, 180
	var yuv []byte
	for _, plane := range [][2]int{{y, 1024}, {u, 256}, {v, 256}} {
		yuv = append(yuv, bytes.Repeat([]byte{byte(plane[0])}, plane[1])...)
	}
	for _, c := range []struct {
		declared string
		override Colour
		kr, kb   float64
		full     bool
	}{
		{"", Colour{}, 0.299, 0.114, false},
		{"-colorspace bt709", Colour{}, 0.2126, 0.0722, false},
		{"-colorspace bt709 -color_range pc", Colour{}, 0.2126, 0.0722, true},
		{"-colorspace bt709 -color_range pc", Colour{"bt2020", "limited"}, 0.2627, 0.0593, false},
	} {
		path := filepath.Join(t.TempDir(), "colour.mp4")
		options := strings.Fields("-f rawvideo -s 32x32 -i - -c:v libx264 -qp 0 " + c.declared)
		videotest.FFmpeg(t, yuv, append(options, path)...)
		acq, err := open(t, Config{Path: path, Colour: c.override}).Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		luma := (y - 16) * 255 / 219.0
		gain := 255 / 224.0
		if c.full {
			luma, gain = y, 1
		}
		r := luma + 2*(1-c.kr)*(v-128)*gain
		b := luma + 2*(1-c.kb)*(u-128)*gain
		want := [3]float64{b, (luma - c.kr*r - c.kb*b) / (1 - c.kr - c.kb), r}
		for i, got := range acq.Frame.Image.Data.Bytes() {
			if math.Abs(float64(got)-want[i%3]) > 1 {
				t.Fatalf("%+v: sample %d is %d, want BGR %.1f", c, i, got, want)
			}
		}
	}
}

func TestIntegrationVideoRotationIsApplied(t *testing.T) {
	videotest.UseDecoder(t)
	path := filepath.Join(t.TempDir(), "phone.mp4")
	plain := videotest.Encode(t, "plain.mp4", 1, "-c:v libx264rgb -qp 0")
	videotest.FFmpeg(t, nil, "-i", plain, "-c", "copy", "-metadata:s:v", "rotate=90", path)
	want := videotest.FFmpeg(t, nil, "-i", path, "-f", "rawvideo", "-pix_fmt", "bgr24", "-")
	acq, err := open(t, Config{Path: path}).Next(t.Context())
	if im := acq.Frame.Image; err != nil || im.Width != videotest.Height || !bytes.Equal(im.Data.Bytes(), want) {
		t.Errorf("%d x %d pixels, %v; want those of ffmpeg", im.Width, im.Height, err)
	}
}

func TestIntegrationTimeGoesOnWhereTwoRecordingsAreJoined(t *testing.T) {
	videotest.UseDecoder(t)
	for _, options := range []string{x264, x264 + " -bf 0"} {
		piece, err := os.ReadFile(videotest.Encode(t, "piece.ts", 2*frames, options))
		if err != nil {
			t.Fatal(err)
		}
		s := open(t, Config{Path: write(t, "joined.ts", slices.Concat(piece, piece))})
		var last time.Duration
		for acq, err := s.Next(t.Context()); !errors.Is(err, io.EOF); acq, err = s.Next(t.Context()) {
			if err == nil {
				last = *acq.VideoTime
			}
		}
		// The decoder may lose a few frames at the joint.
		if want := (4*frames - 1) * time.Second / 25; last > want || last < want-4*time.Second/25 {
			t.Errorf("%s: the last frame has the time %v, want %v", options, last, want)
		}
	}
}

func TestIntegrationAKilledDecoderAndAnEndedContextLoseNoFrame(t *testing.T) {
	videotest.UseDecoder(t)
	// The decoded video does not fit into the pipe's buffer, so the decoder process keeps running.
	s := open(t, Config{Path: videotest.Encode(t, "line 3.avi", frames, mjpeg)})
	if _, err := s.Next(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Next(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Next with an ended context: %v", err)
	}
	videotest.Signal(t, os.Kill)
	if images, gaps := readAll(t, s, true); images != frames-1 || gaps != nil || s.crashedAt == 0 {
		t.Errorf("%d more images, want %d; gaps %v; crash at %d", images, frames-1, gaps, s.crashedAt)
	}
	s.Close()
	if _, err := s.Next(t.Context()); !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("Next after Close: %v", err)
	}
}

func TestIntegrationADecoderThatAlwaysCrashesEndsTheFileWithAGap(t *testing.T) {
	videotest.UseDecoder(t)
	var ready bytes.Buffer
	child.Write(&ready, child.Message{Kind: child.Ready})
	path := write(t, "ready", ready.Bytes())
	t.Setenv(child.PathVariable, write(t, "crash", []byte("#!/bin/sh\ncat '"+path+"'; echo boom >&2; exit 3")))
	_, gaps := readAll(t, open(t, Config{Path: path}), true)
	if len(gaps) != 1 || !strings.Contains(gaps[0].Error(), "boom") {
		t.Errorf("gaps %v, want one with the cause", gaps)
	}
}

func TestIntegrationFilesThatCannotBeRead(t *testing.T) {
	videotest.UseDecoder(t)
	refused := func(config Config, kind error, text string) {
		t.Helper()
		if _, err := Open(config); !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
			t.Errorf("%v, want %v with %q", err, kind, text)
		}
	}
	refused(Config{Path: write(t, "x.avi", bytes.Repeat([]byte("text "), 1000))}, inspection.ErrImage, "ffmpeg -i")
	path := videotest.Encode(t, "GBK \xb0\xe5.avi", 1, mjpeg)
	size := int64(3 * videotest.Width * videotest.Height)
	refused(Config{Path: path, MaxBytes: size - 1}, inspection.ErrImageTooLarge, "160 x 128")
	acq, err := open(t, Config{Path: path, MaxBytes: size, NoSerial: true}).Next(t.Context())
	if err != nil || acq.Frame.Serial != "" {
		t.Errorf("serial %q, %v; want an image without serial", acq.Frame.Serial, err)
	}
	t.Setenv(child.PathVariable, "/no/assay-video")
	refused(Config{Path: path}, inspection.ErrUnavailable, "make build")
}
