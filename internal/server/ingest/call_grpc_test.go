package ingest

import (
	"errors"
	"testing"
	"testing/synctest"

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

func TestStalledUploadIsGivenUpAndFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		callEnds := make(chan error)
		freed := 0
		err := readInTime(func() error { return <-callEnds }, func() { freed++ })
		synctest.Wait()
		if !errors.Is(err, errIncomplete) || freed != 0 {
			t.Errorf("got %v, and the body was freed %d times during the read; want errIncomplete and 0", err, freed)
		}
		close(callEnds)
		synctest.Wait()
		if freed != 1 {
			t.Errorf("the body was freed %d times after the call, want once", freed)
		}
	})
}
