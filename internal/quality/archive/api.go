package archive

import (
	"archive/zip"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const chunkBytes = 256 << 10

// Feature serves the export and the import of products.
func Feature(
	st *store.Store,
	recipes *catalog.Catalog,
	versions *catalog.Versions,
	repository *models.Repository,
	sets *testset.Service,
) api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		h := handlers{Host: host, store: st, catalog: recipes, versions: versions, models: repository, sets: sets}
		h.turn = semaphore.NewWeighted(1)
		assayv1.RegisterProductArchiveServiceServer(h.GRPC, h)
		h.HTTP.Handle(
			"GET /v1/recipes/{name}/archive",
			httpjson.LongRunning(h.Errors, http.HandlerFunc(h.handleExport)),
		)
		h.HTTP.Handle(
			"POST /v1/recipes/import",
			httpjson.LongRunning(h.Errors, httpjson.Answer(h.Errors, h.handleImport)),
		)
	}}
}

type handlers struct {
	assayv1.UnsafeProductArchiveServiceServer
	*api.Host
	store    *store.Store
	catalog  *catalog.Catalog
	versions *catalog.Versions
	models   *models.Repository
	sets     *testset.Service
	// turn is a semaphore that allows one import or export at a time. This limits memory use, and prevents two imports
	// from choosing the same name.
	turn *semaphore.Weighted
}

// export builds the whole archive in a temporary file before sending it, so that a failure results in an error rather
// than a truncated download.
func (s handlers) export(ctx context.Context, r *assayv1.ExportProductRequest, send func(io.ReadSeeker) error) error {
	if _, err := s.Catalog.RecipeHistory(r.GetName()); err != nil {
		return err
	}
	spool, err := scratch.NewFile(os.TempDir())
	if err != nil {
		return err
	}
	defer spool.Close()
	err = s.writeInTurn(ctx, spool, r)
	if errors.Is(err, scratch.ErrNoRoom) && r.GetTestSet() {
		return fmt.Errorf("%w; or export the product without its test set", err)
	}
	if err != nil {
		return err
	}
	detail := fmt.Sprintf("with test set: %t", r.GetTestSet())
	s.Audit.Record(ctx, inspection.AuditEntry{Action: "recipe.export", Subject: r.GetName(), Detail: detail})
	return send(spool.Reader())
}

func (s handlers) writeInTurn(ctx context.Context, out io.Writer, r *assayv1.ExportProductRequest) error {
	if err := s.turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.turn.Release(1)
	return s.write(ctx, out, r.GetName(), r.GetTestSet())
}

func (s handlers) PreviewProductExport(
	ctx context.Context,
	r *assayv1.PreviewProductExportRequest,
) (*assayv1.PreviewProductExportResponse, error) {
	if _, err := s.Catalog.RecipeHistory(r.GetName()); err != nil {
		return nil, err
	}
	if err := s.turn.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.turn.Release(1)
	w := &writer{zip: zip.NewWriter(io.Discard)}
	var x index
	if err := s.writeProduct(ctx, w, r.GetName(), &x); err != nil {
		return nil, err
	}
	_, items, err := s.sets.Items(ctx, r.GetName())
	return previewImages(w.size, x, items), err
}

func (s handlers) handleExport(w http.ResponseWriter, r *http.Request) {
	m := &assayv1.ExportProductRequest{Name: r.PathValue("name")}
	params := httpjson.ParametersOf(m)
	delete(params, "name")
	err := params.Read(r.URL.RawQuery)
	if err == nil {
		err = s.export(r.Context(), m, func(file io.ReadSeeker) error {
			disposition := mime.FormatMediaType("attachment", map[string]string{"filename": m.Name + ".zip"})
			w.Header().Set("Content-Disposition", disposition)
			w.Header().Set("Content-Type", "application/zip")
			r.Header.Del("Range") // ignore ranges, because each request builds a different file
			http.ServeContent(w, r, "", time.Time{}, file)
			return nil
		})
	}
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
	}
}

func (s handlers) ExportProduct(
	r *assayv1.ExportProductRequest,
	stream grpc.ServerStreamingServer[assayv1.ExportProductResponse],
) error {
	err := s.export(stream.Context(), r, func(file io.ReadSeeker) error {
		for {
			chunk, err := io.ReadAll(io.LimitReader(file, chunkBytes))
			if err != nil || len(chunk) == 0 {
				return err
			}
			if stream.Send(&assayv1.ExportProductResponse{Data: chunk}) != nil {
				return context.Canceled
			}
		}
	})
	return s.Errors.Status(stream.Context(), "ExportProduct", err)
}

func (s handlers) handleImport(w http.ResponseWriter, r *http.Request) (*assayv1.ImportProductResponse, error) {
	removeFiles, err := api.ParseForm(w, r)
	if err != nil {
		return nil, err
	}
	defer removeFiles()
	file, header, err := r.FormFile("file")
	if err != nil {
		return nil, fmt.Errorf("%w: the form has no file: put the archive into the field file", inspection.ErrInvalid)
	}
	defer file.Close()
	m := &assayv1.ImportProductRequest{Name: r.Form.Get("name"), By: r.Form.Get("by"), Reason: r.Form.Get("reason")}
	return s.add(r.Context(), m, file, header.Size)
}

type importStream = grpc.ClientStreamingServer[assayv1.ImportProductRequest, assayv1.ImportProductResponse]

func (s handlers) ImportProduct(stream importStream) error {
	resp, err := s.receive(stream)
	if err != nil {
		return s.Errors.Status(stream.Context(), "ImportProduct", err)
	}
	return stream.SendAndClose(resp)
}

func (s handlers) receive(stream importStream) (*assayv1.ImportProductResponse, error) {
	spool, err := scratch.NewFile(os.TempDir())
	if err != nil {
		return nil, err
	}
	defer spool.Close()
	var first *assayv1.ImportProductRequest
	var size int64
	for {
		m, err := stream.Recv()
		size += int64(len(m.GetData()))
		switch {
		case errors.Is(err, io.EOF):
			return s.add(stream.Context(), cmp.Or(first, &assayv1.ImportProductRequest{}), spool, size)
		case err != nil:
			return nil, context.Canceled
		case size > maxBytes:
			return nil, errTooLarge
		}
		first = cmp.Or(first, m)
		if _, err := spool.Write(m.GetData()); err != nil {
			return nil, err
		}
	}
}
