package oip

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"math"
	"strconv"

	"github.com/assay-vision/assay/inspection"
	inferencepb "github.com/assay-vision/assay/proto/inference"
)

// HeaderLength names the HTTP header for bodies that consist of JSON followed by binary tensors. The header's value is
// the length of the JSON in bytes.
const HeaderLength = "Inference-Header-Content-Length"

// boundedList is a JSON array of which at most 32 items are decoded, to limit memory use. Truncation cannot go
// unnoticed: no model has 32 tensors or dimensions, so such a request fails validation.
type boundedList[T any] []T

func (l *boundedList[T]) UnmarshalJSON(text []byte) error {
	var items [32]*T
	err := json.Unmarshal(text, &items)
	*l = nil
	for _, item := range items {
		if item != nil {
			*l = append(*l, *item)
		}
	}
	return err
}

type restParameters struct {
	Size           *int            `json:"binary_data_size"`
	Binary         *bool           `json:"binary_data"`
	AllBinary      bool            `json:"binary_data_output"`
	Classification json.RawMessage `json:"classification"`
	SharedMemory   json.RawMessage `json:"shared_memory_region"`
	Sequence       json.RawMessage `json:"sequence_id"`
}

func (p restParameters) usesExtension() bool {
	return p.Classification != nil || p.SharedMemory != nil || p.Sequence != nil
}

type restTensor struct {
	Name       string             `json:"name"`
	Datatype   string             `json:"datatype"`
	Shape      boundedList[int64] `json:"shape"`
	Parameters restParameters     `json:"parameters"`
	Data       rawJSON            `json:"data"`
}

// rawJSON is like json.RawMessage, but refers to the request body instead of copying it.
type rawJSON []byte

func (t *rawJSON) UnmarshalJSON(text []byte) error {
	*t = text
	return nil
}

type restRequest struct {
	ID         string                  `json:"id"`
	Parameters restParameters          `json:"parameters"`
	Inputs     boundedList[restTensor] `json:"inputs"`
	Outputs    boundedList[restTensor] `json:"outputs"`
}

// FromREST parses the body of a REST inference request. The argument headerLength is the value of the HTTP header
// Inference-Header-Content-Length, or "" if that header is absent. Binary input data is shared with body, not copied.
func FromREST(body []byte, headerLength string, s inspection.Signature) (Request, error) {
	var rest []byte
	if headerLength != "" {
		n, err := strconv.Atoi(headerLength)
		if err != nil || n < 1 || n > len(body) {
			return Request{}, invalid("%s is %.20q: give the length of the JSON, 1 to %d",
				HeaderLength, headerLength, len(body))
		}
		body, rest = body[:n], body[n:]
	}
	var m restRequest
	body, err := inspection.DecodeText(body)
	if err = cmp.Or(json.Unmarshal(body, &m), err); err != nil {
		return Request{}, invalid("the body is not an inference request (%.200v): send uncompressed JSON with inputs",
			err)
	}
	r, err := m.parseHeader(s)
	if err != nil {
		return r, err
	}
	for i := range r.Inputs {
		in := &r.Inputs[i]
		size := m.Inputs[i].Parameters.Size
		if size == nil {
			in.Data = parseNumbers(*in, m.Inputs[i].Data)
		} else if *size == in.Size() && *size <= len(rest) {
			in.Data = rest[:*size]
			rest = rest[*size:]
		}
		if len(in.Data) != in.Size() {
			return r, dataError(*in)
		}
	}
	if len(rest) > 0 {
		return r, invalid("%d bytes follow the last input: check each binary_data_size", len(rest))
	}
	return r, nil
}

// parseHeader builds and validates a Request from the names, types and shapes in m. The caller adds the tensor data.
func (m restRequest) parseHeader(s inspection.Signature) (Request, error) {
	r := Request{ID: m.ID}
	extended := m.Parameters.usesExtension()
	for _, in := range m.Inputs {
		r.Inputs = append(r.Inputs, inspection.Tensor{
			Name:  in.Name,
			Type:  in.Datatype,
			Shape: in.Shape,
		})
		extended = extended || in.Parameters.usesExtension()
	}
	for _, out := range m.Outputs {
		want := requestedOutput{out.Name, m.Parameters.AllBinary}
		if out.Parameters.Binary != nil {
			want.binary = *out.Parameters.Binary
		}
		r.outputs = append(r.outputs, want)
		extended = extended || out.Parameters.usesExtension()
	}
	if extended {
		return r, errExtension
	}
	err := r.check(s, m.Parameters.AllBinary)
	return r, err
}

// parseNumbers converts a valid JSON array, flat or nested, to raw tensor bytes in row-major order. It returns nil if a
// value does not fit the tensor's type or if there are too many values.
func parseNumbers(t inspection.Tensor, text []byte) (data []byte) {
	size := t.Size()
	// Limit the allocation by the length of the text. Each number takes at least 2 bytes of text and at most 4 bytes of
	// data, so 2*len(text) is enough.
	data = make([]byte, 0, min(size, 2*len(text)))
	for token := range bytes.FieldsFuncSeq(text, func(r rune) bool {
		return r <= ' ' || r == ',' || r == '[' || r == ']'
	}) {
		v, err := strconv.ParseFloat(string(token), 32)
		switch {
		case err != nil || len(data) == size:
			return nil
		case t.Type == inspection.TensorFP32:
			data = binary.LittleEndian.AppendUint32(data, math.Float32bits(float32(v)))
		case v < 0 || v > math.MaxUint8 || v != math.Trunc(v):
			return nil
		default:
			data = append(data, byte(v))
		}
	}
	return data
}

// ToREST encodes a response as a JSON header and the binary tensors that follow the header.
func (r Request) ToREST(m *inferencepb.ModelInferResponse) (header []byte, tensors [][]byte, _ error) {
	var outputs []map[string]any
	for i, out := range m.GetOutputs() {
		raw := m.GetRawOutputContents()[i]
		o := map[string]any{
			"name":     out.GetName(),
			"datatype": out.GetDatatype(),
			"shape":    out.GetShape(),
		}
		if r.outputs[i].binary {
			o["parameters"] = map[string]int{"binary_data_size": len(raw)}
			tensors = append(tensors, raw)
		} else {
			values := make([]float32, len(raw)/fp32Bytes)
			// Decoding cannot fail, because values was sized to match raw.
			_, _ = binary.Decode(raw, binary.LittleEndian, values)
			o["data"] = values
		}
		outputs = append(outputs, o)
	}
	header, err := json.Marshal(map[string]any{
		"model_name":    m.GetModelName(),
		"model_version": m.GetModelVersion(),
		"id":            m.GetId(),
		"outputs":       outputs,
	})
	if err != nil {
		return nil, nil, invalid("an output contains NaN or infinity, which JSON cannot carry: ask for binary_data")
	}
	return header, tensors, nil
}
