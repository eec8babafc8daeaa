package addon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The limits of one upload.
const (
	maxFiles = 2
	maxBytes = 256 << 20
)

var errTooLarge = fmt.Errorf("%w: there are too many files, or they are too large: give at most %d, with %d MiB in all",
	inspection.ErrInvalid, maxFiles, maxBytes>>20)

// upload contains the files of an add-on that a client has sent.
type upload struct {
	kind  string
	files map[string][]byte // keyed by the file names that the client gave
}

// Feature returns the gRPC and HTTP handlers that list and install add-ons.
func (s *Service) Feature() api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		h := handlers{Host: host, Service: s}
		assayv1.RegisterAddonServiceServer(h.GRPC, h)
		h.HTTP.Handle("POST /v1/addons", httpjson.LongRunning(h.Errors, httpjson.Answer(h.Errors, h.handleInstall)))
	}}
}

type handlers struct {
	assayv1.UnsafeAddonServiceServer
	*api.Host
	*Service
}

func (s handlers) ListAddons(context.Context, *assayv1.ListAddonsRequest) (*assayv1.ListAddonsResponse, error) {
	resp := &assayv1.ListAddonsResponse{}
	for _, r := range s.installed() {
		m := &assayv1.Addon{Kind: kindOf(r.Name), Id: r.Name, By: r.Author, At: proto.FromTime(r.At)}
		resp.Addons = append(resp.Addons, m)
	}
	if _, err := train.BackbonePath(s.deps.ModelsDir); err == nil {
		resp.Addons = append(resp.Addons, &assayv1.Addon{Kind: kindBackbone})
	}
	return resp, nil
}

func (s handlers) InstallAddon(stream assayv1.AddonService_InstallAddonServer) error {
	resp, err := s.receive(stream.Context(), func(u *upload) error { return u.readStream(stream) })
	if err != nil {
		return s.Errors.Status(stream.Context(), "InstallAddon", err)
	}
	return stream.SendAndClose(resp)
}

func (s handlers) handleInstall(w http.ResponseWriter, r *http.Request) (*assayv1.InstallAddonResponse, error) {
	removeFiles, err := api.ParseForm(w, r)
	if err != nil {
		return nil, err
	}
	defer removeFiles()
	return s.receive(r.Context(), func(u *upload) error { return u.readForm(r) })
}

func (s handlers) receive(ctx context.Context, read func(*upload) error) (*assayv1.InstallAddonResponse, error) {
	if !s.installing.TryLock() {
		return nil, fmt.Errorf("%w: the node is installing another model: try again afterwards", inspection.ErrRefused)
	}
	defer s.installing.Unlock()
	ctx, cancel := s.Drain.Context(ctx)
	defer cancel()
	sent := upload{files: map[string][]byte{}}
	if err := read(&sent); err != nil {
		return nil, err
	}
	return s.install(ctx, sent, api.AuthorName(ctx, ""))
}

func (u *upload) readForm(r *http.Request) (err error) {
	u.kind = r.Form.Get("kind")
	var size int64
	for i, header := range r.MultipartForm.File["file"] {
		if size += header.Size; size > maxBytes || i >= maxFiles {
			return errTooLarge
		}
		if u.files[header.Filename], err = api.UploadedFile(header, 0).Read(); err != nil {
			return err
		}
	}
	return nil
}

func (u *upload) readStream(stream assayv1.AddonService_InstallAddonServer) error {
	for size := 0; size <= maxBytes && len(u.files) <= maxFiles; {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return context.Canceled
		}
		u.kind = cmp.Or(u.kind, m.GetKind())
		if m.GetFile() != "" || len(m.GetData()) > 0 {
			u.files[m.GetFile()] = append(u.files[m.GetFile()], m.GetData()...)
			size += len(m.GetData())
		}
	}
	return errTooLarge
}
