package api

import (
	"bytes"
	"context"
	"net/http"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
)

// Feature contains the hooks through which a package extends a node. See "Adding a feature" in internal/README.md.
type Feature struct {
	Mount func(*Host) // registers the handlers before the server starts
	// Run does the feature's background work until the context ends. It may be nil.
	Run func(context.Context)
	// Warnings returns messages to show in the node's status. It may be nil.
	Warnings func(context.Context) []inspection.Problem
}

// Env contains the limits and dependencies that all handlers share.
type Env struct {
	MaxImageBytes int64 // size limit for uploaded images
	MaxPixels     int64 // pixel limit for uploaded images and for images sent to a browser

	Audit  inspection.Auditor
	Behind NodesBehind
	Drain  *transport.Drain
	Errors *apierror.Reporter
	Viewer *Viewer
}

// Host gives a Feature access to the server's routers and core services.
type Host struct {
	*Env
	// GRPC registers a gRPC service, together with the HTTP routes declared in the service's .proto file.
	GRPC grpc.ServiceRegistrar
	HTTP transport.Router // HTTP registers routes that are not declared in a .proto file.

	Agents  *AgentService
	Catalog RecipeCatalog
	Jobs    *JobService
	Node    *NodeService
	// Record reads recorded results, but only from the production lines that the caller may access.
	Record *ResultService
}

// ServeImage sends a stored image as the HTTP response. Browsers cache the response as immutable, so the content for a
// given name must never change.
func (h *Host) ServeImage(w http.ResponseWriter, r *http.Request, name string, info inspection.ImageInfo, data []byte) {
	if info.Format == inspection.FormatReduced {
		h.Viewer.serveReduced(w, r, name, bytes.NewReader(data))
		return
	}
	w.Header().Set("Vary", "Sec-Fetch-Dest")
	if err := checkForBrowser(r, bytes.NewReader(data), info, h.MaxPixels); err != nil {
		h.Errors.WriteHTTP(w, r, err)
		return
	}
	SetImageHeaders(w.Header(), name, info)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
}
