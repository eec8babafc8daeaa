//go:build gocv_specific_modules

package process_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// inSecureCluster makes the node of a site one of a cluster that gossips with a key and asks who calls, also on this
// machine.
func (s *site) inSecureCluster(name, keyFile, gossip string, join ...string) {
	s.set = append(
		s.set,
		"node.name="+name,
		"access.require=always",
		"cluster.key_file="+keyFile,
		"listen.cluster="+gossip,
		"cluster.join="+strings.Join(join, ","),
	)
	s.grpc, s.set = "unix:"+filepath.Join(s.data, "control.sock"), append(s.set, "listen.grpc="+s.grpc)
}

// memberNames are the nodes that a site's node knows.
func (s *site) memberNames(conn *grpc.ClientConn) string {
	resp, err := assayv1.NewClusterServiceClient(conn).ListMembers(s.t.Context(), &assayv1.ListMembersRequest{})
	if err != nil {
		return err.Error()
	}
	var names []string
	for _, w := range resp.GetWarnings() {
		if strings.Contains(w, "another database") {
			names = append(names, "refused")
		}
	}
	for _, m := range resp.GetMembers() {
		names = append(names, m.GetName())
	}
	return strings.Join(names, " ")
}

// TestStranger: a stolen gossip key admits a node to gossip only, and no frames are exchanged with it. A key that is
// revoked on one node is refused by the others. An invited node is a full member.
func TestStranger(t *testing.T) {
	key := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(key, []byte("q83vASNFZ4mrze8BI0VniavN7wEjRWeJq83vASNFZ4k=\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	seed := freeAddr(t)
	a := newSite(t, "", generous)
	b := newSite(t, "", generous)
	stranger := newSite(t, "", generous)
	db := pgtest.Database(t)
	other := pgtest.Database(t)
	a.set = append(a.set, "record.url="+db.URL, "record.password_file="+db.PasswordFile)
	stranger.set = append(stranger.set, "record.url="+other.URL, "record.password_file="+other.PasswordFile)
	a.inSecureCluster("a", key, seed)
	a.start().ready()

	// b is invited: one command there, and its node has what it needs.
	invited, err := assayv1.NewAccessServiceClient(a.dial()).Invite(t.Context(), &assayv1.InviteRequest{})
	if err != nil {
		t.Fatal(err)
	}
	invitation := a.file(
		"b.invite",
		proto.Credential{Addresses: invited.GetAddresses(), Key: invited.GetKey(), CA: invited.GetCa()},
	)
	out, err := exec.CommandContext(t.Context(), built(t), "join", invitation, "--set", "node.data_dir="+b.data, "--set", "listen.cluster=10.0.0.6:7072").
		CombinedOutput()
	if err != nil || !strings.Contains(string(out), "join: ["+seed+"]") {
		t.Fatalf("join: %v\n%s", err, out)
	}
	if again, err := exec.CommandContext(t.Context(), built(t), "join", invitation, "--set", "node.data_dir="+stranger.data).
		CombinedOutput(); err == nil {
		t.Errorf("an invitation was used twice:\n%s", again)
	}
	if got, err := os.ReadFile(
		filepath.Join(b.data, "cluster.key"),
	); err != nil ||
		!bytes.Contains(got, []byte("q83vASNF")) {
		t.Fatalf("b has not got the key of the gossip: %v", err)
	}
	printed := filepath.Join(t.TempDir(), "assay.yaml")
	if err := os.WriteFile(printed, out, 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load(printed, nil, nil)
	if err != nil {
		t.Fatalf("what join printed is no configuration: %v\n%s", err, out)
	}
	b.set = append(b.set, "record.url="+cfg.Record.URL, "record.password_file="+cfg.Record.PasswordFile)
	b.inSecureCluster("b", filepath.Join(b.data, "cluster.key"), freeAddr(t), seed)
	b.start().ready()

	// The stranger has the gossip's key, and a CA and a database of its own.
	stranger.inSecureCluster("stranger", key, freeAddr(t), seed)
	stranger.start().ready()
	atA := a.dial()
	atB := b.dial()
	atStranger := stranger.dial()
	for _, s := range []struct {
		*site
		conn *grpc.ClientConn
	}{{a, atA}, {b, atB}, {stranger, atStranger}} {
		s.until("all are in the gossip", func() bool { return len(strings.Fields(s.memberNames(s.conn))) == 3 })
	}

	// A key that is made on one node counts on the others, and no longer when it is revoked. The stranger learns of
	// none.
	made, err := assayv1.NewAccessServiceClient(atA).
		CreateKey(t.Context(), &assayv1.CreateKeyRequest{Key: &assayv1.Key{Name: "anna", Role: "viewer"}})
	if err != nil {
		t.Fatal(err)
	}
	toB := func() codes.Code { return b.listsFor(made.GetKey(), made.GetCa()) }
	b.until("b knows a key that was made on a", func() bool { return toB() == codes.OK })
	if _, err := assayv1.NewAccessServiceClient(atA).
		RevokeKey(t.Context(), &assayv1.RevokeKeyRequest{Name: "anna"}); err != nil {
		t.Fatal(err)
	}
	b.until("b refuses a key that was revoked on a", func() bool { return toB() == codes.Unauthenticated })
	if keys, err := assayv1.NewAccessServiceClient(atStranger).
		ListKeys(t.Context(), &assayv1.ListKeysRequest{}); err != nil ||
		len(keys.GetKeys()) != 0 {
		t.Errorf("the stranger knows %v, %v, want no key", keys.GetKeys(), err)
	}

	// More frames at once than a judges alone: b gets some, the stranger none, and a takes none from it.
	for _, s := range []struct {
		*site
		conn *grpc.ClientConn
	}{{a, atA}, {stranger, atStranger}} {
		stream := s.connect()
		src := newParts(t, 40)
		outcomes := s.settled(s.send(stream, src, 40))
		s.closeStream(stream)
		for _, o := range outcomes {
			if o.Answer == nil {
				t.Fatalf("%s gave no answer: %+v", s.data, o)
			}
			if by := o.Answer.Judgement.Node; (by == "stranger") != (s.site == stranger) {
				t.Fatalf("a frame of the node in %s was judged by %s", s.data, by)
			}
		}
	}
}

// listsFor asks the node over TLS for results, with a key.
func (s *site) listsFor(key, ca string) codes.Code {
	s.t.Helper()
	var address string
	for _, set := range s.set {
		if a, ok := strings.CutPrefix(set, "listen.grpc="); ok {
			address = a
		}
	}
	options, err := (&proto.Credential{Key: key, CA: ca}).DialOptions()
	if err != nil {
		s.t.Fatal(err)
	}
	conn, err := proto.Connect(address, options...)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	_, err = assayv1.NewResultServiceClient(conn).ListResults(s.t.Context(), &assayv1.ListResultsRequest{})
	return status.Code(err)
}
