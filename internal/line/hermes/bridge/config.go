// Package bridge connects a hermes.Lane to two neighbouring machines and to an Assay node. The bridge is a client of
// the node's API and runs in a separate process. If the node dies, the bridge can therefore still tell the downstream
// machine not to take a board. See ADR 0130.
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
	// Line and Station name the station that inspects the boards. The station must be listed in the node's
	// arming.stations setting.
	Line, Station string
	Upstream      string // host:port of the upstream machine
	// Listen is the host:port on which the bridge waits for the downstream machine to connect.
	Listen string
	Allow  []string // the IP addresses and CIDR ranges that may connect
	// StateFile is the file in which the bridge remembers the current board across restarts. It is required if the
	// bridge has its own conveyor. It is optional if the bridge is only a proxy: without it, the board is inspected
	// again after a restart.
	StateFile string
	// NodeTimeout is how long to wait for the node to say whether a board may pass. Without an answer, the bridge
	// withdraws any offer of the board as good.
	NodeTimeout time.Duration
	// Dial connects to another node of the cluster. The bridge uses it when that node takes over the station. If Dial
	// is nil, the bridge never changes nodes.
	Dial func(addr string) (*grpc.ClientConn, error)
	// Nodes lists host:port addresses to fail over to, in addition to the peers that the current node has reported.
	Nodes []string
	// Takeover is how long a new downstream connection may wait for the existing connection to close. After that, the
	// new connection is refused.
	Takeover time.Duration
	// Trigger fires the cameras once the station is ready for the board's images. It is nil if the cameras are
	// triggered externally.
	Trigger func(ctx context.Context, serial string) error
	// Move runs the conveyor until the motion is complete or ctx is done. It is required if Machine is true.
	Move func(ctx context.Context, m hermes.Motion) error
}

// Default returns the default configuration: hop (proxy) mode on lane 1. Line, Station, Upstream and Allow have no
// default.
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

// Validate checks the configuration. An error wraps inspection.ErrInvalid, names the wrong setting and says how to fix
// it.
func (c Config) Validate() error {
	_, _, upstreamErr := net.SplitHostPort(c.Upstream)
	for _, check := range []struct {
		wrong bool
		text  string
	}{
		{c.Line == "" || c.Station == "", "line or station is empty: give the cameras' line and station"},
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
