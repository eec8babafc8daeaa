package api

import (
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
)

// MaxBodyMemory is the most that a handler holds of a request body, in bytes.
const MaxBodyMemory = max(httpjson.MaxBodyBytes, formMemory)

func orEmpty(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}

// AbortOnDrain runs work that takes too long for a shutdown to wait for it.
func AbortOnDrain[T any](
	ctx context.Context,
	drain *transport.Drain,
	work func(context.Context) (T, error),
) (T, error) {
	ctx, cancel := drain.Context(ctx)
	defer cancel()
	out, err := work(ctx)
	if err != nil && drain.Draining() {
		err = inspection.ErrClosed
	}
	return out, err
}
