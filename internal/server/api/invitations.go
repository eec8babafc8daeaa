package api

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Invite implements assayv1.AccessServiceServer.
func (s *AccessService) Invite(ctx context.Context, _ *assayv1.InviteRequest) (*assayv1.InviteResponse, error) {
	a, err := s.Cluster.Admission(ctx)
	if err != nil {
		return nil, err
	}
	key, expires := s.Credentials.Invite()
	s.Audit.Record(ctx, inspection.AuditEntry{
		Action:  "cluster.invite",
		Subject: a.Cluster,
		Detail:  "one node may join until " + expires.UTC().Format(time.RFC3339),
	})
	addresses, _ := s.Endpoints.ClientAddresses()
	digest := sha256.Sum256(a.NodeCertificate)
	return &assayv1.InviteResponse{
		Key:               key,
		Expires:           proto.FromTime(expires),
		Addresses:         addresses,
		CertificateSha256: digest[:],
	}, nil
}

// JoinCluster implements assayv1.AccessServiceServer.
func (s *AccessService) JoinCluster(
	ctx context.Context,
	r *assayv1.JoinClusterRequest,
) (*assayv1.JoinClusterResponse, error) {
	a, err := s.Cluster.Admission(ctx)
	if err == nil {
		err = s.checkNewNode(ctx, r)
	}
	if who := access.Caller(ctx); err == nil && !r.GetDryRun() && who.Role == access.Invited {
		err = s.Credentials.RedeemInvitation(who.Name)
	}
	if err != nil {
		return nil, err
	}
	resp := &assayv1.JoinClusterResponse{
		Cluster:   a.Cluster,
		Gossip:    a.Gossip,
		RecordUrl: a.RecordURL,
		RecordCa:  a.RecordCA,
		RecordId:  a.RecordID,
		Time:      proto.FromTime(time.Now()),
	}
	if r.GetDryRun() {
		return resp, nil
	}
	s.Audit.Record(ctx, inspection.AuditEntry{
		Action:  "cluster.join",
		Subject: r.GetName(),
		Detail:  "it received the cluster's secrets",
	})
	resp.Ca = a.CA
	resp.Keys = a.Keys
	resp.RecordPassword = a.RecordPassword
	return resp, nil
}

func (s *AccessService) checkNewNode(ctx context.Context, r *assayv1.JoinClusterRequest) error {
	if r.GetProtocol() != inspection.Protocol {
		return fmt.Errorf("%w: the cluster speaks protocol %d, and the new node %d: install the version of node %s",
			inspection.ErrRefused, inspection.Protocol, r.GetProtocol(), s.Node)
	}
	name := r.GetName()
	if err := inspection.ValidName("name", name); err != nil {
		return err
	}
	others, err := s.Cluster.OtherNodes(ctx)
	hasName := func(a inspection.NodeAddresses) bool { return a.Name == name }
	if name == s.Node || slices.ContainsFunc(others, hasName) {
		return fmt.Errorf("%w: the cluster has a node called %s: choose another name with --name; "+
			"if this machine replaces that node, run 'assay cluster forget %[2]s' first", inspection.ErrExists, name)
	}
	return err
}
