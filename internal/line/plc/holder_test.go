package plc

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/simonvetter/modbus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// startInCluster starts a PLC server in a fake cluster, in which the test decides which node has the station's lease.
func startInCluster(t *testing.T) *fixture {
	t.Helper()
	line := armingtest.New(t)
	line.Cluster = &armingtest.Cluster{}
	line.Restart(time.Hour)
	return serve(t, line, "127.0.0.0/8", DefaultTemplates())
}

func (f *fixture) beginTerm(abrupt bool) {
	before := f.Station.LeaseTerm()
	f.Cluster.Change(func(s *armingtest.ClusterState) {
		s.LastChange = inspection.LeaseChange{Since: s.LastChange.Since + 1, Node: "self", Own: true, Abrupt: abrupt}
	})
	poll.UntilTrue(f.t, "the term begins", func() bool {
		term := f.Station.LeaseTerm()
		return term != nil && term != before
	})
}

func (f *fixture) writeRequest(number uint16, serial string) error {
	return f.modbus.WriteRegisters(HoldingSerial, block(serial, number))
}

func TestCyclicWriteAfterATakeoverIsNoRequest(t *testing.T) {
	f := startInCluster(t)
	if err := f.writeRequest(1, "A"); !errors.Is(err, modbus.ErrGWTargetFailedToRespond) {
		t.Fatalf("a station without a holder answers %v, want exception 11", err)
	}
	f.await(InputArmed, 0)
	f.beginTerm(false)
	must(t, f.writeRequest(1, "A"))
	f.await(InputArmed, 1)
	f.Trigger(inspection.Pass)
	f.await(20, 1, 1, FlagOK)

	// After a clean handover, the new lease holder finds request 1 in the database. It must answer a repeat of that
	// request with an error.
	f.beginTerm(false)
	f.await(20, 0, 0, 0)
	must(t, f.writeRequest(1, "A"))
	f.await(20, 1, 0, FlagNG|FlagError)

	// Take over the station from a failed node. The first request must give an error, because the failed node may have
	// handled it already.
	f.beginTerm(true)
	must(t, f.writeRequest(2, "B"))
	f.await(24, 2, 0, FlagNG|FlagError)
	f.await(InputArmed, 0)
	must(t, f.writeRequest(3, "C"))
	f.await(InputArmed, 3)
}

func TestDelayedWriteByAnotherNodeIsIgnored(t *testing.T) {
	f := startInCluster(t)
	f.beginTerm(false)
	u := f.server.unitOf(f.Station)
	write := func(via string, number uint16) error {
		return u.write(origin{host: netip.IPv6Loopback(), via: route{node: via}}, 0, block("A", number))
	}
	must(t, write("a", 2))
	must(t, write("b", 2))
	// Postpone the timeout, so that the PLC keeps control of the station even on a slow machine.
	u.lastWrite = u.lastWrite.Add(waitTimeout)
	for _, number := range []uint16{1, 65535} {
		if err := write("b", number); !errors.Is(err, errServerDeviceBusy) {
			t.Errorf("request %d after request 2: got %v, want busy", number, err)
		}
	}
	must(t, write("b", 0))
	must(t, write("b", 1))
}

func TestDelayedWriteByAnOlderConnectionIsIgnored(t *testing.T) {
	f := startInCluster(t)
	f.beginTerm(false)
	must(t, f.writeRequest(6, "F"))
	connect := func() *modbus.ModbusClient {
		url := "tcp://" + f.modbusAddr
		client, err := modbus.NewClient(&modbus.ClientConfiguration{URL: url, Timeout: waitTimeout})
		must(t, err)
		must(t, client.Open())
		t.Cleanup(func() { client.Close() })
		return client
	}
	must(t, connect().WriteRegisters(HoldingSerial, block("M", 13)))
	if err := f.writeRequest(6, "F"); !errors.Is(err, modbus.ErrServerDeviceBusy) {
		t.Errorf("request 6 after request 13: got %v, want busy", err)
	}
	// On a new connection, a lower number is accepted, because the PLC may have restarted.
	must(t, connect().WriteRegisters(HoldingSerial, block("N", 1)))
}
