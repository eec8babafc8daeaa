package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"image"
	"log/slog"
	"path/filepath"

	"golang.org/x/sys/cpu"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/optimize/proof"
	"github.com/assay-vision/assay/internal/optimize/quantize"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// networkBuilder returns the ONNX file of a network.
type networkBuilder func(networkOptions) ([]byte, error)

// ownModelCase returns a workload with a plant's own float model. The node gets the variants that `assay models optimize`
// would add, whereas mosec and the earlier commit get the float file. The command itself would drop the variants of a
// network with random weights, so the benchmark builds them.
func ownModelCase(name, title, manifest string, graph networkBuilder) peerCase {
	c := peerCase{
		name:   name,
		title:  title,
		format: inspection.FormatJPEG,
		prepare: func(w *peerWorkload, ctx context.Context) error {
			return w.prepareOwnModel(ctx, manifest, graph)
		},
	}
	// Without VNNI, int8 gains less, and the figures are only reported.
	if cpu.X86.HasAVX512VNNI || cpu.X86.HasAVXVNNI {
		c.guard = 1.3
		c.goal = 2
		c.beforeBar = 2.2
	}
	return c
}

// bfloat16Bar is the least throughput of a node with only the variant in bfloat16, as a fraction of mosec's.
const bfloat16Bar = 0.95

const (
	networkLabels = "labels: [a, b, c, d, e, good]\n"
	// importedBatchSizes is what `assay models import` writes for a graph with a dynamic batch axis.
	importedBatchSizes = "batch_sizes: [1, 2, 4, 8]\n"
	resNet50Manifest   = networkLabels + `task: classify
inputs:
  - {name: images, layout: NCHW, width: 224, height: 224, color: rgb, scale: 0.003921569,
     resize: stretch, interpolation: linear, decode: scaled}
output: {decoder: classifier, tensors: {scores: output}, activation: none}
`
	yolov8nManifest = networkLabels + `task: detect
inputs:
  - {name: images, layout: NCHW, width: 640, height: 640, color: rgb, scale: 0.003921569,
     resize: stretch, interpolation: linear}
output: {decoder: yolov8, tensors: {output: output}}
nms: {iou: 0.45}
`
)

func (w *peerWorkload) prepareOwnModel(ctx context.Context, manifest string, graph networkBuilder) error {
	rt, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	processor := rt.CPU()
	if err := proof.Int8.RunsOn(processor); err != nil {
		return notMeasuredError{err.Error()}
	}
	w.model = "own"
	w.colour = true
	w.floatModels = filepath.Join(w.dir, "float")
	file, errGraph := graph(networkOptions{})
	files := map[string][]byte{models.GraphFile: file, models.ManifestFile: []byte(manifest)}
	write := func(root string) error { return train.WriteFiles(filepath.Join(root, w.model, "1"), files) }
	if err := errors.Join(
		errGraph,
		write(w.floatModels),
		w.drawOwnFrames(largeFrames),
		w.writeRecipe(passEverything),
	); err != nil {
		return err
	}
	quantized := proof.Int8
	quantized.Name = optimisedVariant
	if files[quantized.File], quantized.Golden, err = quantizeModel(
		ctx,
		rt,
		w.floatModels,
		w.model,
		w.frames,
	); err != nil {
		return err
	}
	files[quantized.Golden.Images[0].Image] = w.frames[0].Image.Data.Bytes()
	files[models.ManifestFile] = []byte(manifest + models.VariantsText([]models.Variant{quantized}))
	if err := write(w.models()); err != nil || proof.BFloat16.RunsOn(processor) != nil {
		return err
	}
	rounded := proof.BFloat16
	rounded.Golden = quantized.Golden
	files[models.ManifestFile] = []byte(manifest + models.VariantsText([]models.Variant{rounded}))
	w.bfloat16Models = filepath.Join(w.dir, "bfloat16")
	return write(w.bfloat16Models)
}

// drawOwnFrames makes colour JPEGs of 640 px from photographs.
func (w *peerWorkload) drawOwnFrames(count int) (err error) {
	size := image.Pt(yoloSide, yoloSide)
	w.frames, err = drawFrames(count, inspection.FormatJPEG, func(i int) (image.Image, error) {
		photo := []string{"coffee.jpg", "chelsea.jpg", "astronaut.jpg"}[i%3]
		return drawPhotoAt(size, filepath.Join(w.config.Source, "inference/testdata/reference/pictures", photo), i)
	})
	for i := range w.frames {
		w.frames[i].Image.Width = size.X
		w.frames[i].Image.Height = size.Y
	}
	return err
}

// goldenSet returns a golden set that expects the given detections in each of its JPEG images. The caller must add the
// images' files.
func goldenSet(found [][]inspection.Candidate) (set models.Golden) {
	set.ReportAt = 0.3
	set.Tolerance = models.Tolerance{Score: peerScoreTolerance, BoxPx: 4, MaskIoU: 1, Heatmap: 1}
	for i, candidates := range found {
		golden := models.GoldenImage{Image: fmt.Sprintf("golden/frame-%d.jpg", i)}
		for _, c := range candidates {
			if b := c.Box; c.Score >= set.ReportAt {
				box := []float64{b.X1, b.Y1, b.X2, b.Y2}
				golden.Expect = append(golden.Expect, models.GoldenCandidate{Class: c.Class, Score: c.Score, Box: box})
			}
		}
		set.Images = append(set.Images, golden)
	}
	return set
}

// addGoldenSet adds JPEG frames to the files of a model, as a golden set that expects the given detections.
func addGoldenSet(files map[string][]byte, frames []inspection.Frame, found [][]inspection.Candidate) {
	set := goldenSet(found)
	for i, golden := range set.Images {
		files[golden.Image] = frames[i].Image.Data.Bytes()
	}
	files[models.ManifestFile] = append(files[models.ManifestFile], set.Text()...)
}

// quantizeModel returns the int8 graph of a float model in dir, and a golden set with the float graph's answer for the
// first frame. The caller must add that frame's file.
func quantizeModel(
	ctx context.Context,
	rt backend.Runtime,
	dir, name string,
	frames []inspection.Frame,
) (graph []byte, set models.Golden, err error) {
	float, err := raw.Open(dir, name)
	if err != nil {
		return nil, set, err
	}
	samples, found, err := float.Expected(frames, nil)
	if err != nil {
		return nil, set, err
	}
	set = goldenSet(found[:1])
	repo, err := models.Open(models.Dir(dir))
	if err != nil {
		return nil, set, err
	}
	m, err := repo.Get(name, "")
	if err != nil {
		return nil, set, err
	}
	calibration, err := quantize.Calibrate(ctx, rt, m)
	if err != nil {
		return nil, set, err
	}
	defer func() { err = errors.Join(err, calibration.Close()) }()
	for _, sample := range samples {
		if err := calibration.Add([][]byte{sample}); err != nil {
			return nil, set, err
		}
	}
	graph, err = calibration.Graph()
	return graph, set, err
}
