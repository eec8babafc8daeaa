package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxBulkResults limits the results in one call of a bulk decision.
const maxBulkResults = 1000

// Queue provides claims, bulk decisions and the change feed of the review queue. store.Store implements it, and
// documents the errors. The handlers confine each call to the caller's lines.
type Queue interface {
	Claim(ctx context.Context, c inspection.Claim) (inspection.Claim, inspection.Result, error)
	ReleaseClaim(ctx context.Context, c inspection.Claim) error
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
	// List returns a page. A cursor that is not of this query is ErrInvalid.
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
}

// QueueService serves the review queue: claims, bulk decisions and the event stream. It has no gRPC form.
type QueueService struct {
	Node      string
	Queue     Queue        // nil: all routes answer 404
	Results   ResultLister // see ScopeResults
	Readiness *Readiness
	Drain     *transport.Drain
	Errors    *apierror.Reporter
	Log       *slog.Logger
}

// Register adds the REST routes.
func (s *QueueService) Register(_ grpc.ServiceRegistrar, mux transport.Router) {
	s.registerRoutes(mux)
}

// registerRoutes adds the calls of docs/reference/review-api.md.
func (s *QueueService) registerRoutes(mux transport.Router) {
	for pattern, handler := range map[string]http.Handler{
		"GET /v1/results/watch":          http.HandlerFunc(s.handleWatch),
		"PUT /v1/results/{id}/claim":     withoutBody(s.Errors, s.handleClaim),
		"DELETE /v1/results/{id}/claim":  withoutBody(s.Errors, s.handleReleaseClaim),
		"POST /v1/bulk-decisions/{id}":   withBody(s.Errors, "kind and results", s.handleBulk),
		"DELETE /v1/bulk-decisions/{id}": withoutBody(s.Errors, s.handleWithdrawBulk),
	} {
		if s.Queue == nil {
			handler = http.NotFoundHandler()
		}
		mux.Handle(pattern, handler)
	}
}

// parseClaim reads the result from the path, and operator and client from the query.
func (s *QueueService) parseClaim(r *http.Request) (c inspection.Claim, err error) {
	c.Result = inspection.ResultID(r.PathValue("id"))
	fields := map[string]func(string) error{"operator": textField(&c.Operator), "client": textField(&c.Client)}
	if err := readQuery(r.URL.RawQuery, fields); err != nil {
		return c, err
	}
	if err := errors.Join(validateID(c.Result), inspection.ValidName("client", c.Client)); err != nil {
		return c, err
	}
	if c.Operator, err = requireOperator(r.Context(), c.Operator); err != nil {
		return c, err
	}
	return c, checkVisible(r.Context(), s.Results, c.Result)
}

// requireOperator is resolveOperator for a call that needs a name.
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

func (s *QueueService) handleClaim(r *http.Request) (*assayv1.ClaimResponse, error) {
	c, err := s.parseClaim(r)
	if err != nil {
		return nil, err
	}
	holder, res, err := s.Queue.Claim(r.Context(), c)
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

func (s *QueueService) handleReleaseClaim(r *http.Request) (*assayv1.ClaimResponse, error) {
	c, err := s.parseClaim(r)
	if err != nil {
		return nil, err
	}
	return &assayv1.ClaimResponse{}, s.Queue.ReleaseClaim(r.Context(), c)
}

func fromClaim(c inspection.Claim) *assayv1.Claim {
	return &assayv1.Claim{
		ResultId:  string(c.Result),
		Operator:  c.Operator,
		Client:    c.Client,
		ExpiresIn: proto.FromDuration(c.Left),
	}
}

func (s *QueueService) handleBulk(
	r *http.Request,
	body *assayv1.BulkDecisionRequest,
) (*assayv1.BulkDecisionResponse, error) {
	ctx := r.Context()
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

// checkBulk validates the targets. Only an engineer with a reason may pass a part that nobody looked at.
func checkBulk(who access.Principal, body *assayv1.BulkDecisionRequest) error {
	if n := len(body.GetResults()); n == 0 || n > maxBulkResults {
		return fmt.Errorf("%w: results holds %d: give 1 to %d, and the rest in further calls with the same id",
			inspection.ErrInvalid, n, maxBulkResults)
	}
	unseen := 0
	for _, t := range body.GetResults() {
		if err := validateID(inspection.ResultID(t.GetId())); err != nil {
			return err
		}
		if t.GetRevision() == 0 {
			return fmt.Errorf(
				"%w: result %s has no revision: give the one that was listed",
				inspection.ErrInvalid,
				t.GetId(),
			)
		}
		if !t.GetShown() {
			unseen++
		}
	}
	switch {
	case unseen == 0 || body.GetKind() != assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD:
		return nil
	case !who.Role.Grants(access.Manage):
		return fmt.Errorf(
			"%w: %d of these images were not shown: look at them first, or ask an engineer",
			inspection.ErrForbidden,
			unseen,
		)
	case strings.TrimSpace(body.GetComment()) == "":
		return fmt.Errorf(
			"%w: %d of these images were not shown: give the reason for passing them as comment",
			inspection.ErrInvalid,
			unseen,
		)
	}
	return nil
}

func (s *QueueService) handleWithdrawBulk(r *http.Request) (*assayv1.BulkDecisionResponse, error) {
	var by string
	err := readQuery(r.URL.RawQuery, map[string]func(string) error{"operator": textField(&by)})
	if err == nil {
		by, err = requireOperator(r.Context(), by)
	}
	if err != nil {
		return nil, err
	}
	// A browser that is closed meanwhile must not leave half of the parts passed.
	ctx, cancel := s.Drain.Context(context.WithoutCancel(r.Context()))
	defer cancel()
	out, err := s.Queue.WithdrawBulk(ctx, r.PathValue("id"), by, access.Caller(ctx).Lines)
	return fromBulkOutcome(out), err
}

func fromBulkOutcome(out inspection.BulkOutcome) *assayv1.BulkDecisionResponse {
	resp := &assayv1.BulkDecisionResponse{Recorded: int32(out.Recorded)}
	for _, id := range out.Skipped {
		resp.Skipped = append(resp.Skipped, string(id))
	}
	return resp
}
