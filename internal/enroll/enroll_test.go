package enroll

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestWrongClockIsRefused(t *testing.T) {
	for _, skew := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		offer := &assayv1.JoinClusterResponse{Time: proto.FromTime(time.Now().Add(skew))}
		if err := checkOffer(t.Context(), offer, config.Default()); !strings.Contains(fmt.Sprint(err), "set-ntp") {
			t.Errorf("off by %v: got %v, want the remedy", skew, err)
		}
	}
}

type fakeService struct{ running bool }

func (s *fakeService) Stop(context.Context) error {
	s.running = false
	return nil
}

func (s *fakeService) Start(ctx context.Context) error {
	s.running = ctx.Err() == nil
	return ctx.Err()
}

func TestServiceRunsAgainAfterAnInterrupt(t *testing.T) {
	service := &fakeService{running: true}
	e := enrollment{Node: Node{Service: service, Out: io.Discard}}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	err := e.whileStopped(ctx, func() error {
		if service.running {
			t.Error("the service runs during the change")
		}
		interrupt()
		return ctx.Err()
	})
	if !errors.Is(err, context.Canceled) || !service.running {
		t.Errorf("got %v and running %v, want the interrupt and a running service", err, service.running)
	}
}
