//go:build gocv_specific_modules

package rtsp

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/video/videotest"
	"github.com/assay-vision/assay/internal/localport/porttest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// readUntil reads from s until Next returns the wanted error. If `want` is nil, it reads until an image arrives.
func readUntil(t testing.TB, s *Source, want error) camera.Acquisition {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for {
		acq, err := s.Next(ctx)
		if err != nil && (!errors.Is(err, camera.ErrAcquisition) || errors.Is(err, io.EOF)) {
			t.Fatalf("%v while waiting for %v: %+v", err, want, s.LiveStats())
		}
		if err == nil {
			if n, difference := identify(acq.Frame.Image); difference > codecError {
				t.Errorf("frame %d differs by %d", n, difference)
			}
		}
		if errors.Is(err, want) {
			return acq
		}
	}
}

func write(t *testing.T, data []byte) string {
	path := filepath.Join(t.TempDir(), "file")
	must(0, os.WriteFile(path, data, 0o600))
	return path
}

func TestIntegrationSourceSurvivesCameraAndDecoderRestarts(t *testing.T) {
	videotest.UseDecoder(t)
	if testing.Short() {
		t.Skip("runs in real time")
	}
	// Use a reserved address, so that no other test takes the port while the camera is down.
	cam := &server{clip: encode(t, 10, asH264), address: porttest.Addr(t), password: "p@ss/#1"}
	cam.start(t)
	var log bytes.Buffer
	s := must(Open(Config{
		URL:          "rtsp://admin@" + cam.address + "/live",
		PasswordFile: write(t, []byte("\ufeffp@ss/#1\r\n")),
		Timeout:      testTimeout,
	}, slog.New(slog.NewTextHandler(&log, nil))))
	defer s.Close()
	readUntil(t, s, nil)
	videotest.Signal(t, os.Kill)
	readUntil(t, s, camera.ErrInterrupted)
	readUntil(t, s, nil)

	cam.stop()
	readUntil(t, s, camera.ErrInterrupted)
	poll.UntilTrue(t, "a second attempt", func() bool { return strings.Contains(s.LiveStats().Detail, "refused") })
	cam.clip = encode(t, 10, asMJPEG)
	cam.start(t)
	if acq := readUntil(t, s, nil); acq.Frame.Image.Format != inspection.FormatJPEG || !acq.Live {
		t.Errorf("after a change to MJPEG: %+v", acq)
	}
	s.Close()
	if s.LiveStats().Reconnects != 2 || strings.Count(log.String(), "camera is away") != 2 {
		t.Errorf("want each of two outages once: %+v\n%s", s.LiveStats(), &log)
	}
}

// refusal opens a camera that is expected to be unusable, and returns the resulting error messages and log output.
func refusal(t *testing.T, config Config) string {
	var log bytes.Buffer
	config.Timeout = testTimeout
	s, err := Open(config, slog.New(slog.NewTextHandler(&log, nil)))
	if err == nil {
		poll.UntilTrue(t, "the first attempt", func() bool { return s.LiveStats().State != camera.Connecting })
		s.Close()
	}
	return fmt.Sprintf("%v %+v %s", err, config, &log)
}

func TestIntegrationErrorsGiveTheRemedyAndNoCredentials(t *testing.T) {
	videotest.UseDecoder(t)
	cam := &server{clip: encode(t, 1, asMJPEG), address: "127.0.0.1:0", password: "987654"}
	cam.start(t)
	for url, want := range map[string]string{
		"rtsp://admin:9876543@HOST/live":                "refused the login",
		"rtsp://admin:987654@HOST/u=a_password=987654":  "404 Not Found",
		"rtsp://admin:987654@127.0.0.1:1/?token=987654": "power, cable",
		"rtsp://admin:987654/x@HOST/live":               "not of the form",
		"rtsp://admin:987654?x@HOST/live":               "not of the form",
		"rtsp://admin:987654%@HOST/live":                "not of the form",
		"admin:987654@HOST":                             "not of the form",
	} {
		said := refusal(t, Config{URL: strings.Replace(url, "HOST", cam.address, 1)})
		if !strings.Contains(said, want) || strings.Contains(said, "987654") {
			t.Errorf("%s: %s; want %q and no password", url, said, want)
		}
	}
	if got := redact(errors.New("invalid Content-Base: '[rtsp://h/pw=98 7654/]'")); got != "invalid Content-Base: URL" {
		t.Errorf("redacted: %s", got)
	}
}

func TestIntegrationTLSTrustsOnlyTheGivenCA(t *testing.T) {
	videotest.UseDecoder(t)
	issuer := httptest.NewTLSServer(nil)
	issuer.Close()
	cam := &server{clip: encode(t, 1, asMJPEG), address: "127.0.0.1:0", tls: issuer.TLS}
	cam.start(t)
	config := Config{URL: "rtsps://" + cam.address + "/live"}
	if said := refusal(t, config); !strings.Contains(said, "set ca_file") {
		t.Errorf("with an unknown CA: %s", said)
	}
	config.CAFile = write(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw}))
	s := must(Open(config, nil))
	defer s.Close()
	readUntil(t, s, nil)
}
