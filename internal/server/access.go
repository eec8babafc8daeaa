package server

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type accessService struct {
	assayv1.UnimplementedAccessServiceServer
	srv *Server
}

func (g *accessService) CreateKey(
	ctx context.Context,
	r *assayv1.CreateKeyRequest,
) (*assayv1.CreateKeyResponse, error) {
	k := r.GetKey()
	err := proto.ValidTime("expires", k.GetExpires())
	var key string
	if err == nil {
		key, err = g.srv.deps.Access.Create(ctx, access.Caller(ctx).Name, access.Principal{
			Name:    k.GetName(),
			Role:    access.Role(k.GetRole()),
			Lines:   k.GetLines(),
			Station: k.GetStation(),
			Camera:  k.GetCamera(),
		}, proto.ToTime(k.GetExpires()))
	}
	if err != nil {
		return nil, g.srv.fail(ctx, "CreateKey", err)
	}
	return &assayv1.CreateKeyResponse{
		Key:       key,
		Addresses: g.srv.advertisedAddresses(g.srv.GRPCAddr()),
		Http:      g.srv.advertisedAddresses(g.srv.HTTPAddr()),
		Ca:        g.srv.trustedCAs(),
		Plaintext: !g.srv.cfg.RequiresAuth(g.srv.cfg.GRPCAddress),
	}, nil
}

// trustedCAs returns the CA certificates that verify this node, as PEM. It is empty for a node without TLS.
func (s *Server) trustedCAs() string {
	if !s.cfg.RequiresAuth(s.cfg.GRPCAddress) && !s.cfg.RequiresAuth(s.cfg.HTTPAddress) {
		return ""
	}
	return string(s.deps.Certificates.Trust())
}

func (g *accessService) ListKeys(context.Context, *assayv1.ListKeysRequest) (*assayv1.ListKeysResponse, error) {
	resp := &assayv1.ListKeysResponse{}
	for _, k := range g.srv.deps.Access.Keys() {
		resp.Keys = append(resp.Keys, &assayv1.Key{
			Name:    k.Name,
			Role:    string(k.Role),
			Lines:   k.Lines,
			Station: k.Station,
			Camera:  k.Camera,
			Created: proto.FromTime(k.Created),
			Expires: proto.FromTime(k.Expires),
			Revoked: k.Revoked,
			By:      k.By,
			At:      proto.FromTime(k.At),
		})
	}
	return resp, nil
}

func (g *accessService) RevokeKey(
	ctx context.Context,
	r *assayv1.RevokeKeyRequest,
) (*assayv1.RevokeKeyResponse, error) {
	if err := g.srv.deps.Access.Revoke(ctx, access.Caller(ctx).Name, r.GetName()); err != nil {
		return nil, g.srv.fail(ctx, "RevokeKey", err)
	}
	return &assayv1.RevokeKeyResponse{}, nil
}

// advertisedAddresses returns a listener's addresses for clients, in order of preference. For a wildcard listener these
// are listen.hosts, then the machine's IPv4 addresses, or its IPv6 addresses if it has none.
func (s *Server) advertisedAddresses(address string) []string {
	host, port, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err != nil || !ip.IsUnspecified() {
		return []string{address}
	}
	hosts := slices.Clone(s.cfg.Hosts)
	all, _ := net.InterfaceAddrs() // on error, fall back to the names or the address itself
	var ips, ipv6 []string
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr().IsGlobalUnicast() {
			if ip := prefix.Addr().Unmap(); ip.Is4() {
				ips = append(ips, ip.String())
			} else {
				ipv6 = append(ipv6, ip.String())
			}
		}
	}
	if len(ips) == 0 {
		ips = ipv6
	}
	hosts = append(hosts, ips...)
	if len(hosts) == 0 {
		return []string{address}
	}
	for i := range hosts {
		hosts[i] = net.JoinHostPort(hosts[i], port)
	}
	return hosts
}

// author returns the name for the audit trail: that of the credential, or the stated one for local callers and peers.
func author(ctx context.Context, stated string) string {
	switch who := access.Caller(ctx); who.Role {
	case "", access.Local, access.Node:
		return stated
	default:
		return who.Name
	}
}

func (g *accessService) CreateAccount(
	ctx context.Context,
	r *assayv1.CreateAccountRequest,
) (*assayv1.CreateAccountResponse, error) {
	a := r.GetAccount()
	who := access.Principal{
		Name:  a.GetName(),
		Role:  access.Role(a.GetRole()),
		Lines: a.GetLines(),
	}
	if err := g.srv.deps.Access.AddAccount(ctx, access.Caller(ctx).Name, who, r.GetPassword()); err != nil {
		return nil, g.srv.fail(ctx, "CreateAccount", err)
	}
	return &assayv1.CreateAccountResponse{}, nil
}

func (g *accessService) ListAccounts(
	context.Context,
	*assayv1.ListAccountsRequest,
) (*assayv1.ListAccountsResponse, error) {
	resp := &assayv1.ListAccountsResponse{}
	for _, a := range g.srv.deps.Access.Accounts() {
		resp.Accounts = append(resp.Accounts, &assayv1.Account{
			Name:    a.Name,
			Role:    string(a.Role),
			Lines:   a.Lines,
			Created: proto.FromTime(a.Created),
			By:      a.By,
		})
	}
	return resp, nil
}

func (g *accessService) RemoveAccount(
	ctx context.Context,
	r *assayv1.RemoveAccountRequest,
) (*assayv1.RemoveAccountResponse, error) {
	if err := g.srv.deps.Access.RemoveAccount(ctx, access.Caller(ctx).Name, r.GetName()); err != nil {
		return nil, g.srv.fail(ctx, "RemoveAccount", err)
	}
	return &assayv1.RemoveAccountResponse{}, nil
}

func (g *accessService) Invite(ctx context.Context, _ *assayv1.InviteRequest) (*assayv1.InviteResponse, error) {
	if _, err := g.srv.deps.Cluster.Admission(); err != nil {
		return nil, g.srv.fail(ctx, "Invite", err)
	}
	key, expires := g.srv.deps.Access.Invite()
	return &assayv1.InviteResponse{
		Key:       key,
		Expires:   proto.FromTime(expires),
		Addresses: g.srv.advertisedAddresses(g.srv.GRPCAddr()),
		Ca:        g.srv.trustedCAs(),
	}, nil
}

func (g *accessService) JoinCluster(
	ctx context.Context,
	_ *assayv1.JoinClusterRequest,
) (*assayv1.JoinClusterResponse, error) {
	a, err := g.srv.deps.Cluster.Admission()
	if who := access.Caller(ctx); err == nil && who.Role == access.Invited && !g.srv.deps.Access.Redeem(who.Name) {
		err = fmt.Errorf("%w: the invitation was used: ask for another one", inspection.ErrUnauthenticated)
	}
	if err != nil {
		return nil, g.srv.fail(ctx, "JoinCluster", err)
	}
	g.srv.log.InfoContext(ctx, "an invited node received the cluster's secrets", "peer", peerOf(ctx))
	return &assayv1.JoinClusterResponse{
		Ca:             a.CA,
		Keys:           a.Keys,
		Cluster:        a.Cluster,
		Join:           a.Join,
		RecordUrl:      a.RecordURL,
		RecordPassword: a.RecordPassword,
	}, nil
}
