package session_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/internal/modelimport"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// constantOutput is an output of a fake model. All its elements are 0, except for those in `values`, by their index.
type constantOutput struct {
	name   string
	shape  []int64
	values map[int]float32
}

func row(values ...float32) map[int]float32 { return strided(1, values...) }

func strided(stride int, values ...float32) map[int]float32 {
	at := map[int]float32{}
	for i, v := range values {
		at[i*stride] = v
	}
	return at
}

// With one class, the layouts of several exporters have the same size, and some exporters change their layout. Each
// fake model reports one small scratch, and nothing else. Classifiers and score maps with one class are tested in
// TestImportedExportsFindTheSpot.
func TestEachExporterWithOneClass(t *testing.T) {
	type (
		metadata = map[string]string
		outputs  = []constantOutput
		shape    = []int64
	)
	ultralytics := func(task string, more metadata) metadata {
		m := metadata{"author": "Ultralytics", "version": "8.4.190", "task": task, "names": "{0: 'scratch'}"}
		maps.Copy(m, more)
		return m
	}
	const cells = 21 // of the strides 8, 16 and 32
	corners := row(8, 4, 16, 12)
	centred := row(0.375, 0.25, 0.25, 0.25)
	anchor := row(12, 8, 8, 8, 1, 0.9)
	column := strided(cells, 12, 8, 8, 8, 0.9)
	oneBox, oneValue := shape{1, 1, 4}, shape{1, 1}
	spot := map[int]float32{8*32 + 11: 1, 8*32 + 12: 1}
	for name, c := range map[string]struct {
		metadata metadata
		outputs  outputs
		stated   string // stated is what the user must fill in, besides the preprocessing.
	}{
		"Ultralytics semantic": {ultralytics("semantic", nil), outputs{{"output0", shape{1, 32, 32}, spot}}, ""},
		"Ultralytics detect":   {ultralytics("detect", nil), outputs{{"output0", shape{1, 5, cells}, column}}, ""},
		"Ultralytics obb":      {ultralytics("obb", nil), outputs{{"output0", shape{1, 6, cells}, column}}, ""},
		"Ultralytics segment": {ultralytics("segment", nil), outputs{
			{"output0", shape{1, 6, cells}, strided(cells, 12, 8, 8, 8, 0.9, 1)},
			{"output1", shape{1, 1, 8, 8}, map[int]float32{10: 9, 11: 9, 18: 9, 19: 9}},
		}, ""},
		"Ultralytics end to end": {
			ultralytics("detect", metadata{"end2end": "True"}),
			outputs{{"output0", shape{1, 30, 6}, row(8, 4, 16, 12, 0.9)}},
			"",
		},
		"Ultralytics RT-DETR": {
			ultralytics("detect", metadata{"description": "RT-DETR"}),
			outputs{{"output0", shape{1, 30, 6}, row(0.375, 0.25, 0.25, 0.25, 0.9)}},
			"",
		},
		"YOLOv5": {
			metadata{"stride": "32", "names": "{0: 'scratch'}"}, outputs{{"output0", shape{1, 3 * cells, 6}, anchor}}, "",
		},
		"YOLOv6": {nil, outputs{{"outputs", shape{1, cells, 6}, anchor}}, ""},
		"YOLOX":  {nil, outputs{{"output", shape{1, cells, 6}, row(1.5, 1, 0, 0, 1, 0.9)}}, ""},
		"RF-DETR": {
			nil, outputs{{"dets", oneBox, centred}, {"labels", shape{1, 1, 2}, row(3, -9)}}, "background: 1",
		},
		"MMDeploy": {nil, outputs{{"dets", shape{1, 1, 5}, row(8, 4, 16, 12, 0.9)}, {"labels", oneValue, nil}}, ""},
		"OTX": {
			metadata{"model_info model_type": "ssd", "model_info labels": "scratch"},
			outputs{{"boxes", shape{1, 1, 5}, row(8, 4, 16, 12, 0.9)}, {"labels", oneValue, nil}},
			"",
		},
		"PaddleDetection": {nil, outputs{{"fetch_name_0", shape{1, 6}, row(0, 0.9, 8, 4, 16, 12)}}, ""},
		"torchvision": {
			nil,
			outputs{{"boxes", oneBox, corners}, {"labels", oneValue, row(1)}, {"scores", oneValue, row(0.9)}},
			"box_format: xyxy,box_unit: " + models.BoxPixel + ",label_offset: 1",
		},
		"TensorFlow": {nil, outputs{
			{"detection_boxes", oneBox, row(0.125, 0.25, 0.375, 0.5)},
			{"detection_classes", oneValue, row(1)},
			{"detection_scores", oneValue, row(0.9)},
			{"num_detections", shape{1}, row(1)},
		}, ""},
		"LightlyTrain LT-DETR": {
			metadata{"lightly_train_version": "0.18.0", "classes": `{"1": "scratch"}`},
			outputs{{"boxes", oneBox, centred}, {"logits", shape{1, 1, 1}, row(3)}},
			"",
		},
		"LightlyTrain PicoDet": {
			metadata{"classes": `{"1": "scratch"}`},
			outputs{{"boxes", oneBox, corners}, {"labels", oneValue, row(1)}, {"scores", oneValue, row(0.9)}},
			"",
		},
		"LightlyTrain segmenter": {
			nil, outputs{{"masks", shape{1, 32, 32}, spot}, {"logits", shape{1, 2, 32, 32}, nil}}, "background: 0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var g onnxtest.Graph
			g.Metadata = c.metadata
			if name == "PaddleDetection" {
				g.Input("image", "float32", 1, 3, 32, 32)
				g.Input("scale_factor", "float32", 1, 2)
			} else {
				g.Input("images", "float32", 1, 3, 32, 32)
			}
			for _, o := range c.outputs {
				o.addTo(&g, c.metadata["task"] == "semantic")
			}
			manifest := proposed(t, &g, modelimport.Options{Labels: []string{"scratch"}})
			for line := range strings.SplitSeq(c.stated, ",") {
				if key, _, ok := strings.Cut(line, ":"); ok {
					manifest = strings.Replace(manifest, key+": UNKNOWN", line, 1)
				}
			}
			got := seeSpot(t, sessiontest.ModelOf(t, &g, manifest), 0, 0).Candidates
			if len(got) != 1 || got[0].Class != "scratch" || got[0].Box.X1 < 70 || got[0].Box.X2 > 170 {
				t.Errorf("got %+v, want one scratch between 80 and 160 px", got)
			}
		})
	}
}

func (o constantOutput) addTo(g *onnxtest.Graph, asBytes bool) {
	size := int64(1)
	for _, n := range o.shape {
		size *= n
	}
	values := make([]float32, size)
	for at, v := range o.values {
		values[at] = v
	}
	tensor := g.Op("Reshape", nil, g.Floats(values...), g.Ints(o.shape...))
	if !asBytes {
		g.Output(o.name, tensor, o.shape...)
		return
	}
	g.Output(o.name, g.Op("Cast", onnxtest.Attributes{"to": 2}, tensor), o.shape...)
	g.Outputs[len(g.Outputs)-1].Type = "uint8"
}
