package backup

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Credentials lists the credentials of a node, including those that have ended.
type Credentials struct {
	Accounts     func() []access.Account
	Keys         func() []access.Key
	Certificates func() []certs.IssuedCertificate
}

// valid returns the credentials that the node accepts. It leaves none out for its date of creation, because the clock
// of a spare PC may be wrong.
func (c Credentials) valid() (all []*assayv1.RestoredCredential) {
	add := func(kind string, who access.Principal, created, expires time.Time) {
		if expires.IsZero() || time.Now().Before(expires) {
			all = append(all, &assayv1.RestoredCredential{
				Kind:    kind,
				Name:    who.Name,
				Role:    string(who.Role),
				Lines:   who.Lines,
				Created: proto.FromTime(created),
			})
		}
	}
	for _, a := range c.Accounts() {
		add("user", a.Principal, a.Created, time.Time{})
	}
	for _, k := range c.Keys() {
		if !k.Revoked {
			add("key", k.Principal, k.Created, k.Expires)
		}
	}
	for _, issued := range c.Certificates() {
		if issued.Revoked.IsZero() {
			add("certificate", issued.Principal, issued.Created, issued.Expires)
		}
	}
	return all
}

// Feature returns the API that reads and confirms the takeover of the named node, and its status warning.
func (t *Takeover) Feature(node string, credentials Credentials) api.Feature {
	return api.Feature{
		Mount: func(host *api.Host) {
			handlers := takeoverHandlers{Host: host, takeover: t, node: node, credentials: credentials}
			assayv1.RegisterTakeoverServiceServer(host.GRPC, handlers)
		},
		Warnings: func(context.Context) []inspection.Problem {
			if t.Pending() {
				return []inspection.Problem{inspection.Problemf("TAKEOVER_PENDING", takeoverPending)}
			}
			return nil
		},
	}
}

type takeoverHandlers struct {
	assayv1.UnsafeTakeoverServiceServer
	*api.Host
	takeover    *Takeover
	node        string
	credentials Credentials
}

func (h takeoverHandlers) GetTakeover(
	ctx context.Context,
	_ *assayv1.GetTakeoverRequest,
) (*assayv1.GetTakeoverResponse, error) {
	resp := &assayv1.GetTakeoverResponse{Pending: h.takeover.Pending()}
	if resp.GetPending() && access.Caller(ctx).Role.Grants(access.Administer) {
		resp.Credentials = h.credentials.valid()
	}
	return resp, nil
}

func (h takeoverHandlers) ConfirmTakeover(
	ctx context.Context,
	_ *assayv1.ConfirmTakeoverRequest,
) (*assayv1.ConfirmTakeoverResponse, error) {
	wasPending, err := h.takeover.confirm()
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ConfirmTakeoverResponse{WasPending: wasPending}
	if wasPending {
		h.Audit.Record(ctx, inspection.AuditEntry{Action: "node.takeover", Subject: h.node})
		resp.Credentials = h.credentials.valid()
	}
	return resp, nil
}
