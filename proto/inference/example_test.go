package inferencepb_test

import (
	"fmt"
	"log"

	"google.golang.org/protobuf/proto"

	inferencepb "github.com/assay-vision/assay/proto/inference"
)

// Tensor data does not count toward the size limit of a request's header.
func ExampleModelInferRequest_CheckWire() {
	request := &inferencepb.ModelInferRequest{
		ModelName:        "board",
		RawInputContents: [][]byte{make([]byte, 1<<20)},
	}
	wire, err := proto.Marshal(request)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(request.CheckWire(wire))
	// Output: <nil>
}
