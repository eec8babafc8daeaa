package ingest

import (
	"testing"

	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FuzzUnmarshalCall checks that unmarshalCall agrees with the standard decoder.
func FuzzUnmarshalCall(f *testing.F) {
	for _, seed := range []string{"", "\x0a\x01r\x12\x02im\x1a\x01s", "\x12\x01a\x12\x01b", "\x10\x01", "\x12\x05a"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, wire []byte) {
		wire = wire[:min(len(wire), proto.MaxHeaderBytes)]
		var got, want assayv1.InspectImageRequest
		image, err := unmarshalCall(wire, &got)
		got.Image = image
		wantErr := pb.Unmarshal(wire, &want)
		if (err == nil) != (wantErr == nil) || err == nil && !pb.Equal(&got, &want) {
			t.Errorf("got %v and %v, want %v and %v", &got, err, &want, wantErr)
		}
	})
}
