package server

import (
	"context"
	"fmt"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxOrders limits how many earlier job orders are returned.
const maxOrders = 100

type jobService struct {
	assayv1.UnimplementedJobServiceServer
	srv *Server
}

func (g *jobService) GetJob(ctx context.Context, r *assayv1.GetJobRequest) (*assayv1.GetJobResponse, error) {
	resp, err := g.srv.job(ctx, r)
	if err != nil {
		return nil, g.srv.fail(ctx, "GetJob", err)
	}
	return resp, nil
}

func (g *jobService) SetJob(ctx context.Context, r *assayv1.SetJobRequest) (*assayv1.SetJobResponse, error) {
	resp, err := g.srv.setJob(ctx, r, peerOf(ctx))
	if err != nil {
		return nil, g.srv.fail(ctx, "SetJob", err)
	}
	return resp, nil
}

func (s *Server) job(ctx context.Context, r *assayv1.GetJobRequest) (*assayv1.GetJobResponse, error) {
	at := inspection.JobOrder{Line: r.GetLine(), Station: r.GetStation()}
	at.CleanNames()
	if err := at.Validate(); err != nil {
		return nil, err
	}
	if _, err := allowedLines(ctx, []string{at.Line}); err != nil {
		return nil, err
	}
	all, err := s.deps.JobOrders.OrdersOf(ctx, at.Line, at.Station, maxOrders+1)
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

func (s *Server) setJob(ctx context.Context, r *assayv1.SetJobRequest, from string) (*assayv1.SetJobResponse, error) {
	o := inspection.JobOrder{
		Line:      r.GetLine(),
		Station:   r.GetStation(),
		Lot:       r.GetLot(),
		WorkOrder: r.GetWorkOrder(),
		Product:   r.GetProduct(),
		Recipe:    r.GetRecipe(),
		Expected:  int(r.GetExpected()),
		By:        author(ctx, r.GetBy()),
		Peer:      from,
	}
	o.CleanNames()
	err := o.Validate()
	if err == nil {
		err = validateAuthor(o.By, "")
	}
	if err == nil {
		_, err = allowedLines(ctx, []string{o.Line})
	}
	if err != nil {
		return nil, err
	}
	if o.Recipe != "" {
		if recipe, _, err := s.deps.Catalog.Resolve(o.Recipe); recipe == nil {
			return nil, fmt.Errorf("job order of %s/%s: recipe %q: %w", o.Line, o.Station, o.Recipe, err)
		}
	}
	if err := s.checkCameras(o); err != nil {
		return nil, fmt.Errorf("job order of %s/%s: %w", o.Line, o.Station, err)
	}
	o, err = s.deps.JobOrders.SetOrder(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("job order of %s/%s: %w", o.Line, o.Station, err)
	}
	s.log.InfoContext(
		ctx,
		"a station has a new job order",
		"line",
		o.Line,
		"station",
		o.Station,
		"lot",
		o.Lot,
		"work_order",
		o.WorkOrder,
		"product",
		o.Product,
		"recipe",
		o.Recipe,
		"by",
		o.By,
		"peer",
		o.Peer,
	)
	return &assayv1.SetJobResponse{Job: proto.FromJobOrder(o)}, nil
}

// checkCameras refuses an order under which all frames of a connected camera would be UNDETERMINED.
func (s *Server) checkCameras(o inspection.JobOrder) error {
	for _, c := range s.deps.Cameras.OfStation(o.Line, o.Station).All() {
		if o.Contradicts(c.Recipe) {
			return fmt.Errorf("%w: camera %s names recipe %q, and would not change to %q: "+
				"remove the recipe from the camera's settings, so that it follows the job order",
				inspection.ErrRefused, c.Key.Camera, c.Recipe, o.Recipe)
		}
	}
	return nil
}

// routeJobs adds the REST endpoints of JobService. Line and station are parameters, because a name may hold any
// character.
func (s *Server) routeJobs(mux *router) {
	mux.HandleFunc("GET /v1/job", func(w http.ResponseWriter, r *http.Request) {
		req := &assayv1.GetJobRequest{}
		err := readQuery(
			r.URL.RawQuery,
			map[string]func(string) error{"line": textField(&req.Line), "station": textField(&req.Station)},
		)
		var resp *assayv1.GetJobResponse
		if err == nil {
			resp, err = s.job(r.Context(), req)
		}
		if err != nil {
			s.failHTTP(w, r, err)
			return
		}
		s.writeMessage(w, r, resp)
	})
	mux.Handle(
		"PUT /v1/job",
		withBody(
			s,
			"lot, work_order, product, recipe, expected and by",
			func(r *http.Request, body *assayv1.SetJobRequest) (*assayv1.SetJobResponse, error) {
				if body.GetLine() != "" || body.GetStation() != "" {
					return nil, fmt.Errorf(
						"%w: line and station are query parameters: leave them out of the body",
						inspection.ErrInvalid,
					)
				}
				if err := readQuery(
					r.URL.RawQuery,
					map[string]func(string) error{"line": textField(&body.Line), "station": textField(&body.Station)},
				); err != nil {
					return nil, err
				}
				return s.setJob(r.Context(), body, r.RemoteAddr)
			},
		),
	)
}

// assigned returns the message that announces the recipe of the station's job order.
func (st *stream) assigned(recipe string) *assayv1.RecipeAssignment {
	m := &assayv1.RecipeAssignment{}
	for _, r := range st.srv.deps.Catalog.Recipes() {
		if recipe != "" && r.Recipe.Name == recipe {
			m.Recipe = termsOf(r)
		}
	}
	return m
}

// order is the job order of the stream's station.
func (st *stream) order() inspection.JobOrder {
	return st.srv.deps.JobOrders.Order(st.key.Line, st.key.Station)
}
