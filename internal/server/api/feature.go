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

// Feature is what a package adds to a node. See "Adding a feature" in CONTRIBUTING.md.
type Feature struct {
	Mount    func(*Host)                    // adds its calls to the server, before that serves
	Run      func(context.Context)          // works in the background until the context ends; may be nil
	Warnings func(context.Context) []string // for the node's status; may be nil
}

// Env is what the handlers of all services share.
type Env struct {
	MaxImageBytes int64 // of an uploaded image
	MaxPixels     int64 // of an uploaded image, and of one that a browser is given to decode

	Audit  inspection.Auditor
	Behind NodesBehind
	Drain  *transport.Drain
	Errors *apierror.Reporter
	Viewer *Viewer
}

// Host is what the server offers to the handlers of a Feature.
type Host struct {
	*Env
	GRPC grpc.ServiceRegistrar // also serves the routes that the calls declare
	HTTP transport.Router      // for routes that are written by hand

	Catalog RecipeCatalog
	Jobs    *JobService
	Node    *NodeService
	Record  *ResultService // confined to the caller's lines
}

// ServeImage sends an image as it was received. A name must always mean the same bytes.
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
