// Package bridge runs a hermes.Lane between two machines and a node. It is a client of the node's API in a process of
// its own, so that it can still revoke an offer when the node dies. See ADR 0047.
package bridge

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/hermes"
)

// Config describes a Bridge.
type Config struct {
	hermes.Config
	Line, Station string   // of the cameras; the node must list it in arming.stations
	Upstream      string   // host:port of the upstream machine
	Listen        string   // host:port for the downstream machine
	Allow         []string // the IP addresses and CIDR ranges that may connect
	// StateFile keeps the board over a restart. A machine needs one; a hop without one inspects the board again.
	StateFile string
	// NodeTimeout bounds a query of the interlock. After it, an offer as good is revoked.
	NodeTimeout time.Duration
	// Dial connects to another node of a cluster, so that the bridge can follow the station's holder. nil: it stays.
	Dial func(addr string) (*grpc.ClientConn, error)
	// Nodes are host:port of nodes to try while its own does not answer, besides those that it has named.
	Nodes []string
	// Takeover is how long a second downstream connection waits for the first one to end before it is refused.
	Takeover time.Duration
	// Trigger makes the cameras take their images, once the station is armed. nil: something else triggers them.
	Trigger func(ctx context.Context, serial string) error
	// Move runs a machine's conveyor until the motion is complete or ctx ends. A machine needs it.
	Move func(ctx context.Context, m hermes.Motion) error
}

// Default returns the settings of a hop on lane 1. Line, Station, Upstream and Allow have no default.
func Default() Config {
	return Config{
		Config: hermes.Config{
			Rules:     hermes.Rules{DecisionTimeout: time.Minute},
			MachineID: "Assay",
			LaneID:    1,
			Resume:    2 * time.Minute,
		},
		Listen:      ":50101",
		NodeTimeout: 5 * time.Second,
		Takeover:    10 * time.Second,
	}
}

// Validate returns inspection.ErrInvalid with the setting and its remedy.
func (c Config) Validate() error {
	_, _, upstreamErr := net.SplitHostPort(c.Upstream)
	for _, check := range []struct {
		wrong bool
		text  string
	}{
		{c.Line == "" || c.Station == "", "line or station is empty: name those of the cameras"},
		{upstreamErr != nil, "upstream is not host:port: give the machine that boards come from, as in 10.0.0.11:50101"},
		{len(c.Allow) == 0, "allow is empty, and Hermes has no login: give the IP address of the downstream machine"},
		{c.DecisionTimeout <= 0, "hold is not positive: give more time than an inspection takes"},
		{c.NodeTimeout <= 0 || c.Takeover <= 0 || c.Resume < 0, "a timeout is not positive: give a time such as 5s"},
		{c.LaneID < 1, "lane is below 1: lanes count from 1"},
		{c.Machine && c.StateFile == "", "state is empty: name a file in which the machine keeps its board over a restart"},
		{c.Machine && c.Move == nil, "a machine has no conveyor: set Move"},
	} {
		if check.wrong {
			return fmt.Errorf("%w: %s", inspection.ErrInvalid, check.text)
		}
	}
	_, err := c.allowed()
	return err
}

func (c Config) allowed() ([]netip.Prefix, error) {
	var all []netip.Prefix
	for _, text := range c.Allow {
		p, err := netip.ParsePrefix(text)
		if addr, addrErr := netip.ParseAddr(text); addrErr == nil {
			p, err = addr.Unmap().Prefix(addr.Unmap().BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("%w: allow has %q: give an IP address, or a range such as 10.0.0.0/24",
				inspection.ErrInvalid, text)
		}
		all = append(all, p)
	}
	return all, nil
}
