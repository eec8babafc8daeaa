package server

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Issuer issues client certificates and rotates the CA. See package certs for details.
type Issuer interface {
	// Shown returns the node's server certificate, as PEM.
	Shown() []byte
	// Issue makes a certificate and its private key, as PEM. A life of 0 means 50 years. ErrInvalid.
	Issue(who access.Principal, life time.Duration, hosts ...string) (certPEM, keyPEM []byte, err error)
	// Issued lists the issued certificates, oldest first.
	Issued() []certs.Issued
	// Revoke revokes the certificate with a serial number, or all of a name. ErrNotFound.
	Revoke(which string) error
	// ReplaceCA makes a new CA. The old one stays valid for overlap.
	ReplaceCA(overlap time.Duration) error
}

type certificateService struct {
	assayv1.UnimplementedCertificateServiceServer
	srv *Server
}

// certificates returns ErrRefused where the node has none.
func (g *certificateService) certificates() (Certificates, error) {
	if g.srv.deps.Certificates == nil {
		return nil, fmt.Errorf(
			"%w: this node listens on loopback only and uses no certificates: "+
				"set listen.grpc to an address that others reach",
			inspection.ErrRefused,
		)
	}
	return g.srv.deps.Certificates, nil
}

func (g *certificateService) ListCertificates(
	ctx context.Context,
	_ *assayv1.ListCertificatesRequest,
) (*assayv1.ListCertificatesResponse, error) {
	c, err := g.certificates()
	if err != nil {
		return nil, g.srv.fail(ctx, "ListCertificates", err)
	}
	resp := &assayv1.ListCertificatesResponse{Ca: string(c.Trust()), Node: string(c.Shown())}
	for _, i := range c.Issued() {
		resp.Issued = append(resp.Issued, &assayv1.Certificate{
			Name:    i.Name,
			Role:    string(i.Role),
			Lines:   i.Lines,
			Station: i.Station,
			Camera:  i.Camera,
			Serial:  i.Serial,
			Created: proto.FromTime(i.Created),
			Expires: proto.FromTime(i.Expires),
			Revoked: proto.FromTime(i.Revoked),
		})
	}
	return resp, nil
}

func (g *certificateService) IssueCertificate(
	ctx context.Context,
	r *assayv1.IssueCertificateRequest,
) (*assayv1.IssueCertificateResponse, error) {
	resp, err := g.issue(ctx, r.GetCertificate(), r.GetHosts())
	if err != nil {
		return nil, g.srv.fail(ctx, "IssueCertificate", err)
	}
	return resp, nil
}

func (g *certificateService) issue(
	ctx context.Context,
	c *assayv1.Certificate,
	hosts []string,
) (*assayv1.IssueCertificateResponse, error) {
	by, err := g.certificates()
	if err != nil {
		return nil, err
	}
	if err := proto.ValidTime("expires", c.GetExpires()); err != nil {
		return nil, err
	}
	var life time.Duration
	if expires := proto.ToTime(c.GetExpires()); !expires.IsZero() {
		if life = time.Until(expires); life <= 0 {
			return nil, fmt.Errorf(
				"%w: the certificate would expire at %s, which is past",
				inspection.ErrInvalid,
				expires.UTC().Format(time.RFC3339),
			)
		}
	}
	who := access.Principal{
		Name:    c.GetName(),
		Role:    access.Role(c.GetRole()),
		Lines:   c.GetLines(),
		Station: c.GetStation(),
		Camera:  c.GetCamera(),
	}
	certPEM, keyPEM, err := by.Issue(who, life, hosts...)
	if err != nil {
		return nil, err
	}
	g.srv.log.Info("a certificate was issued", "for", who.Name, "role", who.Role, "by", access.Caller(ctx).Name)
	return &assayv1.IssueCertificateResponse{
		Certificate: string(certPEM),
		Key:         string(keyPEM),
		Ca:          string(by.Trust()),
	}, nil
}

func (g *certificateService) RevokeCertificate(
	ctx context.Context,
	r *assayv1.RevokeCertificateRequest,
) (*assayv1.RevokeCertificateResponse, error) {
	c, err := g.certificates()
	if err == nil {
		err = c.Revoke(r.GetCertificate())
	}
	if err != nil {
		return nil, g.srv.fail(ctx, "RevokeCertificate", err)
	}
	g.srv.log.Info("a certificate was revoked", "certificate", r.GetCertificate(), "by", access.Caller(ctx).Name)
	return &assayv1.RevokeCertificateResponse{}, nil
}

func (g *certificateService) ReplaceCA(
	ctx context.Context,
	r *assayv1.ReplaceCARequest,
) (*assayv1.ReplaceCAResponse, error) {
	c, err := g.certificates()
	switch {
	case err != nil:
	case r.GetOverlap() == nil: // an empty request must not lock everybody out
		err = fmt.Errorf("%w: overlap is not set: set how long the old CA stays valid, or 0", inspection.ErrInvalid)
	default:
		err = c.ReplaceCA(r.GetOverlap().AsDuration())
	}
	if err != nil {
		return nil, g.srv.fail(ctx, "ReplaceCA", err)
	}
	g.srv.log.Info("the CA was replaced", "overlap", r.GetOverlap().AsDuration(), "by", access.Caller(ctx).Name)
	return &assayv1.ReplaceCAResponse{}, nil
}
