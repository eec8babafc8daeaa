package process_test

import (
	"bytes"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
)

// A client that gets its answer in time must not report a fallback. A fallback would stay in the record, and would
// keep the part from passing even after an operator has found a false call.
func TestEachClientLeavesTheVerdictThatItGot(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	for name, rule := range map[string]string{"fail": "reject_at: 0.3", "review": "review_at: 0.3"} {
		n.WriteRecipe(name+".yaml", strings.NewReplacer("review_at: 0.3, reject_at: 0.49", rule,
			"fallback: REVIEW", "fallback: UNDETERMINED").Replace(testutil.BoardRecipe(name)))
	}
	n.Start()
	n.WaitRecipeReady("fail")
	n.WaitRecipeReady("review")
	good := n.GoodBoard(inspection.FormatPNG)
	var wrongSize bytes.Buffer
	testutil.NoError(t, png.Encode(&wrongSize, image.NewGray(image.Rect(0, 0, 64, 64))))
	for _, c := range []struct {
		want   inspection.Verdict
		recipe string
		frame  inspection.Frame
	}{
		{inspection.Pass, "fail", good},
		{inspection.Fail, "fail", n.BadBoard(inspection.FormatPNG)},
		{inspection.Review, "review", n.BadBoard(inspection.FormatPNG)},
		{inspection.Undetermined, "fail", testutil.WithImage(good, wrongSize.Bytes())},
	} {
		for _, client := range []string{"go", "python", "stream"} {
			// Each part has its own station, so that the node does not take the repeated images for a frozen camera.
			serial := client + "-" + c.want.String()
			file := filepath.Join(t.TempDir(), serial+".png")
			testutil.NoError(t, os.WriteFile(file, testutil.ImageBytes(c.frame), 0o600))
			args := []string{"--recipe", c.recipe, "--reference", c.frame.Reference, "--station", serial, file}
			// The programs exit with an error for UNDETERMINED, so only their record is checked.
			var output []byte
			switch client {
			case "go":
				frame := testutil.WithImage(c.frame, testutil.ImageBytes(c.frame))
				frame.Serial = serial
				frame.Recipe = c.recipe
				stream := n.NewCamera(serial, func(cfg *camera.StreamConfig) { cfg.Station = serial })
				n.Judge(stream, frame)
				testutil.CloseCamera(t, stream)
			case "python":
				args = append([]string{"-m", "assay_camera", "--address", n.GRPCAddr()}, args...)
				output, _ = pythontest.Command(t.Context(), t, args...).CombinedOutput()
			case "stream":
				output, _ = n.AssayCommand(append([]string{"stream"}, args...)...).CombinedOutput()
			}
			results := n.ListResults(inspection.Query{Station: serial})
			if len(results) != 1 || results[0].Effective.Verdict != c.want {
				t.Errorf("%s: got %+v, want one result with that verdict\n%s", serial, results, output)
				continue
			}
			for _, a := range n.Result(results[0].ID).Announced {
				if a.Verdict != c.want || a.Source == inspection.SourceCamera {
					t.Errorf("%s: got the announcement %+v, want only the node's answer", serial, a)
				}
			}
		}
	}
}
