package api

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxOrders limits the length of the history that GetJob returns for a station.
const maxOrders = 100

// expiryTimeout limits the work of reporting a corrected expiry, which goes on after the caller has left.
const expiryTimeout = 5 * time.Minute

// JobOrders tracks each station's job order, which says what recipe and production lot the station is working on.
type JobOrders interface {
	// Order returns a station's current job order, or the zero value.
	Order(line, station string) inspection.JobOrder
	// SetOrder records a job order and applies it.
	SetOrder(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error)
	// OrdersOf returns up to limit of a station's job orders, newest first.
	OrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error)
	// ReportEarlierExpiries returns the expiry dates that a recorded order corrects. It puts the parts on hold that
	// a check has passed against those dates, and raises alarms about them.
	ReportEarlierExpiries(ctx context.Context, o inspection.JobOrder) ([]inspection.EarlierExpiry, error)
}

// RecipeResolver finds a recipe by its name.
type RecipeResolver interface {
	// Resolve looks up a recipe's current revision and its model, without any I/O. The recipe is nil if the name is
	// unknown. If the recipe exists but its model is not ready, Resolve returns both the recipe and an error.
	Resolve(recipe string) (*inspection.Recipe, inspection.ModelRef, error)
}

// StationCameras lists the connected cameras of a station.
type StationCameras interface {
	ListByStation(line, station string) readiness.StationCameras
}

// JobService reads and sets the recipe and production lot that each station is working on.
type JobService struct {
	assayv1.UnsafeJobServiceServer
	JobOrders JobOrders
	Catalog   RecipeResolver
	Cameras   StationCameras
}

// Register adds the service to the gRPC server.
func (s *JobService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterJobServiceServer(server, s)
}

// GetJob implements assayv1.JobServiceServer.
func (s *JobService) GetJob(ctx context.Context, r *assayv1.GetJobRequest) (*assayv1.GetJobResponse, error) {
	at := inspection.JobOrder{Line: r.GetLine(), Station: r.GetStation()}
	at.CleanNames()
	if err := at.Validate(); err != nil {
		return nil, err
	}
	if _, err := AllowedLines(ctx, []string{at.Line}); err != nil {
		return nil, err
	}
	all, err := s.JobOrders.OrdersOf(ctx, at.Line, at.Station, maxOrders+1)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.GetJobResponse{}
	if len(all) > 0 {
		resp.Job = proto.FromJobOrder(all[0])
		resp.Earlier = proto.FromJobOrders(all[1:])
	}
	return resp, nil
}

// SetJob implements assayv1.JobServiceServer.
func (s *JobService) SetJob(
	ctx context.Context,
	r *assayv1.SetJobRequest,
) (*assayv1.SetJobResponse, error) {
	o := inspection.JobOrder{
		Line:      r.GetLine(),
		Station:   r.GetStation(),
		Lot:       r.GetLot(),
		WorkOrder: r.GetWorkOrder(),
		Product:   r.GetProduct(),
		Recipe:    r.GetRecipe(),
		Expected:  int(r.GetExpected()),
		Expiry:    r.GetExpiry(),
		By:        AuthorName(ctx, r.GetBy()),
		Peer:      transport.PeerAddress(ctx),
	}
	if r.Base != nil {
		o.Base = new(int(r.GetBase()))
	}
	o.CleanNames()
	err := o.Validate()
	if err == nil {
		o.Fields, err = inspection.NewFields(r.GetFields())
	}
	if err == nil {
		err = ValidateAuthor(o.By, "")
	}
	if err == nil {
		_, err = AllowedLines(ctx, []string{o.Line})
	}
	if err != nil {
		return nil, err
	}
	if o, err = s.Submit(ctx, o); err != nil {
		return nil, err
	}
	// The parts must be held even if the caller does not wait for the answer.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), expiryTimeout)
	defer cancel()
	earlier, err := s.JobOrders.ReportEarlierExpiries(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("the job order is set, but it may correct an expiry without holding the parts: %w: "+
			"send the order again", err)
	}
	resp := &assayv1.SetJobResponse{Job: proto.FromJobOrder(o)}
	for _, e := range earlier {
		m := &assayv1.EarlierExpiry{Expiry: e.Order.Expiry, Containment: e.Containment}
		if e.PassedParts != nil {
			m.PassedParts = new(uint32(*e.PassedParts))
		}
		resp.EarlierExpiries = append(resp.EarlierExpiries, m)
	}
	return resp, nil
}

// Submit records which recipe and lot a station works on. It fails if the recipe is unknown, or if a connected camera
// cannot use the recipe (see checkCameras). The caller must already have validated and authorised the order.
func (s *JobService) Submit(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error) {
	var recipe *inspection.Recipe
	if o.Recipe != "" {
		var err error
		if recipe, _, err = s.Catalog.Resolve(o.Recipe); recipe == nil {
			return o, fmt.Errorf("job order of %s/%s: recipe %q: %w", o.Line, o.Station, o.Recipe, err)
		}
	}
	if err := s.checkCameras(o, recipe); err != nil {
		return o, fmt.Errorf("job order of %s/%s: %w", o.Line, o.Station, err)
	}
	set, err := s.JobOrders.SetOrder(ctx, o)
	if err != nil {
		return o, fmt.Errorf("job order of %s/%s: %w", o.Line, o.Station, err)
	}
	return set, nil
}

// checkCameras returns an error if a camera at the station cannot switch to the recipe, because it is fixed to another
// recipe or does not support the recipe's camera settings. Without this check, the problem would show up only when the
// line starts ejecting parts.
func (s *JobService) checkCameras(o inspection.JobOrder, recipe *inspection.Recipe) error {
	for _, c := range s.Cameras.ListByStation(o.Line, o.Station).All() {
		if why := readiness.CannotApply(c, recipe); why != "" {
			return fmt.Errorf("%w: %s", inspection.ErrRefused, why)
		}
		if o.Contradicts(c.Recipe) {
			return fmt.Errorf("%w: camera %s names recipe %q, and would not change to %q: "+
				"remove the recipe from the camera's settings, so that it follows the job order",
				inspection.ErrRefused, c.Key.Camera, c.Recipe, o.Recipe)
		}
	}
	return nil
}
