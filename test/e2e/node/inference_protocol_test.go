package node_test

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
	inferencepb "github.com/assay-vision/assay/proto/inference"
)

// postThenRead sends an HTTP POST, and reads the response only after writing the whole body. Python's clients behave
// like this, unlike Go's client.
func postThenRead(addr, path string, body []byte) (code int, _ error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	_, err = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", path, addr, len(body),
		body)
	if err != nil {
		return 0, err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

// This test runs a model on raw tensors through the Open Inference Protocol. `make test SUITE=clients` goes further: it
// uses real clients, and compares the outputs with those of ONNX Runtime.
func TestServedModelsRunOnTensors(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t, testutil.WithBoardModel(t), func(c *config.Config) {
		c.Models.Serve = []string{"pcb-pair"}
		// Use small limits, so that the test fails if a request does not release its share of InFlightBytes.
		c.Limits.FrameBytes = 2 << 20
		c.Limits.InFlightBytes = 2 << 20
	})
	n.Start()
	client := inferencepb.NewGRPCInferenceServiceClient(n.Conn())
	infer := func(samples ...[]byte) (*inferencepb.ModelInferResponse, error) {
		return client.ModelInfer(t.Context(), &inferencepb.ModelInferRequest{
			ModelName:        "pcb-pair",
			RawInputContents: [][]byte{slices.Concat(samples...)},
			Inputs: []*inferencepb.InferInputTensor{
				{Name: "images", Datatype: "UINT8", Shape: []int64{int64(len(samples)), 2, 640, 640}},
			},
		})
	}
	black := make([]byte, 2*640*640)
	white := bytes.Repeat([]byte{255}, 2*640*640)
	serves := func(version string) func() error {
		return func() error {
			if r, err := infer(black); r.GetModelVersion() != version {
				return fmt.Errorf("version %q: %w", r.GetModelVersion(), err)
			}
			return nil
		}
	}
	testutil.Eventually(t, "the model is served", serves("1"))
	output := func(samples ...[]byte) []byte {
		r, err := infer(samples...)
		testutil.NoError(t, err)
		return r.GetRawOutputContents()[0]
	}
	b, w := output(black), output(white)
	if bytes.Equal(b, w) || !bytes.Equal(output(white, black), slices.Concat(w, b)) {
		t.Error("a batch does not give the outputs of its samples, in their order")
	}
	code, body := n.Get("/v2/models/steel")
	if code != http.StatusNotFound || !strings.HasPrefix(body, `{"error":`) || !strings.Contains(body, "models.serve") {
		t.Errorf("a model that is not served: %d %s", code, body)
	}

	var open []grpc.ClientStream
	for range 70 { // Exceed the limit on concurrent calls, by opening calls that never send a message.
		call, err := n.Conn().NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true},
			inferencepb.GRPCInferenceService_ModelInfer_FullMethodName)
		testutil.NoError(t, err)
		open = append(open, call)
	}
	if _, err := infer(black); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("beyond the limit of calls: %v", err)
	}
	code, err := postThenRead(n.HTTPAddr(), "/v2/models/pcb-pair/infer", make([]byte, 32<<20))
	if code != http.StatusServiceUnavailable {
		t.Errorf("beyond the limit of calls, by REST: %d, %v", code, err)
	}
	for _, call := range open {
		_ = call.CloseSend()
	}

	mustPush(n, "2", "two")
	mustActivate(n, "2")
	testutil.Eventually(t, "the active version is served", serves("2"))
}
