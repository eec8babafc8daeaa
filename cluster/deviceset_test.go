package cluster

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func cpuAndCard(card inspection.DeviceState) []inspection.DeviceStatus {
	return []inspection.DeviceStatus{
		{Device: inspection.Device{ID: "cpu", OpenVINO: true, BFloat16: true}, State: inspection.DeviceReady},
		{Device: inspection.Device{ID: "cuda:0"}, State: card},
	}
}

func TestLoadMessageCarriesAsManyDevicesAsFit(t *testing.T) {
	devices := cpuAndCard(inspection.DeviceHung)[:1]
	for i := range 40 {
		card := inspection.Device{ID: fmt.Sprint("webgpu:", i)}
		devices = append(devices, inspection.DeviceStatus{Device: card, State: inspection.DeviceLost})
	}
	got, err := decodeLoad(loadMessage{ID: someID, Devices: NewDeviceSet(devices)}.encode())
	if want := devices[:24]; err != nil || !slices.Equal(got.Devices.List(), want) {
		t.Errorf("got %v, %v, want %v", got.Devices.List(), err, want)
	}
}

func TestDeviceSetEndsAtAMalformedEntry(t *testing.T) {
	want := cpuAndCard(inspection.DeviceReady)
	for _, tail := range []DeviceSet{"\x01", "\x01\x09short", "\x01\x01\xff"} {
		if got := (NewDeviceSet(want) + tail).List(); !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", tail, got, want)
		}
	}
}

// A node must tell the other members at once when its inference devices change. The test uses a very long probe
// interval, so that periodic gossip cannot deliver the change instead.
func TestDeviceChangeReachesMembersAtOnce(t *testing.T) {
	start := func(cfg Config) *Membership {
		cfg.ProbeInterval = 1000 * time.Hour
		m := startNode(t, cfg)
		t.Cleanup(func() { kill(m) })
		return m
	}
	a := start(testConfig("a", "1"))
	b := start(testConfig("b", "2", a.Addr()))
	waitFor(t, a, "a sees b", hasNames("b"))
	waitFor(t, b, "b sees a", hasNames("a"))

	var card atomic.Int32
	a.SetLoad(func() inspection.Load { return inspection.Load{Wait: time.Duration(card.Load()) * time.Second} })
	a.SetDevices(func() []inspection.DeviceStatus { return cpuAndCard(inspection.DeviceState(card.Load())) })
	for _, state := range []inspection.DeviceState{inspection.DeviceLost, inspection.DeviceReady} {
		card.Store(int32(state))
		waitFor(t, b, "b knows the load with a card that is "+state.String(), func(members []Member) bool {
			return slices.Equal(members[0].Devices.List(), cpuAndCard(state)) &&
				members[0].Load.Wait == time.Duration(state)*time.Second
		})
	}
	before := b.Members()[0].Devices
	b.roster.upsert(Member{Name: "a", ID: a.cfg.ID, GRPC: "127.0.0.1:7070", Protocol: inspection.Protocol},
		a.gossipAddr)
	if after := b.Members()[0].Devices; after != before {
		t.Errorf("after new metadata the devices are %q, want %q", after, before)
	}
}
