package status

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/clitest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestStatusListsDevices(t *testing.T) {
	since := time.Date(2026, 12, 26, 8, 15, 0, 0, time.UTC)
	card := inspection.Device{ID: "cuda:0", Name: "RTX A2000", Driver: "NVIDIA 590.44"}
	emulator := inspection.Device{ID: "webgpu:0", Name: "llvmpipe", Software: true}
	s := &assayv1.GetStatusResponse{Devices: proto.FromDevices([]inspection.DeviceStatus{
		{Device: inspection.Device{ID: "cpu"}, State: inspection.DeviceReady, Since: since},
		{Device: card, State: inspection.DeviceLost, Since: since},
		{Device: emulator, State: inspection.DeviceHung},
		{Device: inspection.Device{ID: "cuda:1"}, State: inspection.DeviceUnusable},
	})}
	var out strings.Builder
	if err := printStatus(&cli.App{Out: &out}, s); err != nil {
		t.Fatal(err)
	}
	clitest.Contains(t, out.String(),
		"device     cpu\n",
		"device     cuda:0 LOST since "+cli.FormatTime(since)+", RTX A2000, NVIDIA 590.44\n",
		"device     webgpu:0 HUNG, llvmpipe, a software adapter\n",
		"device     cuda:1 UNUSABLE\n",
	)
}

func TestStatusShowsSharedWork(t *testing.T) {
	s := &assayv1.GetStatusResponse{Node: "a", JudgedForPeers: 250, JudgedBy: map[string]uint64{"a": 1, "b": 2, "c": 3}}
	var out strings.Builder
	if err := printStatus(&cli.App{Out: &out}, s); err != nil {
		t.Fatal(err)
	}
	clitest.Contains(t, out.String(), "frames     250 judged for other nodes;", "forwarded  2 to b, 3 to c\n")
}

func TestStatusShowsCapacity(t *testing.T) {
	s := &assayv1.GetStatusResponse{Capacity: []*assayv1.StationCapacity{
		{
			Line: "l", Station: "a", Nodes: 2, Frames: 500, LateFrames: 1, PartsPerMinute: 120, MaxPartsPerMinute: 900,
			Budget: durationpb.New(50 * time.Millisecond), BudgetUsed: 0.4, DependsOn: []string{"gpu-1"},
		},
		{Line: "l", Station: "b", State: assayv1.CapacityState_CAPACITY_STATE_MEASURING},
		{Line: "l", Station: "c", State: assayv1.CapacityState_CAPACITY_STATE_LATE},
	}}
	var out strings.Builder
	if err := printStatus(&cli.App{Out: &out}, s); err != nil {
		t.Fatal(err)
	}
	clitest.Contains(t, out.String(),
		"l/a: about 900 parts a minute with 99 % in time on 2 nodes, now 120 a minute; ",
		"frames use 40 % of their 50ms (1 of 500 late)",
		"the station depends on gpu-1.",
		"l/b: too few frames",
		"l/c: no rate",
	)
}
