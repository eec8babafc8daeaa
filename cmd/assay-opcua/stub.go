//go:build !opcua

package main

import (
	"context"
	"errors"

	"github.com/assay-vision/assay/internal/line/opcua"
)

func runServer(context.Context, options, opcua.Config) error {
	return errors.New("built without open62541: run `make opcua`")
}
