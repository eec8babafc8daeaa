package oip

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	inferencepb "github.com/assay-vision/assay/proto/inference"
)

var testSignature = inspection.Signature{
	MaxBatch: 2,
	Inputs: []inspection.Tensor{
		{Name: "a", Type: "UINT8", Shape: []int64{-1, 2}}, {Name: "b", Type: "FP32", Shape: []int64{-1, 1}},
	},
	Outputs: []inspection.Tensor{{Name: "y", Type: "FP32", Shape: []int64{-1, 1}}},
}

const (
	oneAsFP32   = "\x00\x00\x80\x3f"
	jsonRequest = `{"inputs": [{"name": "a", "datatype": "UINT8", "shape": [1, 2], "data": [[7, 255]]},
		{"name": "b", "datatype": "FP32", "shape": [1, 1], "data": [1.0]}], "outputs": [{"name": "y"}]}`
)

var binaryRequest = strings.Replace(jsonRequest, `"data": [1.0]`, `"parameters": {"binary_data_size": 4}`, 1)

func newGRPCRequest() *inferencepb.ModelInferRequest {
	return &inferencepb.ModelInferRequest{Inputs: []*inferencepb.InferInputTensor{
		{
			Name:     "a",
			Datatype: "UINT8",
			Shape:    []int64{1, 2},
			Contents: &inferencepb.InferTensorContents{UintContents: []uint32{7, 255}},
		},
		{
			Name:     "b",
			Datatype: "FP32",
			Shape:    []int64{1, 1},
			Contents: &inferencepb.InferTensorContents{Fp32Contents: []float32{1}},
		},
	}}
}

func TestAllEncodingsGiveTheSameTensors(t *testing.T) {
	check := func(r Request, err error) {
		t.Helper()
		if err != nil || !bytes.Equal(r.Inputs[0].Data, []byte{7, 255}) || string(r.Inputs[1].Data) != oneAsFP32 {
			t.Errorf("got %+v, %v", r, err)
		}
	}
	check(FromREST([]byte(jsonRequest), "", testSignature))
	check(FromREST([]byte(binaryRequest+oneAsFP32), strconv.Itoa(len(binaryRequest)), testSignature))
	m := newGRPCRequest()
	check(FromGRPC(m, testSignature))
	m.Inputs[0].Contents = nil
	m.Inputs[1].Contents = nil
	m.RawInputContents = [][]byte{{7, 255}, []byte(oneAsFP32)}
	check(FromGRPC(m, testSignature))
}

func TestInvalidRequestsAreRefused(t *testing.T) {
	for _, c := range [][3]string{
		{"255", "256", "data of"},
		{"255", "2.5", "data of"},
		{"255", "null", "data of"},
		{"255", "1, 2", "data of"},
		{", 255", "", "data of"},
		{"1.0", "1e99", "data of"},
		{"1.0", `"1"`, "data of"},
		{"[1, 2]", "[3, 2]", "batch"},
		{"[1, 2]", "[2, 2]", "batch"},
		{"[1, 2]", "[-1, 2]", "batch"},
		{"[1, 2]", "[1, 3]", "send UINT8"},
		{"[1, 2]", "[]", "send UINT8"},
		{"UINT8", "INT8", "send UINT8"},
		{`"b"`, `"a"`, "missing"},
		{`"y"`, `"z"`, "unknown"},
		{`"y"}`, `"y"}, {"name": "y"}`, "twice"},
		{`"y"`, `"y", "parameters": {"classification": 2}`, "not supported"},
	} {
		_, err := FromREST([]byte(strings.Replace(jsonRequest, c[0], c[1], 1)), "", testSignature)
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q: got %v", c, err)
		}
	}
	for _, tail := range []string{"", oneAsFP32[:3], oneAsFP32 + "x"} {
		if _, err := FromREST([]byte(binaryRequest+tail), strconv.Itoa(len(binaryRequest)), testSignature); err == nil {
			t.Errorf("%d binary bytes were taken for 4", len(tail))
		}
	}
	m := newGRPCRequest()
	m.Inputs[0].Contents.UintContents[0] = 256
	if _, err := FromGRPC(m, testSignature); err == nil {
		t.Error("256 was taken as UINT8")
	}
}

func TestOnlyTensorDataMayBeLarge(t *testing.T) {
	m := newGRPCRequest()
	m.RawInputContents = [][]byte{make([]byte, 1<<20)}
	m.Inputs[1].Contents.Fp32Contents = make([]float32, 1<<20)
	if wire, _ := proto.Marshal(m); m.CheckWire(wire) != nil {
		t.Error("large tensors are refused")
	}
	m.Inputs = slices.Repeat(m.Inputs[:1], 10_000)
	if wire, _ := proto.Marshal(m); m.CheckWire(wire) == nil {
		t.Error("10,000 inputs are unmarshalled")
	}
}

func FuzzRequests(f *testing.F) {
	wire, _ := proto.Marshal(newGRPCRequest())
	f.Add(wire, "")
	f.Add([]byte(jsonRequest), "")
	f.Add([]byte(binaryRequest+oneAsFP32), strconv.Itoa(len(binaryRequest)))
	f.Fuzz(func(t *testing.T, body []byte, length string) {
		check := func(r Request, err error) {
			short := func(in inspection.Tensor) bool { return len(in.Data) != in.Size() }
			if !errors.Is(err, inspection.ErrInvalid) &&
				(err != nil || testSignature.Check(r.Inputs) != nil || slices.ContainsFunc(r.Inputs, short)) {
				t.Errorf("got %+v, %v", r, err)
			}
		}
		check(FromREST(body, length, testSignature))
		if m := new(inferencepb.ModelInferRequest); m.CheckWire(body) == nil && proto.Unmarshal(body, m) == nil {
			check(FromGRPC(m, testSignature))
		}
	})
}
