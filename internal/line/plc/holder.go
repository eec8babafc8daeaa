package plc

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/plcdata"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// respond executes a Modbus request and returns the response PDU. If another node has the station's lease, the request
// is forwarded, because the registers are kept on that node.
func (s *Server) respond(ctx context.Context, conn *connection, unitID uint8, pdu []byte) []byte {
	cfg := conn.port.endpoint(unitID)
	name := cfg.Station
	station := s.cfg.Router.Stations.Station(name.Line, name.Station)
	if station == nil {
		return responsePDU(pdu, nil, errTargetFailed)
	}
	if !cfg.Allows(conn.host) { // the host is allowed on this port, but only for another station
		s.warnOfRefusal(conn.host)
		return responsePDU(pdu, nil, errTargetFailed)
	}
	holder := s.cfg.Router.Remote(name.Line, name.Station)
	if holder == "" {
		from := origin{host: conn.host, format: cfg.Format, via: route{connection: conn.number}}
		//nolint:contextcheck // a request outlives its connection
		values, err := s.unitOf(station).execute(from, pdu)
		return responsePDU(pdu, values, err)
	}
	response, err := s.cfg.Router.ForwardModbus(ctx, holder, &assayv1.ForwardModbusRequest{
		Line:         name.Line,
		Station:      name.Station,
		Host:         conn.host.String(),
		Connection:   conn.number,
		LowByteFirst: cfg.Format.LowByteFirst,
		S7Header:     cfg.Format.S7Header,
		LogixHeader:  cfg.Format.LogixHeader,
		Pdu:          pdu,
	})
	if err != nil {
		if ctx.Err() == nil {
			s.warn("PLC of "+name.String(), notServed(name, err))
		}
		return responsePDU(pdu, nil, errTargetFailed)
	}
	return response
}

// ServeForwarded answers a PLC's Modbus request that was forwarded by the node named `via`. It returns ErrInvalid for a
// malformed request, and ErrNotReady if this node does not have the station's lease.
func (s *Server) ServeForwarded(via string, req *assayv1.ForwardModbusRequest) ([]byte, error) {
	pdu := req.GetPdu()
	host, err := netip.ParseAddr(req.GetHost())
	if err != nil || len(pdu) < 1 || len(pdu) > maxPDUSize {
		return nil, fmt.Errorf("%w: give an IP address and a PDU of 1 to %d bytes", inspection.ErrInvalid, maxPDUSize)
	}
	station := s.cfg.Router.Stations.Station(req.GetLine(), req.GetStation())
	if station == nil || station.LeaseTerm() == nil {
		return nil, fmt.Errorf("%w: this node does not run the station: see assay status", inspection.ErrNotReady)
	}
	format := plcdata.StringFormat{
		LowByteFirst: req.GetLowByteFirst(),
		S7Header:     req.GetS7Header(),
		LogixHeader:  req.GetLogixHeader(),
	}
	from := origin{host: host, format: format, via: route{node: via, connection: req.GetConnection()}}
	values, err := s.unitOf(station).execute(from, pdu)
	return responsePDU(pdu, values, err), nil
}
