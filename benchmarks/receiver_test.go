package benchmarks

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/proto"
)

func TestReceiveAnswersABareCall(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer cancel()
		if err := Receive(ctx, socket); ctx.Err() == nil {
			t.Errorf("Receive ended early: %v", err)
		}
	}()
	defer func() {
		cancel()
		<-ended
	}()

	conn, err := proto.Connect("unix://"+socket, proto.DialOptions()...)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := bareCall(ctx, conn, blankFrame(3*128*128)); err != nil {
		t.Error(err)
	}
}
