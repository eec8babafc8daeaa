package onnx

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Empty returns an ONNX file of opset 17 whose graph has only a name, for Extend to fill.
func Empty(name string) []byte {
	file := appendText(appendNumber(nil, 1, 8), 2, "assay")
	return appendBody(appendBody(file, 8, appendNumber(nil, 2, 17)), 7, appendText(nil, 2, name))
}

// ReadWeights returns the initialisers whose names begin with prefix, by the rest of the name. They must be float32,
// stored as Extend stores them. The error wraps inspection.ErrInvalid.
func ReadWeights(file []byte, prefix string) (map[string]Weight, error) {
	out := map[string]Weight{}
	err := each(file, func(f field) error {
		if f.number != 7 { // the graph
			return nil
		}
		return each(f.body, func(f field) error {
			if f.number != 5 { // an initialiser
				return nil
			}
			t, err := readRaw(f.body)
			if name, wanted := strings.CutPrefix(t.name, prefix); wanted && err == nil {
				out[name], err = t.decode()
			}
			return err
		})
	})
	return out, err
}

// ReadSafetensors returns the tensors of a safetensors file (https://github.com/huggingface/safetensors) by name. They
// must be float32. The error wraps inspection.ErrInvalid.
func ReadSafetensors(file []byte) (map[string]Weight, error) {
	damaged := fmt.Errorf("%w: the safetensors file is damaged: download it again", inspection.ErrInvalid)
	if len(file) < 8 || binary.LittleEndian.Uint64(file) > uint64(len(file)-8) {
		return nil, damaged
	}
	end := 8 + binary.LittleEndian.Uint64(file)
	var header map[string]struct {
		Type    string `json:"dtype"`
		Shape   []int  `json:"shape"`
		Offsets [2]int `json:"data_offsets"`
	}
	if json.Unmarshal(file[8:end], &header) != nil {
		return nil, damaged
	}
	delete(header, "__metadata__")
	out := map[string]Weight{}
	data := file[end:]
	total := 0
	for name, t := range header {
		from := t.Offsets[0]
		to := t.Offsets[1]
		if total += to - from; from < 0 || from > to || to > len(data) || total > len(data) {
			return nil, damaged
		}
		w, err := rawTensor{name, t.Type == "F32", t.Shape, data[from:to]}.decode()
		if err != nil {
			return nil, err
		}
		out[name] = w
	}
	return out, nil
}

// rawTensor holds little-endian values in row-major order, as both formats store them.
type rawTensor struct {
	name    string
	isFloat bool
	shape   []int
	data    []byte
}

func readRaw(b []byte) (t rawTensor, err error) {
	err = each(b, func(f field) error {
		switch f.number {
		case 1:
			t.shape = append(t.shape, int(min(f.value, math.MaxInt32)))
		case 2:
			t.isFloat = f.value == 1
		case 8:
			t.name = string(f.body)
		case 9:
			t.data = f.body
		}
		return nil
	})
	return t, err
}

func (t rawTensor) decode() (Weight, error) {
	size := 4.0 // a float, so that no shape overflows it
	for _, n := range t.shape {
		size *= float64(max(n, 0))
	}
	if !t.isFloat || size == 0 || size != float64(len(t.data)) {
		return Weight{}, fmt.Errorf(
			"%w: tensor %.80q does not hold the float32 values of its shape",
			inspection.ErrInvalid,
			t.name,
		)
	}
	w := Weight{
		Name:   t.name,
		Shape:  t.shape,
		Floats: make([]float32, len(t.data)/4),
	}
	for i := range w.Floats {
		w.Floats[i] = math.Float32frombits(binary.LittleEndian.Uint32(t.data[4*i:]))
	}
	return w, nil
}
