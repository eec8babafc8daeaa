// Package localapi serves a camera agent's local HTTP API: status, software triggers and metrics. The API has no
// authentication, so it answers only programs on the same computer and refuses requests made by web pages.
package localapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/agent"
)

// Cameras is the subset of agent.Agent that the API uses.
type Cameras interface {
	Status() agent.Status
	Trigger(ctx context.Context, name string) error
}

// Handler returns the HTTP handler for camera status and software triggers. It also serves the given metrics handler at
// /metrics.
func Handler(cameras Cameras, metrics http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "This is a camera agent. Its cameras are on a node's page, under Stations.")
	})
	mux.HandleFunc("GET /api/status", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(cameras.Status()) // fails only if the client has disconnected
	})
	mux.HandleFunc("POST /api/cameras/{name}/trigger", func(w http.ResponseWriter, r *http.Request) {
		switch err := cameras.Trigger(r.Context(), r.PathValue("name")); {
		case errors.Is(err, inspection.ErrNotFound):
			http.Error(w, err.Error(), http.StatusNotFound)
		case errors.Is(err, inspection.ErrInvalid):
			http.Error(w, err.Error(), http.StatusBadRequest)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		default:
			w.WriteHeader(http.StatusNoContent)
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		if !trusted(r) {
			http.Error(w,
				"the request comes from a web page or names another host: ask 127.0.0.1", http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// trusted reports whether a request may be served. The Host header must be a loopback name or address, which prevents
// DNS rebinding. The request must also not come from a web page.
func trusted(r *http.Request) bool {
	host := (&url.URL{Host: r.Host}).Hostname()
	if addr, _ := netip.ParseAddr(host); host != "localhost" && !addr.IsLoopback() {
		return false
	}
	site := r.Header.Get("Sec-Fetch-Site")
	return r.Header.Get("Origin") == "" && (site == "" || site == "none")
}

// FetchStatus returns the status of the agent that listens on addr.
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
