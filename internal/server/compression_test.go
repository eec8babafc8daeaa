package server_test

import (
	"image/png"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/internal/server"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestLimitsHoldForWhatACompressedCallUnpacksTo(t *testing.T) {
	const limit = 8 << 20
	ts := startServerWith(t, func(c *server.Config) { c.MaxFrameBytes = limit }, nil)
	ctx, gzip := testContext(t), grpc.UseCompressor("gzip")
	health := grpc_health_v1.NewHealthClient(ts.conn)
	if _, err := health.Check(ctx, &grpc_health_v1.HealthCheckRequest{}, gzip); err != nil {
		t.Errorf("a compressed call: %v", err)
	}
	long := &grpc_health_v1.HealthCheckRequest{Service: strings.Repeat("x", server.MaxMessageBytes)}
	if _, err := health.Check(ctx, long, gzip); !strings.Contains(status.Convert(err).Message(), "are allowed") {
		t.Errorf("a message beyond the limit: %.200v", err)
	}
	client := assayv1.NewInspectionServiceClient(ts.conn)
	small := &assayv1.InspectImageRequest{Recipe: "pcb", Image: []byte(encodeWith(t, png.Encode, rampImage(64)))}
	if _, err := client.InspectImage(ctx, small, gzip); err != nil {
		t.Errorf("a compressed image: %v", err)
	}
	large := &assayv1.InspectImageRequest{Recipe: "pcb", Image: make([]byte, 2*limit)}
	if _, err := client.InspectImage(ctx, large, gzip); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("an image beyond the limit: %v", err)
	}
	ts.awaitImageBytes(t, 0)
}
