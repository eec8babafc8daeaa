// Package enip connects PLCs to Assay over EtherNet/IP, as an adapter with class 1 implicit I/O. It relays a PLC's
// cyclic data to a node, and the node's reply back to the PLC. It does not interpret the data: every OK and every
// heartbeat comes from the node. See ADR 0130.
package enip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Config configures the adapter. All fields except VendorID are required.
type Config struct {
	Nodes []assayv1.AdapterServiceClient
	// NodeTimeout is how long the adapter waits for a node before it fails over to the next node.
	NodeTimeout time.Duration
	// VendorID is the ODVA vendor id in the adapter's identity. The id 0 belongs to no vendor.
	VendorID uint16
	Log      *slog.Logger
}

type adapter struct {
	Config
	listeners map[netip.Addr]*listener
}

// Run serves EtherNet/IP until ctx ends. Once a second, it asks the nodes which ports to serve. If no node answers, the
// current ports stay open.
func Run(ctx context.Context, cfg Config) {
	a := adapter{cfg, map[netip.Addr]*listener{}}
	var logged string
	for ctx.Err() == nil {
		node, ports, err := a.listPorts(ctx)
		if err == nil {
			err = a.configure(ctx, node, ports)
		}
		if err != nil && err.Error() != logged && ctx.Err() == nil {
			a.Log.Warn("adapter problem", "problem", err)
		}
		logged = fmt.Sprint(err)
		syncutil.Sleep(ctx, reportInterval)
	}
	for _, l := range a.listeners {
		l.close()
	}
}

type portsByAddress map[netip.Addr][]*assayv1.AdapterPort

// listPorts returns the EtherNet/IP ports configured on all nodes, and a client for one node that answered. It asks
// every node, because each can have its own settings file.
func (a adapter) listPorts(ctx context.Context) (assayv1.AdapterServiceClient, portsByAddress, error) {
	var answered assayv1.AdapterServiceClient
	var failures error
	ports := portsByAddress{}
	for _, node := range a.Nodes {
		call, cancel := context.WithTimeout(ctx, a.NodeTimeout)
		resp, err := node.ListAdapterPorts(call, &assayv1.ListAdapterPortsRequest{})
		cancel()
		failures = errors.Join(failures, err)
		if err == nil {
			answered = node
		}
		for _, port := range resp.GetPorts() {
			if address, err := netip.ParseAddr(port.GetAddress()); err == nil && address.Is4() {
				ports[address] = append(ports[address], port)
			}
		}
	}
	if answered == nil {
		return nil, nil, fmt.Errorf("no node answers (%w): check --node, and that the key has the role mes", failures)
	}
	return answered, ports, nil
}

// configure starts a listener for each address in ports, and closes all other listeners. Failures are reported to
// `node`, so that the web console can show them.
func (a adapter) configure(ctx context.Context, node assayv1.AdapterServiceClient, ports portsByAddress) (errs error) {
	for address, l := range a.listeners {
		if ports[address] == nil {
			l.close()
			delete(a.listeners, address)
		}
	}
	if len(ports) == 0 {
		return errors.New("no station has an EtherNet/IP port yet: press Connect a PLC on the station's page")
	}
	for _, address := range slices.SortedFunc(maps.Keys(ports), netip.Addr.Compare) {
		if l := a.listeners[address]; l != nil {
			l.device.Configure(ctx, ports[address])
			continue
		}
		l, err := listen(a.Config, address)
		if err != nil {
			err = fmt.Errorf("%w: name an address of the adapter's machine that no other EtherNet/IP program uses", err)
			a.reportFailure(ctx, node, ports[address], err)
			errs = errors.Join(errs, err)
			continue
		}
		l.device.Configure(ctx, ports[address])
		l.serve(ctx)
		a.listeners[address] = l
	}
	return errs
}

func (a adapter) reportFailure(
	ctx context.Context,
	node assayv1.AdapterServiceClient,
	ports []*assayv1.AdapterPort,
	cause error,
) {
	ctx, cancel := context.WithTimeout(ctx, a.NodeTimeout)
	defer cancel()
	for _, port := range ports {
		report := newReport(port, assayv1.AdapterState_ADAPTER_STATE_FAILED, cause.Error())
		// The error can be ignored, because `cause` is also logged, and the report is sent again in a second.
		_, _ = node.ExchangeAssemblies(ctx, report)
	}
}
