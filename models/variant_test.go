package models

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inspection"
)

// withInt8 returns the files of a model repository whose only model has an additional int8 graph.
func withInt8() fstest.MapFS {
	fsys := fstest.MapFS{}
	version(fsys, "pair/1", "floats")
	fsys["pair/1/"+ManifestFile] = &fstest.MapFile{
		Data: []byte(minimal + "variants: [{name: int8, file: model.int8.onnx}]\n"),
	}
	fsys["pair/1/model.int8.onnx"] = &fstest.MapFile{Data: []byte("bytes")}
	return fsys
}

func TestVariantGraph(t *testing.T) {
	fsys := withInt8()
	m, err := open(t, Root{"here", fsys}).Get("pair", "")
	if err != nil {
		t.Fatal(err)
	}
	for variant, want := range map[string]string{"": "floats", DefaultVariant: "floats", "int8": "bytes"} {
		if got, err := m.VariantGraph(variant); err != nil || string(got) != want {
			t.Errorf("variant %q: got %q, %v; want %q", variant, got, err, want)
		}
	}
	_, err = m.VariantGraph("int4")
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "it has default, int8") {
		t.Errorf("a variant that is not listed: got %v, want ErrInvalid that names the others", err)
	}
	fsys["pair/1/model.int8.onnx"].Data = []byte("Bytes")
	other, err := open(t, Root{"here", fsys}).Get("pair", "")
	if err != nil {
		t.Fatal(err)
	}
	if other.Ref.Digest == m.Ref.Digest {
		t.Error("the digest does not cover the variant's graph")
	}
	if _, err := m.Graph(); !errors.Is(err, inspection.ErrInvalid) ||
		!strings.Contains(err.Error(), "changed on disk") {
		t.Errorf("the variant changed: got %v, want ErrInvalid that says so", err)
	}
}

func TestMissingVariantBreaksVersion(t *testing.T) {
	for name, change := range map[string]func(fstest.MapFS){
		"is missing": func(f fstest.MapFS) { delete(f, "pair/1/model.int8.onnx") },
		"is empty":   func(f fstest.MapFS) { f["pair/1/model.int8.onnx"].Data = nil },
	} {
		fsys := withInt8()
		change(fsys)
		_, err := open(t, Root{"here", fsys}).Get("pair", "")
		if !errors.Is(err, inspection.ErrUnknownModel) || !strings.Contains(err.Error(), "model.int8.onnx") {
			t.Errorf("%s: got %v, want ErrUnknownModel that names the file", name, err)
		}
	}
}

func TestVariantsKeepTheirRuntimeAndTheirOwnGoldenSets(t *testing.T) {
	m, err := ParseManifest("m.yaml", []byte(minimal))
	if err != nil {
		t.Fatal(err)
	}
	setOf := func(image string, expect ...GoldenCandidate) Golden {
		p := GoldenImage{Image: image, Expect: append([]GoldenCandidate{}, expect...)}
		if m.Inputs[0].NeedsReference() {
			p.Reference = image
		}
		tolerance := Tolerance{Score: 0.02, BoxPx: 2, MaskIoU: 0.9, Heatmap: 0.02}
		return Golden{ReportAt: 0.3, Tolerance: tolerance, Images: []GoldenImage{p}}
	}
	bad := setOf("bad.png", GoldenCandidate{Class: m.Labels[0], Score: 0.4, Box: []float64{1, 2, 3, 4}})
	good := setOf("good.png")
	variants := []Variant{
		{Name: "bf16", File: GraphFile, Runtime: OpenVINO, Precision: PrecisionBFloat16, Golden: bad},
		{Name: "blind", File: "a.onnx", Runtime: OpenVINO, Precision: PrecisionInt8, Golden: good},
		{Name: "by-hand", File: "a.onnx"},
	}
	if m, err = ParseManifest("m.yaml", []byte(minimal+VariantsText(variants)+good.Text())); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(m.Variants, variants) {
		t.Errorf("read %+v, want %+v", m.Variants, variants)
	}
	if want := []string{GraphFile, ManifestFile, "a.onnx", "good.png", "bad.png"}; !reflect.DeepEqual(m.Files(), want) {
		t.Errorf("the files are %q, want %q", m.Files(), want)
	}
	for variant, want := range map[string]Golden{"bf16": bad, "by-hand": good, DefaultVariant: good} {
		if got := m.GoldenOf(variant); !reflect.DeepEqual(got, want) {
			t.Errorf("%s must reproduce %+v, want %+v", variant, got, want)
		}
	}
	if !m.CanProveVariant("bf16") || m.CanProveVariant("blind") || m.CanProveVariant("by-hand") {
		t.Error("want that only the variant that finds a defect can be proven")
	}
}

func TestVariantRunsOnlyWithItsRuntimeAndPrecision(t *testing.T) {
	devices := []inspection.Device{{}, {OpenVINO: true}, {OpenVINO: true, BFloat16: true}}
	for first, v := range []Variant{
		{Precision: PrecisionInt8},
		{Runtime: OpenVINO, Precision: PrecisionInt8},
		{Runtime: OpenVINO, Precision: PrecisionBFloat16},
	} {
		for i, d := range devices {
			if err := v.RunsOn(d); (err == nil) != (i >= first) {
				t.Errorf("%+v on %+v: got %v", v, d, err)
			}
		}
	}
}
