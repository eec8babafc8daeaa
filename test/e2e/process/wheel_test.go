//go:build gocv_specific_modules && acceptance

package process_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func writeText(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// succeed runs a program and returns what it printed.
func succeed(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
	return string(out)
}

// tinySite has one recipe, whose model takes images of any size and almost no CPU.
func tinySite(t *testing.T, data, recipe string) *site {
	s := newSite(t, data, generous)
	s.recipes = t.TempDir()
	if err := os.CopyFS(
		filepath.Join(s.models, "tiny"),
		os.DirFS(testutil.RepoPath("benchmarks/models/tiny")),
	); err != nil {
		t.Fatal(err)
	}
	writeText(t, filepath.Join(s.recipes, recipe+".yaml"), "name: "+recipe+
		"\nmodel: tiny\nbudget: 60s\nfallback: REVIEW\nkeep: {pass: all}\nclasses:\n"+
		"  \"*\": {review_at: 0.5, reject_at: 0.9}\n")
	return s
}

// wheelPython is an environment of scripts/test-python.sh.
func wheelPython(name string) string {
	return filepath.Join(os.Getenv("ASSAY_PYTHONS"), name, "bin", "python")
}

func TestWheelLosesNoFrameWhenTheNodeIsKilled(t *testing.T) {
	for _, name := range []string{"oldest", "newest"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := tinySite(t, "", "tiny")
			node := s.start().ready()
			client := exec.CommandContext(t.Context(), wheelPython(name), "-u", "testdata/send_frames.py", s.grpc)
			var out, log strings.Builder
			client.Stdout = &out
			client.Stderr = &log
			if err := client.Start(); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				s.until("this process has 200 frames", func() bool {
					time.Sleep(200 * time.Millisecond)
					return s.received() > 200
				})
				node.kill()
				node = s.start().ready()
			}
			err := client.Wait()
			verdicts := map[string]string{}
			for line := range strings.Lines(out.String()) {
				serial, verdict, _ := strings.Cut(line, " ")
				verdicts[serial] = verdict
			}
			if err != nil || len(verdicts) != 1000 {
				t.Fatalf("%d verdicts: %v\n%s", len(verdicts), err, &log)
			}
			t.Log(regexp.MustCompile("protobuf .*").FindString(log.String()))
			results := s.list("")
			for _, r := range results {
				for _, j := range r.GetJudgements() {
					if j.GetSource() == assayv1.Source_SOURCE_MODEL {
						delete(verdicts, r.GetFrame().GetSerial())
					}
				}
			}
			t.Logf("1000 frames, 2 kills: %d results, lost or never judged %d", len(results), len(verdicts))
			if len(results) != 1000 || len(verdicts) > 0 {
				t.Error(verdicts)
			}
		})
	}
}

func TestWheelHasTypes(t *testing.T) {
	t.Log(succeed(t, wheelPython("newest"), "-m", "mypy", "--strict", "--disable-error-code=import-untyped",
		"--cache-dir", t.TempDir(), "testdata/send_frames.py"))
}

// The examples run as written, on Basler's emulated camera and on a video in place of the USB camera.
func TestWheelExamplesRun(t *testing.T) {
	t.Setenv("PYLON_CAMEMU", "1")
	s := tinySite(t, "", "my-product")
	s.start().ready()
	clip := filepath.Join(t.TempDir(), "clip.avi")
	succeed(t, wheelPython("newest"), "-c", `import cv2, numpy, sys
clip = cv2.VideoWriter(sys.argv[1], cv2.VideoWriter_fourcc(*"MJPG"), 5, (64, 64))
for i in range(5): clip.write(numpy.full((64, 64, 3), 10 * i, "uint8"))
clip.release()`, clip)
	local := strings.NewReplacer(
		"127.0.0.1:7070",
		s.grpc,
		"VideoCapture(0)",
		"VideoCapture('"+clip+"')",
		"StartGrabbing()",
		"StartGrabbingMax(5)",
		"CreateFirstDevice()",
		"CreateTl('BaslerCamEmu').CreateFirstDevice()",
	) // no discovery on the network
	readme := string(must(os.ReadFile(testutil.RepoPath("clients/python/README.md"))))
	for _, example := range regexp.MustCompile("(?s)```python\n(.*?)```").FindAllStringSubmatch(readme, -1) {
		succeed(t, wheelPython("newest"), "-c", local.Replace(example[1]))
	}
	judged := 0
	for _, r := range s.list("") {
		if r.GetJudgements()[0].GetSource() == assayv1.Source_SOURCE_MODEL {
			judged++
		}
	}
	if judged != 10 {
		t.Errorf("%d frames were judged, want 5 of each example", judged)
	}
}
