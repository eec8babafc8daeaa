package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxBulkResults is the maximum number of results in one call to RecordBulkDecision.
const maxBulkResults = 1000

// Queue manages the results that await review. Operators can claim a result to review, decide on many results at once,
// and follow changes. See store.Store, which implements Queue, for the possible errors.
// Queue does not check access. The handlers restrict each call to the caller's production lines.
type Queue interface {
	Claim(ctx context.Context, c inspection.Claim) (inspection.Claim, inspection.Result, error)
	RemoveClaim(ctx context.Context, c inspection.Claim) error
	Claims(ctx context.Context, lines []string) ([]inspection.Claim, error)
	DisposeBulk(
		ctx context.Context,
		d inspection.Disposition,
		targets []inspection.BulkTarget,
		overruleHolds bool,
	) (inspection.BulkOutcome, error)
	WithdrawBulk(ctx context.Context, bulk, operator string, lines []string) (inspection.BulkOutcome, error)
	Changed() <-chan struct{}
	Changes(
		ctx context.Context,
		cursor string,
		q inspection.Query,
		send func(r inspection.Result, cursor string) error,
	) (next string, more bool, err error)
}

// ResultLister reads results.
type ResultLister interface {
	ResultGetter
	// List returns a page of results. It returns ErrInvalid if the cursor belongs to a different query.
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
}

// QueueService is the API for operators who review results. It lets them claim a result, decide on many results at
// once, and receive live updates.
type QueueService struct {
	assayv1.UnsafeReviewServiceServer
	*Env
	Node  string
	Queue Queue
	// Results must be wrapped by ScopeResults, which restricts callers to their own production lines.
	Results   ResultLister
	Readiness *Readiness
	Log       *slog.Logger
}

// Register adds the gRPC service and the HTTP event stream.
func (s *QueueService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterReviewServiceServer(server, s)
	mux.HandleFunc("GET /v1/results/watch", s.handleWatch)
}

// parseClaim validates an operator's request to reserve a result for review. It also checks that the caller may see
// that result.
func (s *QueueService) parseClaim(ctx context.Context, r *assayv1.ClaimRequest) (c inspection.Claim, err error) {
	c.Result = inspection.ResultID(r.GetId())
	c.Client = r.GetClient()
	if err := errors.Join(ValidateID(c.Result), inspection.ValidName("client", c.Client)); err != nil {
		return c, err
	}
	if c.Operator, err = requireOperator(ctx, r.GetOperator()); err != nil {
		return c, err
	}
	return c, checkVisible(ctx, s.Results, c.Result)
}

// requireOperator is like resolveOperator, but rejects an empty or invalid name.
func requireOperator(ctx context.Context, stated string) (string, error) {
	by, err := resolveOperator(ctx, stated)
	switch {
	case err != nil:
		return "", err
	case by == "":
		return "", fmt.Errorf("%w: operator is empty: name the person", inspection.ErrInvalid)
	}
	return by, inspection.ValidName("operator", by)
}

// ClaimResult implements assayv1.ReviewServiceServer.
func (s *QueueService) ClaimResult(
	ctx context.Context,
	r *assayv1.ClaimRequest,
) (*assayv1.ClaimResponse, error) {
	c, err := s.parseClaim(ctx, r)
	if err != nil {
		return nil, err
	}
	holder, res, err := s.Queue.Claim(ctx, c)
	if err != nil {
		return nil, err
	}
	granted := holder.Operator == c.Operator && holder.Client == c.Client
	return &assayv1.ClaimResponse{
		Granted: granted,
		Claim:   fromClaim(holder),
		Result:  fromResult(s.Node, res),
	}, nil
}

// RemoveClaim implements assayv1.ReviewServiceServer.
func (s *QueueService) RemoveClaim(
	ctx context.Context,
	r *assayv1.ClaimRequest,
) (*assayv1.RemoveClaimResponse, error) {
	c, err := s.parseClaim(ctx, r)
	if err != nil {
		return nil, err
	}
	return &assayv1.RemoveClaimResponse{}, s.Queue.RemoveClaim(ctx, c)
}

