package onnx

import (
	"encoding/binary"
	"errors"
	"reflect"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestWeightsRoundTrip(t *testing.T) {
	want := Weight{Name: "net/a", Shape: []int{2, 1}, Floats: []float32{1.5, -2}}
	file, err := Extend(Empty("g"), Extension{Weights: []Weight{want, {Name: "b", Shape: []int{1}, Ints: []int64{7}}}})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := ReadWeights(file, "net/"); err != nil || !reflect.DeepEqual(got, map[string]Weight{"a": want}) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if _, err := ReadWeights(file, "b"); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("int64: %v, want ErrInvalid", err)
	}
}

// safetensors returns a file in the safetensors format with one tensor, named "a". The argument `fields` is the JSON
// for the tensor's header entry. The file's data is the float32 values 1 and 2.
func safetensors(fields string) []byte {
	header := `{"__metadata__":{"format":"pt"},"a":{` + fields + `}}`
	return append(binary.LittleEndian.AppendUint64(nil, uint64(len(header))),
		header+"\x00\x00\x80\x3f\x00\x00\x00\x40"...)
}

const secondValue = `"dtype":"F32","shape":[1],"data_offsets":[4,8]`

func TestReadSafetensors(t *testing.T) {
	want := map[string]Weight{"a": {Name: "a", Shape: []int{1}, Floats: []float32{2}}}
	if got, err := ReadSafetensors(safetensors(secondValue)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for _, fields := range []string{
		`"dtype":"I32","shape":[1],"data_offsets":[4,8]`, `"dtype":"F32","shape":[2],"data_offsets":[4,8]`,
		`"dtype":"F32","shape":[2],"data_offsets":[4,12]`, `"dtype":"F32","shape":[-1,-1],"data_offsets":[4,8]`,
	} {
		if _, err := ReadSafetensors(safetensors(fields)); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%s: %v, want ErrInvalid", fields, err)
		}
	}
}

func FuzzWeights(f *testing.F) {
	f.Add(safetensors(secondValue))
	f.Add(body(7, Weight{Name: "a", Shape: []int{1}, Floats: []float32{1}}.append(nil)))
	f.Fuzz(func(t *testing.T, file []byte) {
		_, a := ReadSafetensors(file)
		_, b := ReadWeights(file, "")
		for _, err := range []error{a, b} {
			if err != nil && !errors.Is(err, inspection.ErrInvalid) {
				t.Errorf("%v, want ErrInvalid", err)
			}
		}
	})
}
