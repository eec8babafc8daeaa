package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/eviction"
	"github.com/assay-vision/assay/internal/server/transport"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ListArmedStations implements assayv1.HandshakeServiceServer.
func (s *StationService) ListArmedStations(
	ctx context.Context,
	_ *assayv1.ListArmedStationsRequest,
) (*assayv1.ListArmedStationsResponse, error) {
	resp := &assayv1.ListArmedStationsResponse{}
	for _, name := range s.Router.Stations.Names() {
		if access.Caller(ctx).CanAccessLine(name.Line) {
			resp.Stations = append(resp.Stations, &assayv1.ArmedStation{Line: name.Line, Station: name.Station})
		}
	}
	slices.SortFunc(resp.Stations, func(a, b *assayv1.ArmedStation) int {
		return cmp.Or(cmp.Compare(a.GetLine(), b.GetLine()), cmp.Compare(a.GetStation(), b.GetStation()))
	})
	return resp, nil
}

// serveStation runs a call that concerns one station. It normalises the line and station names in place, checks that
// the caller may access the line, and then calls `run` through s.serve.
func (s *StationService) serveStation(
	ctx context.Context,
	line, station *string,
	run func(context.Context) error,
) error {
	*line = inspection.CleanName(*line)
	*station = inspection.CleanName(*station)
	return s.serve(ctx, func(ctx context.Context) error {
		if _, err := AllowedLines(ctx, []string{*line}); err != nil {
			return err
		}
		return run(ctx)
	})
}

// actingFor returns the name to record for the caller. A gateway may state that it acts on behalf of someone else, such
// as a PLC. The result is then "GATEWAY for NAME".
func actingFor(ctx context.Context, stated string) (string, error) {
	stated = inspection.CleanName(stated)
	name := cmp.Or(AuthorName(ctx, stated), "a local client")
	if stated != "" && stated != name {
		name += " for " + stated
	}
	return name, inspection.ValidName("the controller's name", stated)
}

// WatchHandshake implements assayv1.HandshakeServiceServer.
func (s *StationService) WatchHandshake(
	r *assayv1.WatchHandshakeRequest,
	stream grpc.ServerStreamingServer[assayv1.WatchHandshakeResponse],
) error {
	err := s.serveStation(stream.Context(), &r.Line, &r.Station, func(ctx context.Context) error {
		return s.Router.Watch(ctx, r, func(state *assayv1.HandshakeState) error {
			return leftOnError(stream.Send(&assayv1.WatchHandshakeResponse{State: state}))
		})
	})
	return s.Errors.Status(stream.Context(), "WatchHandshake", err)
}

// WriteHandshake implements assayv1.HandshakeServiceServer.
func (s *StationService) WriteHandshake(
	ctx context.Context,
	r *assayv1.WriteHandshakeRequest,
) (resp *assayv1.WriteHandshakeResponse, err error) {
	err = s.serveStation(ctx, &r.Line, &r.Station, func(ctx context.Context) (err error) {
		if r.Controller, err = actingFor(ctx, r.GetController()); err == nil {
			resp, err = s.Router.Write(ctx, r)
		}
		return err
	})
	return resp, err
}

// SelectProduct implements assayv1.HandshakeServiceServer.
func (s *StationService) SelectProduct(
	ctx context.Context,
	r *assayv1.SelectProductRequest,
) (*assayv1.SelectProductResponse, error) {
	resp := &assayv1.SelectProductResponse{}
	call := &assayv1.ForwardSelectRequest{
		Request: r,
		Peer:    transport.PeerAddress(ctx),
		Role:    inspection.ActorOf(ctx).Role,
	}
	err := s.serveStation(ctx, &r.Line, &r.Station, func(ctx context.Context) (err error) {
		if r.By, err = actingFor(ctx, r.GetBy()); err == nil {
			resp.Selection, err = s.Router.Select(ctx, call)
		}
		return err
	})
	return resp, err
}

// ReportEviction implements assayv1.HandshakeServiceServer.
func (s *StationService) ReportEviction(
	ctx context.Context,
	r *assayv1.ReportEvictionRequest,
) (*assayv1.ReportEvictionResponse, error) {
	return &assayv1.ReportEvictionResponse{}, s.serve(ctx, func(context.Context) error {
		if err := inspection.ValidName("caller", r.GetCaller()); err != nil {
			return err
		}
		s.Router.Handshakes().Warn(gatewayName(ctx), eviction.Warning(r.GetCaller(), int(r.GetSessions())))
		return nil
	})
}

// ReportExpiry implements assayv1.HandshakeServiceServer.
func (s *StationService) ReportExpiry(
	ctx context.Context,
	r *assayv1.ReportExpiryRequest,
) (*assayv1.ReportExpiryResponse, error) {
	const maxNamed = 10
	return &assayv1.ReportExpiryResponse{}, s.serve(ctx, func(context.Context) error {
		var named []string
		for i, c := range r.GetCertificates() {
			if i == maxNamed {
				named = append(named, fmt.Sprintf("%d more", len(r.GetCertificates())-i))
				break
			}
			named = append(named, fmt.Sprintf("%.80q (thumbprint %.8q) is valid until %s",
				c.GetSubject(), c.GetThumbprint(), c.GetNotAfter().AsTime().Format(time.DateOnly)))
		}
		if named != nil {
			s.Router.Handshakes().Warn("client certificates of the "+gatewayName(ctx), inspection.Problemf(
				"OPCUA_CERTIFICATE_EXPIRES",
				"%s: renew each at its client, trust the new one, and remove the old one with 'assay-opcua distrust'",
				strings.Join(named, ", "),
			))
		}
		return nil
	})
}

// gatewayName returns a description of the OPC UA server that made the call, for use in warnings.
func gatewayName(ctx context.Context) string {
	if key := AuthorName(ctx, ""); key != "" {
		return "OPC UA server with the key " + key
	}
	return "OPC UA server"
}

// ForwardWatch implements assayv1.HandshakeHolderServiceServer.
func (s *StationService) ForwardWatch(
	r *assayv1.ForwardWatchRequest,
	stream grpc.ServerStreamingServer[assayv1.ForwardWatchResponse],
) error {
	err := s.serve(stream.Context(), func(ctx context.Context) error {
		return s.Router.WatchHere(ctx, r.GetRequest(), func(state *assayv1.HandshakeState) error {
			return leftOnError(stream.Send(&assayv1.ForwardWatchResponse{State: state}))
		})
	})
	return s.Errors.Status(stream.Context(), "ForwardWatch", err)
}

// ForwardWrite implements assayv1.HandshakeHolderServiceServer.
func (s *StationService) ForwardWrite(
	ctx context.Context,
	r *assayv1.ForwardWriteRequest,
) (*assayv1.ForwardWriteResponse, error) {
	resp := &assayv1.ForwardWriteResponse{}
	err := s.serve(ctx, func(ctx context.Context) (err error) {
		resp.Response, err = s.Router.WriteHere(ctx, access.Caller(ctx).Name, r.GetRequest())
		return err
	})
	return resp, err
}

// ForwardSelect implements assayv1.HandshakeHolderServiceServer.
func (s *StationService) ForwardSelect(
	ctx context.Context,
	r *assayv1.ForwardSelectRequest,
) (*assayv1.ForwardSelectResponse, error) {
	resp := &assayv1.ForwardSelectResponse{}
	err := s.serve(ctx, func(ctx context.Context) (err error) {
		resp.Selection, err = s.Router.SelectHere(ctx, access.Caller(ctx).Name, r)
		return err
	})
	return resp, err
}