func fromClaim(c inspection.Claim) *assayv1.Claim {
	return &assayv1.Claim{
		ResultId:  string(c.Result),
		Operator:  c.Operator,
		Client:    c.Client,
		ExpiresIn: proto.FromDuration(c.Left),
	}
}

// RecordBulkDecision implements assayv1.ReviewServiceServer.
func (s *QueueService) RecordBulkDecision(
	ctx context.Context,
	body *assayv1.BulkDecisionRequest,
) (*assayv1.BulkDecisionResponse, error) {
	by, err := requireOperator(ctx, body.GetOperator())
	if err == nil {
		err = checkBulk(access.Caller(ctx), body)
	}
	if err != nil {
		return nil, err
	}
	var targets []inspection.BulkTarget
	var hidden []inspection.ResultID
	for _, t := range body.GetResults() {
		id := inspection.ResultID(t.GetId())
		switch err := checkVisible(ctx, s.Results, id); {
		case errors.Is(err, inspection.ErrNotFound):
			hidden = append(hidden, id)
		case err != nil:
			return nil, err
		default:
			targets = append(targets, inspection.BulkTarget{ID: id, Revision: t.GetRevision()})
		}
	}
	d := inspection.Disposition{
		Bulk:     body.GetId(),
		Kind:     proto.ToDispositionKind(body.GetKind()),
		Operator: by,
		Comment:  body.GetComment(),
	}
	overruleHolds := access.Caller(ctx).Role.Grants(access.Manage) && strings.TrimSpace(d.Comment) != ""
	out, err := s.Queue.DisposeBulk(ctx, d, targets, overruleHolds)
	out.Skipped = append(out.Skipped, hidden...)
	return fromBulkOutcome(out), err
}

// checkBulk validates a disposition that covers many results at once. A user who marks images as good without viewing
// them needs the Manage right, and must give a comment.
func checkBulk(who access.Principal, body *assayv1.BulkDecisionRequest) error {
	if n := len(body.GetResults()); n == 0 || n > maxBulkResults {
		return fmt.Errorf("%w: results has %d entries: give 1 to %d, and the rest in further calls with the same id",
			inspection.ErrInvalid, n, maxBulkResults)
	}
	unseen := 0
	for _, t := range body.GetResults() {
		if err := ValidateID(inspection.ResultID(t.GetId())); err != nil {
			return err
		}
		if t.GetRevision() == 0 {
			return fmt.Errorf("%w: result %s has no revision: give the one that was listed",
				inspection.ErrInvalid, t.GetId())
		}
		if !t.GetShown() {
			unseen++
		}
	}
	switch {
	case unseen == 0 || body.GetKind() != assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD:
		return nil
	case !who.Role.Grants(access.Manage):
		return fmt.Errorf("%w: %d of these images were not shown: look at them first, or ask an engineer",
			inspection.ErrForbidden, unseen)
	case strings.TrimSpace(body.GetComment()) == "":
		return fmt.Errorf("%w: %d of these images were not shown: give the reason for passing them as comment",
			inspection.ErrInvalid, unseen)
	}
	return nil
}

// RemoveBulkDecision implements assayv1.ReviewServiceServer.
func (s *QueueService) RemoveBulkDecision(
	ctx context.Context,
	r *assayv1.RemoveBulkDecisionRequest,
) (*assayv1.BulkDecisionResponse, error) {
	by, err := requireOperator(ctx, r.GetOperator())
	if err != nil {
		return nil, err
	}
	// Ignore cancellation, so that closing the browser cannot leave the disposition half withdrawn.
	ctx, cancel := s.Drain.Context(context.WithoutCancel(ctx))
	defer cancel()
	out, err := s.Queue.WithdrawBulk(ctx, r.GetId(), by, access.Caller(ctx).Lines)
	return fromBulkOutcome(out), err
}

func fromBulkOutcome(out inspection.BulkOutcome) *assayv1.BulkDecisionResponse {
	resp := &assayv1.BulkDecisionResponse{Recorded: int32(out.Recorded)}
	for _, id := range out.Skipped {
		resp.Skipped = append(resp.Skipped, string(id))
	}
	return resp
}
