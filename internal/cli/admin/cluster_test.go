package admin

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/internal/cli"
)

func TestClusterTable(t *testing.T) {
	busy := &assayv1.Load{Waiting: 12, InFlight: 16, Threads: 4, Wait: durationpb.New(41234 * time.Microsecond)}
	a := &assayv1.Member{
		Name:    "line3-node1",
		Grpc:    "10.0.0.5:7070",
		Version: "0.1.0",
		Load:    busy,
		Ready:   []string{"board by pcb-pair@2"},
		Devices: []*assayv1.Device{
			{Id: "cpu", State: assayv1.DeviceState_DEVICE_STATE_READY},
			{Id: "cuda:0", State: assayv1.DeviceState_DEVICE_STATE_LOST},
		},
	}
	b := &assayv1.Member{Name: "line3-node2", Grpc: "10.0.0.6:7070", Version: "0.2.0", Draining: true}
	var out bytes.Buffer
	err := printCluster(&cli.App{Out: &out}, &assayv1.ListMembersResponse{Members: []*assayv1.Member{a, b}})
	if err != nil {
		t.Fatal(err)
	}
	want := `NODE         ADDRESS        VERSION  STATE     WAITING  IN FLIGHT  THREADS  WAIT
line3-node1  10.0.0.5:7070  0.1.0    up        12       16         4        41ms
line3-node2  10.0.0.6:7070  0.2.0    draining  -        -          -        -

NODE         DEVICES           READY
line3-node1  cpu, cuda:0 LOST  board by pcb-pair@2
line3-node2  -                 -
`
	if got := out.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	out.Reset()
	err = printCluster(&cli.App{Out: &out}, &assayv1.ListMembersResponse{Members: []*assayv1.Member{a}})
	if err != nil || !strings.Contains(out.String(), "assayd init") {
		t.Errorf("a node alone: got %v\n%s", err, out.String())
	}
}
