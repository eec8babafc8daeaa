package benchmarks

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// prepareLoose teaches the default recipe from photographs of 20 good screws, which lie at any angle and are enlarged
// to 5 MP. The frames to inspect show other screws, and the first one is defective.
func (w *peerWorkload) prepareLoose(ctx context.Context) error {
	const goodImages, side = 20, 2240
	w.model = "screw"
	w.keeps = taughtKeeps
	taught, errTaught := w.readPhotos("train/good", goodImages)
	bad, errBad := w.readPhotos("test/defect", 1)
	good, errGood := w.readPhotos("test/good", largeFrames-1)
	if err := errors.Join(errTaught, errBad, errGood); err != nil {
		return err
	}
	photos := slices.Concat(taught, bad, good)
	all, err := drawFrames(len(photos), w.format, func(i int) (image.Image, error) {
		photo, err := jpeg.Decode(bytes.NewReader(photos[i].Image.Data.Bytes()))
		if err != nil {
			return nil, err
		}
		scene := image.NewGray(photo.Bounds())
		draw.Draw(scene, scene.Rect, photo, image.Point{}, draw.Src)
		return photographAt(image.Pt(side, side), scene, 0, i), nil
	})
	if err != nil {
		return err
	}
	w.frames = all[goodImages:]
	images := filepath.Join(w.dir, "good")
	if err := writeFrames(images, all[:goodImages]); err != nil {
		return err
	}
	return w.teachFine(ctx, images, train.AlignAuto)
}

// crops returns what the model sees of each frame, cut as for teaching.
func (w *peerWorkload) crops() (crops []inspection.Frame, _ error) {
	r, _, err := recipe.Load(filepath.Join(w.recipes(), w.model+".yaml"))
	if err != nil {
		return nil, err
	}
	if !r.Reference.Align.Locates() {
		return nil, errors.New("teaching wrote a recipe that does not locate the part")
	}
	cutter, err := locate.NewCutter(r.Reference)
	if err != nil {
		return nil, err
	}
	defer cutter.Close()
	in := w.manifest.Inputs[0]
	isBinned := in.Decode == models.DecodeBinned
	spec := imaging.Spec{Width: in.Width, Height: in.Height, Resize: imaging.Stretch, Binned: isBinned}
	for i, f := range w.frames {
		cut, _, err := cutter.SurfaceCrops(f.Image, "", r.PaintsFor(""))
		if err != nil {
			return nil, fmt.Errorf("frame %d: %w", i, err)
		}
		f.Image, _ = spec.BinnedCopy(cut[0])
		crops = append(crops, f)
	}
	return crops, nil
}

// drainTime is about how long a node needs after its turn, to judge the frames in flight and to write their images.
const drainTime = 2 * time.Second

// profiledTurn is like closedLoop, but also returns the CPU time per frame that the node spends outside the network, in
// ms. The inference threads also locate and cut out the part, so only a CPU profile can tell the two apart.
func (o *nodeTarget) profiledTurn(ctx context.Context, length time.Duration) (observation, float64, error) {
	file := filepath.Join(cmp.Or(o.config.profiles, o.config.dir), o.config.benchmarkID()+".pb.gz")
	profiled := make(chan error, 1)
	go func() { profiled <- o.saveProfile(ctx, file, length+drainTime) }()
	l, err := closedLoop(ctx, o, length)
	if err := errors.Join(err, <-profiled); err != nil {
		return l, 0, err
	}
	// The profile shows the threads of ONNX Runtime's own pool as external code.
	const network = `_Cfunc_RunOrtSession|_Cfunc_RunSession|_ExternalCode|libonnxruntime`
	out, err := exec.CommandContext(ctx, "go", "tool", "pprof", "-top", "-nodefraction=0", "-symbolize=none",
		"-focus="+network, file).CombinedOutput()
	var percent float64
	if found := regexp.MustCompile(`accounting for \S+ ([0-9.]+)%`).FindSubmatch(out); found != nil {
		percent, err = strconv.ParseFloat(string(found[1]), 64)
	}
	if err != nil || percent == 0 {
		return l, 0, errors.Join(fmt.Errorf("the CPU profile does not show the network: %.400s", out), err)
	}
	return l, ms(l.cpu) * (1 - percent/100), nil
}
