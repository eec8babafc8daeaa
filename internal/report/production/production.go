// Package production serves the data for the shop-floor screens: whether the last part was good, which events may
// explain a change in yield, and how a lot was inspected. It reads recorded data and has no state of its own. See ADR
// 0055.
package production

import (
	"cmp"
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the API behind three displays: the operator's screen for the last part, the event markers on the
// yield chart, and the lot report.
func Feature(st *store.Store, plant *revisions.Log, stations api.StationDirectory, router *control.Router) api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		h := handlers{Host: host, store: st, plant: plant, stations: stations, router: router}
		assayv1.RegisterProductionServiceServer(host.GRPC, h)
	}}
}

type handlers struct {
	assayv1.UnsafeProductionServiceServer
	*api.Host
	store    *store.Store
	plant    *revisions.Log
	stations api.StationDirectory
	router   *control.Router
}

func checkLine(ctx context.Context, line string) error {
	if line == "" {
		return fmt.Errorf("%w: line is empty: name one", inspection.ErrInvalid)
	}
	_, forbidden := api.AllowedLines(ctx, []string{line})
	return cmp.Or(inspection.ValidName("line", line), forbidden)
}

// search runs a query that may be slow.
func search[T any](ctx context.Context, st *store.Store, query store.Query[T]) (rows []T, err error) {
	err = st.DB().Search(ctx, func(ctx context.Context, q store.Querier) error {
		rows, err = query.Cancellable(q.Dialect()).All(ctx, q)
		return err
	})
	return rows, err
}
