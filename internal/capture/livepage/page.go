// Package livepage serves the page on which a camera is aimed, focused and exposed. It observes the images that are
// sent to a node, and consumes none. It has no login, so it serves only its own computer and its own origin.
package livepage

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/agent"
)

//go:embed static
var static embed.FS

// Cameras is what the page needs of an agent.Agent.
type Cameras interface {
	Status() agent.Status
	Image(ctx context.Context, name string, after time.Time) (agent.Image, error)
	Trigger(ctx context.Context, name string) error
}

// Page is the page and its API.
type Page struct {
	cameras   Cameras
	mux       *http.ServeMux
	startedAt time.Time     // images are identified by their arrival since then, on the monotonic clock
	rendering chan struct{} // holds a token while an image is rendered, and for a pause after it
	saves     saveJobs
}

// New returns a page that also serves metrics at /metrics. Close it after its server.
func New(cameras Cameras, metrics http.Handler) *Page {
	p := &Page{
		cameras:   cameras,
		mux:       http.NewServeMux(),
		startedAt: time.Now(),
		rendering: make(chan struct{}, 1),
	}
	files, _ := fs.Sub(static, "static") // the name is valid
	p.mux.Handle("GET /", http.FileServerFS(files))
	p.mux.Handle("GET /metrics", metrics)
	p.mux.Handle("GET /api/status", api(p.status))
	p.mux.Handle("GET /api/cameras/{name}/frame", api(p.frame))
	p.mux.Handle("POST /api/cameras/{name}/save", api(p.save))
	p.mux.Handle("DELETE /api/cameras/{name}/save", api(func(r *http.Request) (any, error) {
		p.saves.stop(r.PathValue("name"))
		return nil, nil
	}))
	p.mux.Handle("POST /api/cameras/{name}/trigger", api(func(r *http.Request) (any, error) {
		return nil, cameras.Trigger(r.Context(), r.PathValue("name"))
	}))
	return p
}

// Close stops the saving of images and waits for it.
func (p *Page) Close() { p.saves.close() }

func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set(
		"Content-Security-Policy",
		"default-src 'self'; img-src 'self' data:; base-uri 'none'; frame-ancestors 'none'",
	)
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	if !trusted(r) {
		http.Error(
			w,
			"the request comes from another site or host name: open the page at 127.0.0.1",
			http.StatusForbidden,
		)
		return
	}
	p.mux.ServeHTTP(w, r)
}

// trusted refuses foreign host names (DNS rebinding) and requests that another page made. A link to the page is fine.
func trusted(r *http.Request) bool {
	host := (&url.URL{Host: r.Host}).Hostname()
	if addr, _ := netip.ParseAddr(host); host != "localhost" && !addr.IsLoopback() {
		return false
	}
	if origin := r.Header.Get("Origin"); origin != "" && origin != "http://"+r.Host {
		return false
	}
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "" || site == "none" || site == "same-origin" || r.Method == http.MethodGet && r.URL.Path == "/"
}

// api answers with JSON, with 204 for nil, and with an error as plain text.
type api func(*http.Request) (any, error)

func (f api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch body, err := f(r); {
	case errors.Is(err, inspection.ErrNotFound):
		http.Error(w, err.Error(), http.StatusNotFound)
	case errors.Is(err, inspection.ErrInvalid):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case body == nil:
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(body) // fails only if the browser has disconnected
	}
}

type status struct {
	agent.Status
	Saves map[string]progress `json:"saves"`
}

func (p *Page) status(*http.Request) (any, error) {
	return status{p.cameras.Status(), p.saves.snapshot()}, nil
}

// FetchStatus asks the agent whose page is at addr.
func FetchStatus(ctx context.Context, addr string) (s agent.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/api/status", nil)
	if err != nil {
		return s, err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return s, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return s, fmt.Errorf("%s answers %s", addr, response.Status)
	}
	err = json.NewDecoder(response.Body).Decode(&s)
	return s, err
}
