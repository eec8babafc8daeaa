package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/pprof"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// routes returns the HTTP handler and its patterns. The Host check covers every route.
func (s *Server) routes() (handler http.Handler, patterns []string) {
	mux := &router{srv: s, mux: http.NewServeMux()}
	mux.HandleFunc("GET /healthz", s.handleHealthz)
	mux.HandleFunc("GET /readyz", s.handleReadyz)
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.gatherer(), promhttp.HandlerOpts{
		ErrorHandling: promhttp.ContinueOnError, // a broken disk must not hide the metrics that report it
	}))
	mux.HandleFunc("GET /v1/results", s.handleResults)
	mux.HandleFunc("GET /v1/results/{id}", s.handleResult)
	mux.HandleFunc("GET /v1/results/{id}/image", s.handleImage)
	mux.HandleFunc("GET /v1/results/{id}/heatmap", s.handleHeatmap)
	mux.Handle("POST /v1/results/{id}/dispositions", withBody(s, "operator and dispositions", s.handleDispose))
	mux.HandleFunc(
		"GET /v1/members",
		func(w http.ResponseWriter, r *http.Request) {
			s.writeMessage(w, r, s.members(r.Context()))
		},
	)
	mux.HandleFunc("GET /v1/stats", s.handleStats)
	s.routeSessions(mux)
	s.routeQueue(mux)
	s.routeInference(mux)
	s.routeParts(mux)
	s.routeAlarms(mux)
	s.routeJobs(mux)
	s.routeRecipes(mux)
	s.routeThresholds(mux)
	s.routeViews(mux)
	s.routeVersions(mux)
	s.routeProducts(mux)
	if s.deps.Page != nil {
		mux.Handle("GET /", withPagePolicy(s.deps.Page))
		mux.Handle("GET /v1/", http.NotFoundHandler()) // unknown API paths must not serve the page
	}
	if s.deps.Exporter != nil {
		mux.HandleFunc("GET /v1/export/{table}", s.handleExport)
	}
	if s.cfg.Pprof {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index) // and every profile that has a name
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	// CSRF protection: foreign pages must not act on a reachable node, or use a session.
	known := onlyKnownHosts(s.cfg.Hosts, http.NewCrossOriginProtection().Handler(mux.mux))
	known = s.guardHTTP(s.meterHTTP(s.refuseProxied(known)))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff") // bytes from a camera must never be executed
		h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'; sandbox")
		h.Set("Cache-Control", "no-store")
		known.ServeHTTP(w, r)
	}), mux.patterns
}

// pagePolicy allows only same-origin resources and no inline code, so text from cameras and operators is never
// executed.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

func withPagePolicy(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", pagePolicy)
		page.ServeHTTP(w, r)
	})
}

// handleHealthz is the liveness probe.
func (s *Server) handleHealthz(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write([]byte("ok\n"))
}

// handleReadyz is the readiness probe: 200 while frames are judged and recorded, else 503. Callers with the Observe
// right also get reasons and warnings.
func (s *Server) handleReadyz(w http.ResponseWriter, r *http.Request) {
	st := s.readyz(r.Context())
	httpStatus := http.StatusOK
	if !st.Ready {
		httpStatus = http.StatusServiceUnavailable
	}
	writeJSON(w, httpStatus, st)
}

type readyzBody struct {
	Ready    bool     `json:"ready"`
	Reasons  []string `json:"reasons"`
	Warnings []string `json:"warnings"`

	Waiting []*assayv1.WaitingBoard `json:"waiting,omitempty"`
	// Stations do not affect Ready: a load balancer must not drop a node for one camera.
	Stations []*assayv1.StationStatus `json:"stoppedStations,omitempty"`
}

func (s *Server) readyz(ctx context.Context) readyzBody {
	var st inspection.NodeStatus
	if access.Caller(ctx).Role.May(access.Observe) {
		st = s.status(ctx)
	} else {
		st.Ready = s.ready(ctx)
	}
	return s.readyzOf(ctx, st)
}

func (s *Server) readyzOf(ctx context.Context, st inspection.NodeStatus) readyzBody {
	return readyzBody{
		Ready:    st.Ready,
		Reasons:  orEmpty(st.Reasons),
		Warnings: orEmpty(st.Warnings),
		Waiting:  s.waiting.list(access.Caller(ctx)),
		Stations: s.stoppedStations(ctx),
	}
}

func orEmpty(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}

func (s *Server) handleResults(w http.ResponseWriter, r *http.Request) {
	req, err := parseQuery(r.URL.RawQuery)
	if err != nil {
		s.failHTTP(w, r, err)
		return
	}
	resp, err := s.listResults(r.Context(), req)
	if err != nil {
		s.failHTTP(w, r, err)
		return
	}
	s.writeMessage(w, r, resp)
}

func (s *Server) handleResult(w http.ResponseWriter, r *http.Request) {
	resp, err := s.getResult(r.Context(), &assayv1.GetResultRequest{Id: r.PathValue("id")})
	if err != nil {
		s.failHTTP(w, r, err)
		return
	}
	s.writeMessage(w, r, resp)
}

// handleImage sends an image's bytes as the camera sent them.
func (s *Server) handleImage(w http.ResponseWriter, r *http.Request) {
	id := inspection.ResultID(r.PathValue("id"))
	content, info, err := s.openImage(r.Context(), id)
	if err != nil {
		s.failHTTP(w, r, err)
		return
	}
	defer func() { _ = content.Close() }()
	w.Header().Set("Vary", "Sec-Fetch-Dest")
	if err := s.checkForBrowser(r, content, info); err != nil {
		s.failHTTP(w, r, fmt.Errorf("image of result %s: %w", id, err))
		return
	}
	imageHeader(w.Header(), string(id), info)
	http.ServeContent(w, r, "", time.Time{}, content)
}

