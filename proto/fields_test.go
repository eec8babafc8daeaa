package proto_test

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/mem"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A camera in C++ may send a text in Latin-1. Protobuf refuses such a message, which would end the camera's stream.
func TestAFieldThatIsNotUTF8CostsOnlyThatField(t *testing.T) {
	header := &assayv1.FrameHeader{Serial: "S-1", Fields: map[string]string{"cavity": "3", "note": "caf?"}}
	encoded, err := pb.Marshal(&assayv1.InspectRequest{
		Message: &assayv1.InspectRequest_Frame{Frame: &assayv1.Frame{Header: header}},
	})
	if err != nil {
		t.Fatal(err)
	}
	decode := func(old, invalid string) (got proto.Upstream, err error) {
		data := bytes.Replace(encoded, []byte(old), []byte(invalid), 1)
		err = proto.NewCodec(0).Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, &got)
		return got, err
	}
	got, err := decode("caf?", "caf\xe9")
	f := proto.ToFrame(inspection.FrameKey{}, got.Msg.GetFrame().GetHeader(), nil)
	if err != nil || f.Serial != "S-1" || f.Fields.String() != "cavity=3" {
		t.Errorf("got the serial %q, the fields %s and %v", f.Serial, f.Fields, err)
	}
	if _, err := decode("S-1", "S\xe91"); err == nil {
		t.Error("a serial that is not UTF-8 was accepted")
	}
}
