package server_test

import (
	"context"
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
	healthgrpc "google.golang.org/grpc/health/grpc_health_v1"
	reflectiongrpc "google.golang.org/grpc/reflection/grpc_reflection_v1"

	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestNodeStatus(t *testing.T) {
	ts := startServer(t, nil)
	days := 12.5
	ts.status.NodeStatus = api.NodeStatus{
		Version:        "v1",
		Ready:          false,
		Reasons:        problems("recipe cold"),
		Warnings:       problems("cuda fell back"),
		DeadlineMisses: 4,
		Frames:         map[string]uint64{"pass": 3},
		Libraries:      map[string]string{"sqlite": "3"},
		Storage: api.StorageStatus{
			Directory:   "data",
			Free:        1,
			Used:        2,
			ImageBudget: 3,
			ImageBytes:  4,
			Images:      map[string]uint64{"kept": 5},
			Results:     6,
			DaysLeft:    &days,
			Full:        true,
		},
	}
	ts.dial(t, "cam")
	var st *assayv1.GetStatusResponse
	poll.UntilTrue(t, "the stream is counted, which happens just after its Welcome", func() bool {
		var err error
		if st, err = assayv1.NewNodeServiceClient(ts.conn).
			GetStatus(testContext(t), &assayv1.GetStatusRequest{}); err != nil {
			t.Fatal(err)
		}
		return st.GetStreams() > 0
	})
	s := st.Storage
	if st.Node != "node-1" || st.Version != "v1" || st.Ready || st.Reasons[0] != "recipe cold" ||
		st.Warnings[0] != "cuda fell back" || st.Streams != 1 || st.InFlight != 0 || st.DeadlineMisses != 4 ||
		st.Frames["pass"] != 3 || st.Libraries["sqlite"] != "3" || st.Uptime.AsDuration() <= 0 {
		t.Errorf("got %v, want what the node says and one stream", st)
	}
	if s.Directory != "data" || s.FreeBytes != 1 || s.UsedBytes != 2 || s.ImageBudgetBytes != 3 || s.ImageBytes != 4 ||
		s.Images["kept"] != 5 || s.Results != 6 || s.GetDaysLeft() != 12.5 || !s.Full {
		t.Errorf("got storage %v, want what the node says", s)
	}
}

func TestHealth(t *testing.T) {
	ts := startServer(t, nil)
	client := healthgrpc.NewHealthClient(ts.conn)
	ctx := testContext(t)
	for service, want := range map[string]healthgrpc.HealthCheckResponse_ServingStatus{
		"":            healthgrpc.HealthCheckResponse_SERVING,
		"recipe/pcb":  healthgrpc.HealthCheckResponse_SERVING,
		"recipe/cold": healthgrpc.HealthCheckResponse_NOT_SERVING,
	} {
		got, err := client.Check(ctx, &healthgrpc.HealthCheckRequest{Service: service})
		if err != nil || got.Status != want {
			t.Errorf("%q: got %v, %v; want %v", service, got.GetStatus(), err, want)
		}
	}
	_, err := client.Check(ctx, &healthgrpc.HealthCheckRequest{Service: "recipe/nope"})
	wantCode(t, "unknown service", err, codes.NotFound, "unknown service")
	all, err := client.List(ctx, &healthgrpc.HealthListRequest{})
	if err != nil || len(all.Statuses) != 3 {
		t.Errorf("got %v, %v; want the node and two recipes", all, err)
	}
	watch, err := client.Watch(ctx, &healthgrpc.HealthCheckRequest{Service: "recipe/pcb"})
	if err != nil {
		t.Fatal(err)
	}
	next := func(want healthgrpc.HealthCheckResponse_ServingStatus) {
		t.Helper()
		if got, err := watch.Recv(); err != nil || got.Status != want {
			t.Fatalf("got %v, %v; want %v", got.GetStatus(), err, want)
		}
	}
	next(healthgrpc.HealthCheckResponse_SERVING)
	ts.catalog.setReady(false)
	next(healthgrpc.HealthCheckResponse_NOT_SERVING)
	ts.catalog.setReady(true)
	next(healthgrpc.HealthCheckResponse_SERVING)
	go func() { _ = ts.Close(context.Background()) }()
	next(healthgrpc.HealthCheckResponse_NOT_SERVING)
	_, err = watch.Recv()
	wantCode(t, "shutdown", err, codes.Unavailable, "shutting down")
}

// gRPC reflection must list every service, so that tools can be used without our .proto files.
func TestReflection(t *testing.T) {
	ts := startServer(t, nil)
	stream, err := reflectiongrpc.NewServerReflectionClient(ts.conn).ServerReflectionInfo(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	err = stream.Send(
		&reflectiongrpc.ServerReflectionRequest{MessageRequest: &reflectiongrpc.ServerReflectionRequest_ListServices{}},
	)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := stream.Recv()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, s := range resp.GetListServicesResponse().GetService() {
		names = append(names, s.Name)
	}
	for _, want := range []string{
		"InspectionService",
		"ResultService",
		"ModelService",
		"RecipeService",
		"NodeService",
	} {
		if !slices.Contains(names, "assay.v1."+want) {
			t.Errorf("got services %v, want assay.v1.%s among them", names, want)
		}
	}
	if err := stream.CloseSend(); err != nil {
		t.Error(err)
	}
}