// checkForBrowser checks signature and size of an image that a browser is about to decode: it picks its decoder by the
// bytes, whatever Content-Type says. Other clients get the bytes unchecked, as evidence.
func (s *Server) checkForBrowser(r *http.Request, content io.Reader, info inspection.ImageInfo) error {
	dest := r.Header.Get("Sec-Fetch-Dest")
	download := dest != "image" && info.Format != inspection.FormatJPEG && info.Format != inspection.FormatPNG
	if dest == "" || download {
		return nil
	}
	data, err := io.ReadAll(content) // http.ServeContent seeks back
	if err != nil {
		return err
	}
	return imaging.CheckEncoded(data, imaging.Limits{MaxPixels: int(s.cfg.MaxPixels)})
}

func (s *Server) openImage(
	ctx context.Context,
	id inspection.ResultID,
) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	if err := validID(id); err != nil {
		return nil, inspection.ImageInfo{}, err
	}
	content, info, err := s.deps.Images.Open(ctx, id)
	if errors.Is(err, inspection.ErrNotFound) && info.State == inspection.ImageShed {
		err = errImageDiscarded
	}
	if err != nil {
		return nil, info, fmt.Errorf("image of result %s: %w", id, err)
	}
	return content, info, nil
}

func imageHeader(h http.Header, name string, info inspection.ImageInfo) {
	contentType := "application/octet-stream"
	extension := "raw"
	switch info.Format {
	case inspection.FormatJPEG:
		contentType = "image/jpeg"
		extension = "jpg"
	case inspection.FormatPNG:
		contentType = "image/png"
		extension = "png"
	case inspection.FormatUnknown: // an image that could not be read, kept all the same
	case inspection.FormatRaw:
		h.Set("X-Image-Width", strconv.Itoa(info.Width))
		h.Set("X-Image-Height", strconv.Itoa(info.Height))
		h.Set("X-Image-Stride", strconv.Itoa(info.Stride))
		h.Set("X-Image-Pixel-Format", fmt.Sprintf("0x%08X", uint32(info.PixelFormat))) // PFNC
	}
	h.Set("Content-Type", contentType)
	h.Set("Content-Disposition", fmt.Sprintf("inline; filename=%q", name+"."+extension))
	if info.SHA256 != "" {
		h.Set("ETag", `"`+strings.ToLower(info.SHA256)+`"`)
	}
	h.Set("Cache-Control", "private, max-age=31536000, immutable") // a name always means the same bytes
}

// handleHeatmap sends a result's first heatmap as PNG, with its area and score range in headers.
func (s *Server) handleHeatmap(w http.ResponseWriter, r *http.Request) {
	id := inspection.ResultID(r.PathValue("id"))
	if err := validID(id); err != nil {
		s.failHTTP(w, r, err)
		return
	}
	res, err := s.deps.Results.Get(r.Context(), id)
	if err != nil {
		s.failHTTP(w, r, fmt.Errorf("heatmap of result %s: %w", id, err))
		return
	}
	i := slices.IndexFunc(res.Judgements, func(j inspection.Judgement) bool {
		return j.Heatmap != nil
	})
	if i < 0 {
		s.failHTTP(w, r, fmt.Errorf("heatmap of result %s: %w: its model gave none", id, inspection.ErrNotFound))
		return
	}
	m := res.Judgements[i].Heatmap
	h := w.Header()
	h.Set("X-Heatmap-Area", fmt.Sprintf("%g %g %g %g", m.Area.X1, m.Area.Y1, m.Area.X2, m.Area.Y2))
	h.Set("X-Heatmap-Low", strconv.FormatFloat(m.Low, 'g', -1, 64))
	h.Set("X-Heatmap-High", strconv.FormatFloat(m.High, 'g', -1, 64))
	h.Set("Content-Type", "image/png")
	h.Set("Content-Disposition", fmt.Sprintf("inline; filename=%q", string(id)+".heatmap.png"))
	h.Set("Cache-Control", "private, max-age=31536000, immutable") // judgements are append-only
	_, _ = w.Write(m.PNG)
}

// writeMessage writes a message as JSON. Fields at zero are written too: a reader must see VERDICT_UNDETERMINED.
func (s *Server) writeMessage(w http.ResponseWriter, r *http.Request, m pb.Message) {
	s.writeMessageAs(w, r, http.StatusOK, m)
}

func (s *Server) writeMessageAs(w http.ResponseWriter, r *http.Request, httpStatus int, m pb.Message) {
	b, err := protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(m)
	if err != nil {
		s.failHTTP(w, r, fmt.Errorf("write %s: %w", m.ProtoReflect().Descriptor().Name(), err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(httpStatus)
	_, _ = w.Write(b)
}

// failHTTP answers with an error as google.rpc.Status is written in JSON.
func (s *Server) failHTTP(w http.ResponseWriter, r *http.Request, err error) {
	o := toClientError(err)
	if o.http >= http.StatusInternalServerError {
		s.logFault(r.Context(), o, r.Method+" "+r.URL.Path, err)
	}
	if o.http == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	writeError(w, r, o.http, o)
}

func writeError(w http.ResponseWriter, r *http.Request, httpStatus int, o clientError) {
	if strings.HasPrefix(r.URL.Path, "/v2") { // the Open Inference Protocol has its own form
		writeJSON(w, httpStatus, map[string]string{"error": o.text})
		return
	}
	writeJSON(w, httpStatus, struct {
		Code    int    `json:"code"`
		Message string `json:"message"`
	}{int(o.code), o.text})
}

func writeJSON(w http.ResponseWriter, httpStatus int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(httpStatus)
	_ = json.NewEncoder(w).Encode(v) // to a client that may be gone
}
