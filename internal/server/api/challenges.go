package api

import (
	"context"
	"math"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Challenges stores the state and history of challenges.
type Challenges interface {
	Challenges(ctx context.Context, q trace.ChallengeQuery) ([]trace.ChallengeStatus, error)
	ChallengeEvents(ctx context.Context, q trace.ChallengeQuery) ([]trace.ChallengeEvent, error)
	WaiveChallenges(ctx context.Context, w trace.ChallengeWaiver) error
	FreeSuspects(ctx context.Context, w trace.SuspectWaiver) error
}

// ChallengeService is the API for challenges. It lists challenges, and lets a user override a failed challenge. Callers
// can access only their own production lines.
type ChallengeService struct {
	assayv1.UnsafeChallengeServiceServer
	Challenges Challenges
}

// Register adds the service to the gRPC server.
func (s *ChallengeService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterChallengeServiceServer(server, s)
}

// challengeQuery builds a query that is restricted to the caller's production lines.
func challengeQuery(ctx context.Context, line, station string) trace.ChallengeQuery {
	return trace.ChallengeQuery{
		Line:    inspection.CleanName(line),
		Station: inspection.CleanName(station),
		Lines:   access.Caller(ctx).Lines,
	}
}

// ListChallenges implements assayv1.ChallengeServiceServer.
func (s *ChallengeService) ListChallenges(
	ctx context.Context,
	r *assayv1.ListChallengesRequest,
) (*assayv1.ListChallengesResponse, error) {
	all, err := s.Challenges.Challenges(ctx, challengeQuery(ctx, r.GetLine(), r.GetStation()))
	if err != nil {
		return nil, err
	}
	return &assayv1.ListChallengesResponse{Challenges: proto.FromChallenges(all)}, nil
}

// ListChallengeEvents implements assayv1.ChallengeServiceServer.
func (s *ChallengeService) ListChallengeEvents(
	ctx context.Context,
	r *assayv1.ListChallengeEventsRequest,
) (*assayv1.ListChallengeEventsResponse, error) {
	size, before, err := ParsePage(r)
	if err != nil {
		return nil, err
	}
	q := challengeQuery(ctx, r.GetLine(), r.GetStation())
	q.Before = int64(min(before, math.MaxInt64))
	q.Limit = size
	events, err := s.Challenges.ChallengeEvents(ctx, q)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListChallengeEventsResponse{Events: proto.FromChallengeEvents(events)}
	if len(events) == size {
		resp.NextPageToken = PageToken(uint64(events[size-1].Number))
	}
	return resp, nil
}

// ResumeStation implements assayv1.ChallengeServiceServer.
func (s *ChallengeService) ResumeStation(
	ctx context.Context,
	r *assayv1.ResumeStationRequest,
) (*assayv1.ResumeStationResponse, error) {
	after, err := s.waive(ctx, r, func(ctx context.Context, w trace.ChallengeWaiver) error {
		w.ETags = r.GetEtags()
		return s.Challenges.WaiveChallenges(ctx, w)
	})
	return &assayv1.ResumeStationResponse{Challenges: after}, err
}

// FreeSuspects implements assayv1.ChallengeServiceServer.
func (s *ChallengeService) FreeSuspects(
	ctx context.Context,
	r *assayv1.FreeSuspectsRequest,
) (*assayv1.FreeSuspectsResponse, error) {
	id := inspection.ResultID(r.GetId())
	after, err := s.waive(ctx, r, func(ctx context.Context, w trace.ChallengeWaiver) error {
		return s.Challenges.FreeSuspects(ctx, trace.SuspectWaiver{ChallengeWaiver: w, ID: id})
	})
	return &assayv1.FreeSuspectsResponse{Challenges: after}, err
}

type waiverRequest interface {
	GetLine() string
	GetStation() string
	GetBy() string
	GetReason() string
}

// waive handles a user's request to override the outcome of a challenge. It validates and authorises the request, calls
// `record` to store the waiver, and returns the station's updated challenges.
func (s *ChallengeService) waive(
	ctx context.Context,
	r waiverRequest,
	record func(context.Context, trace.ChallengeWaiver) error,
) ([]*assayv1.Challenge, error) {
	q := challengeQuery(ctx, r.GetLine(), r.GetStation())
	w := trace.ChallengeWaiver{
		Line:    q.Line,
		Station: q.Station,
		By:      AuthorName(ctx, r.GetBy()),
		Reason:  r.GetReason(),
	}
	if err := w.Validate(); err != nil {
		return nil, err
	}
	if _, err := AllowedLines(ctx, []string{w.Line}); err != nil {
		return nil, err
	}
	if err := record(ctx, w); err != nil {
		return nil, err
	}
	all, err := s.Challenges.Challenges(ctx, q)
	return proto.FromChallenges(all), err
}
