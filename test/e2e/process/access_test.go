//go:build gocv_specific_modules

package process_test

import (
	"encoding/json"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// openToNetwork lets a site's node listen on all addresses. Tests then call it through control.sock.
func openToNetwork(t *testing.T, s *site) {
	t.Helper()
	_, port, err := net.SplitHostPort(s.grpc)
	if err != nil {
		t.Fatal(err)
	}
	s.set = append(s.set, "listen.grpc=0.0.0.0:"+port)
	s.grpc = "unix:" + filepath.Join(s.data, "control.sock")
}

// credential makes a key through control.sock, and the file that its holder gets.
func (s *site) credential(key *assayv1.Key) string {
	s.t.Helper()
	resp, err := assayv1.NewAccessServiceClient(s.dial()).CreateKey(s.t.Context(), &assayv1.CreateKeyRequest{Key: key})
	if err != nil {
		s.t.Fatal(err)
	}
	return s.file(
		key.GetName()+".assay",
		proto.Credential{Name: key.GetName(), Addresses: resp.GetAddresses(), Key: resp.GetKey(), CA: resp.GetCa()},
	)
}

// file writes a credential, and returns its path.
func (s *site) file(name string, c proto.Credential) string {
	s.t.Helper()
	text, err := json.Marshal(c)
	if err != nil {
		s.t.Fatal(err)
	}
	path := filepath.Join(s.t.TempDir(), name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// as reads a credential as its holder's program does.
func (s *site) as(path string) (address string, options []grpc.DialOption) {
	s.t.Helper()
	c, err := proto.ReadCredential(path)
	if err != nil {
		s.t.Fatal(err)
	}
	if options, err = c.DialOptions(); err != nil {
		s.t.Fatal(err)
	}
	return c.Addresses[0], options
}

// TestANetworkNeedsACredential: who can open control.sock makes a key, and with it a camera on another machine has its
// frames judged. Without it nobody is answered, and when it is revoked the camera keeps its frames.
func TestANetworkNeedsACredential(t *testing.T) {
	s := newSite(t, "", generous)
	openToNetwork(t, s)
	node := s.start().ready()
	if info, err := os.Stat(filepath.Join(s.data, "control.sock")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("control.sock: %v, %v: want it to be for its owner alone", info.Mode(), err)
	}

	remote := *s
	var options []grpc.DialOption
	remote.grpc, options = s.as(s.credential(&assayv1.Key{Name: "top", Role: "camera", Lines: []string{"line-1"}}))
	stream := remote.connectAs("cam-1", options)
	src := newParts(t, 2)
	for _, o := range remote.settled(remote.send(stream, src, 1)) {
		if o.FellBack || !o.Recorded || o.Verdict == inspection.Undetermined {
			t.Errorf("a frame with a credential: got %+v, want a recorded verdict of the model", o)
		}
	}
	conn, err := proto.Connect(remote.grpc, options...)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := assayv1.NewResultServiceClient(conn).
		ListResults(t.Context(), &assayv1.ListResultsRequest{}); status.Code(
		err,
	) != codes.PermissionDenied {
		t.Errorf("a camera reads results: got %v, want PermissionDenied", err)
	}

	if _, err := assayv1.NewAccessServiceClient(s.dial()).
		RevokeKey(t.Context(), &assayv1.RevokeKeyRequest{Name: "top"}); err != nil {
		t.Fatal(err)
	}
	late := remote.send(stream, src, 1)
	cfg := camera.DefaultStream()
	cfg.Addrs = []string{remote.grpc}
	cfg.Line = "line-1"
	cfg.Station = "aoi"
	cfg.Camera = "cam-1"
	cfg.DialOptions = options
	again, err := camera.NewStream(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if err := again.Connect(t.Context()); err == nil || !strings.Contains(err.Error(), "revoked") {
		t.Errorf("a camera whose key was revoked connects: got %v, want an error that says so", err)
	}
	remote.closeStream(again)
	ended, cancel := contextThatEnded()
	defer cancel()
	if o, err := late[0].Settled(ended); err == nil {
		t.Errorf("a frame of a camera whose key was revoked is settled: %+v", o)
	}
	node.terminate()
}

// TestAdminKeyFileCountsWhileItIsThere, also when it comes after the start.
func TestAdminKeyFileCountsWhileItIsThere(t *testing.T) {
	s := newSite(t, "", generous)
	openToNetwork(t, s)
	file := filepath.Join(t.TempDir(), "admin.key")
	s.set = append(s.set, "access.admin_key_file="+file)
	s.start().ready()
	c := proto.Credential{Key: "q83vASNFZ4mrze8BI0VniavN7wEjRWeJq83vASNFZ4k="}
	resp, err := assayv1.NewAccessServiceClient(s.dial()).
		CreateKey(t.Context(), &assayv1.CreateKeyRequest{Key: &assayv1.Key{Name: "x", Role: "viewer"}})
	if err != nil {
		t.Fatal(err)
	}
	c.CA = resp.GetCa()
	options, err := c.DialOptions()
	if err != nil {
		t.Fatal(err)
	}
	conn, err := proto.Connect(resp.GetAddresses()[0], options...)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	lists := func() bool {
		_, err := assayv1.NewAccessServiceClient(conn).ListKeys(t.Context(), &assayv1.ListKeysRequest{})
		return err == nil
	}
	if lists() {
		t.Error("the key counts before the file is there")
	}
	if err := os.WriteFile(file, []byte(c.Key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.until("the key counts", lists)
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	s.until("the key counts no longer", func() bool { return !lists() })
}
