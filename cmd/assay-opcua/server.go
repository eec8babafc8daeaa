//go:build opcua

package main

import (
	"context"
	"unsafe"

	"github.com/assay-vision/assay/internal/line/opcua"
	"github.com/assay-vision/assay/internal/line/opcua/open62541"
	"github.com/assay-vision/assay/internal/line/opcua/pki"
	"github.com/assay-vision/assay/internal/line/opcua/vision"
)

func runServer(ctx context.Context, o options, cfg opcua.Config) error {
	identity, err := o.identity()
	if err != nil {
		return err
	}
	server, err := open62541.Open(open62541.Config{
		Listen:         o.listen,
		Certificate:    identity.Certificate.Raw,
		Key:            identity.Key,
		ApplicationURI: identity.Certificate.URIs[0].String(),
		Version:        version,
		Namespace:      opcua.NamespaceURI,
		Insecure:       o.insecure,
		Models:         []func(unsafe.Pointer) error{vision.Load},
		Log:            cfg.Log,
	})
	if err != nil {
		return err
	}
	defer server.Close()
	cfg.Faces = []opcua.Face{vision.Face(cfg.Log)} //nolint:contextcheck // each call has its own
	gateway, err := opcua.New(ctx, cfg, server)
	if err != nil {
		return err
	}
	defer gateway.Close()
	cfg.Log.Info("serving OPC UA", "url", "opc.tcp://"+o.listen, "pki", o.folder,
		"thumbprint", pki.Thumbprint(identity.Certificate), "version", version)
	server.Run(ctx, gateway, gateway.Expire)
	return nil
}
