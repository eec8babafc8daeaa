package server_test

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
	realcatalog "github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// noKeys is a fake server.Access that accepts no API key.
type noKeys struct{ server.Access }

func (noKeys) IdentifyKey(string) (access.Principal, context.Context, error) {
	return access.Principal{}, nil, inspection.ErrUnauthenticated
}

// memoryRecords is an in-memory store for the records that nodes share, such as API keys and users.
type memoryRecords struct {
	mu      sync.Mutex
	records []inspection.SharedRecord
}

func (l *memoryRecords) SharedRecords(context.Context) ([]inspection.SharedRecord, error) {
	return nil, nil
}

func (l *memoryRecords) SaveSharedRecords(
	_ context.Context,
	records ...inspection.SharedRecord,
) ([]inspection.SharedRecord, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = append(l.records, records...)
	return records, nil
}

// secureServer is a server that requires TLS and a credential.
type secureServer struct {
	*testServer
	store    *store.Store // store is the database behind the optional API services (api.Feature).
	registry *access.Registry
	certs    *certs.Manager
	client   *http.Client
	tlsConn  *grpc.ClientConn
}

func startSecureServer(t *testing.T, replace ...func(*server.Deps)) *secureServer {
	t.Helper()
	return startSecureServerWith(t, func(*server.Config) {}, replace...)
}

func startSecureServerWith(t *testing.T, configure func(*server.Config), replace ...func(*server.Deps)) *secureServer {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	secure := &secureServer{store: openTestStore(t)}
	var err error
	if secure.registry, err = access.Open(t.Context(), &memoryRecords{}, forgetfulSessions{}, log); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = secure.registry.Close() })
	if secure.certs, err = certs.Open(certs.Config{Dir: t.TempDir(), Node: "node-1"}, log); err != nil {
		t.Fatal(err)
	}
	secureConfig := func(c *server.Config) {
		c.AlwaysAuth = true
		c.Pprof = true
		configure(c)
	}
	secure.testServer = startServerWith(t, secureConfig, func(deps *server.Deps) {
		deps.Access = secure.registry
		deps.Certificates = secure.certs
		deps.Page = http.NotFoundHandler()
		deps.Served = realcatalog.NewServedModels(nil, nil, nil, log)
		deps.Statistics = echoStatistics{}
		deps.Exporter = echoService{}
		deps.Challenges = lineChallenges{}
		deps.Queue = struct{ api.Queue }{}
		deps.Directory = lineStations{}
		deps.Settings = noSettings{}
		for _, f := range replace {
			f(deps)
		}
	}, allFeatures(t, secure.store)...)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(secure.certs.TrustAnchors())
	config := &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS13}
	secure.client = &http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}}
	t.Cleanup(secure.client.CloseIdleConnections)
	secure.tlsConn, err = proto.Connect(secure.GRPCAddr(),
		append(proto.DialOptions(), grpc.WithTransportCredentials(credentials.NewTLS(config)))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = secure.tlsConn.Close() })
	return secure
}

// noSettings is an empty set of settings that rejects every change.
type noSettings struct{}

func (noSettings) Active() []inspection.ConfigRevision { return nil }

func (noSettings) History(string) ([]inspection.ConfigRevision, error) {
	return nil, inspection.ErrNotFound
}

func (noSettings) Apply(
	context.Context,
	inspection.SettingsRequest,
	...inspection.SettingsText,
) ([]inspection.ConfigRevision, []bool, error) {
	return nil, nil, inspection.ErrInvalid
}

func (noSettings) Rollback(
	context.Context,
	inspection.SettingsRequest,
	string,
	int,
	int,
) (inspection.ConfigRevision, bool, error) {
	return inspection.ConfigRevision{}, false, inspection.ErrNotFound
}

func (secure *secureServer) createKey(t *testing.T, p access.Principal) string {
	t.Helper()
	key, err := secure.registry.CreateKey(t.Context(), "test", p, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// addExpiredKey adds an expired API key and returns it. CreateKey refuses an expiry in the past, so the key is added as
// if another node had replicated it.
func (secure *secureServer) addExpiredKey(t *testing.T) string {
	t.Helper()
	const key = "assay_expired"
	body, err := json.Marshal(access.Key{
		Principal: access.Principal{Role: access.Admin},
		Expires:   time.Unix(1, 0),
		SHA256:    fmt.Sprintf("%x", sha256.Sum256([]byte(key))),
	})
	if err != nil {
		t.Fatal(err)
	}
	secure.registry.Merge([]inspection.SharedRecord{{Kind: "key", Name: "expired", Count: 1, Body: body}})
	if _, _, err := secure.registry.IdentifyKey(key); err == nil || !strings.Contains(err.Error(), "expired at") {
		t.Fatalf("got %v, want the key known and expired", err)
	}
	return key
}

func withKey(ctx context.Context, key string) context.Context {
	if key == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+key)
}

// probe tests authorisation by sending an empty request to a gRPC method or HTTP route. It returns OK if the caller was
// authorised, and otherwise the error code.
func (secure *secureServer) probe(t *testing.T, call, key string) codes.Code {
	t.Helper()
	if strings.HasPrefix(call, "/") {
		stream, err := secure.tlsConn.NewStream(withKey(testContext(t), key),
			&grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, call)
		if err == nil {
			_ = stream.CloseSend()
			err = stream.RecvMsg(&assayv1.GetStatusResponse{})
		}
		if c := status.Code(err); c == codes.Unauthenticated || c == codes.PermissionDenied {
			return c
		}
		return codes.OK
	}
	method, path, _ := strings.Cut(call, " ")
	path = strings.NewReplacer("{id}", strings.Repeat("a", 32), "{level}", "0", "{place}", "0_0", "{revision}", "1").
		Replace(path)
	req, err := http.NewRequestWithContext(testContext(t), method, "https://"+secure.HTTPAddr()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := secure.client.Do(req)
	if err != nil {
		t.Fatalf("%s: %v", call, err)
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusUnauthorized:
		return codes.Unauthenticated
	case http.StatusForbidden:
		return codes.PermissionDenied
	default:
		return codes.OK
	}
}

// TestEveryRouteEnforcesItsRight checks the access rule of every gRPC method and HTTP route. It gets the list of routes
// from the server, so that new routes are covered automatically.
func TestEveryRouteEnforcesItsRight(t *testing.T) {
	secure := startSecureServer(t)
	keys := map[access.Role]string{}
	for _, role := range access.Roles() {
		keys[role] = secure.createKey(t, access.Principal{Name: string(role), Role: role})
	}
	revoked := secure.createKey(t, access.Principal{Name: "gone", Role: access.Admin})
	if err := secure.registry.RevokeKey(t.Context(), "test", "gone"); err != nil {
		t.Fatal(err)
	}
	expired := secure.addExpiredKey(t)
	calls := secure.Calls()
	if len(calls) != server.Rules() {
		t.Errorf("%d calls, and rules for %d: one is of a call that is gone", len(calls), server.Rules())
	}
	for call, right := range calls {
		if strings.HasPrefix(call, "GET /debug/pprof/") && call != "GET /debug/pprof/" {
			continue // Skip the profiles, because a CPU profile takes half a minute.
		}
		refused := codes.Unauthenticated
		if right == access.Public {
			refused = codes.OK
		}
		for what, key := range map[string]string{
			"no key":         "",
			"a revoked key":  revoked,
			"an expired key": expired,
			"an unknown key": "assay_x",
		} {
			if got := secure.probe(t, call, key); got != refused {
				t.Errorf("%s with %s: got %v, want %v", call, what, got, refused)
			}
		}
		for role, key := range keys {
			want := codes.PermissionDenied
			if role.Grants(right) {
				want = codes.OK
			}
			if got := secure.probe(t, call, key); got != want {
				t.Errorf("%s as %s: got %v, want %v", call, role, got, want)
			}
		}
	}
}

// TestEveryRouteEnforcesItsRight takes each right from the server's own rules, so it cannot notice that a rule has lost
// its role. This test has an independent list.
func TestOnlyTheseRoutesNeedNoRole(t *testing.T) {
	open := []string{
		"/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch",
		"/inference.GRPCInferenceService/ServerLive", "/inference.GRPCInferenceService/ServerReady",
		"GET /healthz", "GET /startedz", "GET /readyz", "GET /v2/health/live", "GET /v2/health/ready",
		"GET /", "GET /v1/", "GET /openapi.yaml", "GET /docs/",
		"POST /v1/login", "POST /v1/logout", "POST /v1/password", "GET /v1/me",
		"GET /v1/first-admin", "POST /v1/first-admin",
		"/assay.v1.AccessService/ChangePassword", "/assay.v1.JobService/GetJob", "GET /v1/job",
	}
	for call, right := range startSecureServer(t).Calls() {
		if (right == access.Public || right == access.Authenticated) && !slices.Contains(open, call) {
			t.Errorf("%s needs no role. Give it a right, or list it here if anybody may call it", call)
		}
	}
}

// TestOtherLinesAreHidden checks that a caller who is restricted to production line L3 cannot read any data of line L4.
func TestOtherLinesAreHidden(t *testing.T) {
	secure := startSecureServer(t)
	viewer := secure.createKey(t, access.Principal{Name: "anna", Role: access.Reviewer, Lines: []string{"L3"}})
	ctx := withKey(testContext(t), viewer)
	results := assayv1.NewResultServiceClient(secure.tlsConn)
	parts := assayv1.NewPartServiceClient(secure.tlsConn)
	for line, want := range map[string]codes.Code{"L3": codes.OK, "L4": codes.NotFound} {
		r := inspection.Result{ID: inspection.ResultID(strings.Repeat("a", 32))}
		r.Frame.Key.Line = line
		secure.results.rows = []inspection.Result{r}
		if _, err := results.GetResult(ctx, &assayv1.GetResultRequest{Id: string(r.ID)}); status.Code(err) != want {
			t.Errorf("a result of %s: got %v, want %v", line, err, want)
		}
		disposition := &assayv1.NewDisposition{Id: "w", Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD}
		_, err := results.RecordDispositions(ctx, &assayv1.RecordDispositionsRequest{
			Id:           string(r.ID),
			Dispositions: []*assayv1.NewDisposition{disposition},
		})
		if status.Code(err) != want {
			t.Errorf("a disposition on a result of %s: got %v, want %v", line, err, want)
		}
		for _, what := range []string{"image", "heatmap", "view", "png"} {
			req, err := http.NewRequestWithContext(testContext(t), http.MethodGet,
				"https://"+secure.HTTPAddr()+"/v1/results/"+string(r.ID)+"/"+what, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.SetBasicAuth("anna", viewer)
			resp, err := secure.client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			text, _ := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if line == "L4" && resp.StatusCode != http.StatusNotFound {
				t.Errorf("%s of a result of L4: got %d %s, want 404", what, resp.StatusCode, text)
			}
		}
		_, err = parts.CheckInterlock(ctx, &assayv1.CheckInterlockRequest{Serial: "SN1", Line: line, Station: "s"})
		if denied := status.Code(err) == codes.PermissionDenied; denied != (line == "L4") {
			t.Errorf("the interlock of %s: got %v", line, err)
		}
	}
	if _, err := results.ListResults(ctx, &assayv1.ListResultsRequest{}); err != nil {
		t.Error(err)
	}
	if got := secure.results.lastQuery.Lines; len(got) != 1 || got[0] != "L3" {
		t.Errorf("results of lines %q were asked for, want L3 alone", got)
	}
	_, err := results.ListResults(ctx,
		&assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{Lines: []string{"L4"}}})
	if status.Code(err) != codes.PermissionDenied {
		t.Errorf("results of L4: got %v, want PermissionDenied", err)
	}
}

// A camera can send frames only for the production line and camera name that its API key permits.
func TestCameraMustMatchItsKey(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{Name: "top", Role: access.Camera, Lines: []string{"L3"}, Camera: "top"})
	for _, tc := range []struct {
		line, camera string
		want         codes.Code
	}{{"L3", "top", codes.OK}, {"L4", "top", codes.PermissionDenied}, {"L3", "side", codes.PermissionDenied}} {
		stream, err := assayv1.NewInspectionServiceClient(secure.tlsConn).Inspect(withKey(testContext(t), key))
		if err != nil {
			t.Fatal(err)
		}
		hello := &assayv1.Hello{Line: tc.line, Station: "s", Camera: tc.camera, Session: "1"}
		err = stream.SendMsg(
			&proto.Upstream{Msg: &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}}},
		)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := stream.Recv(); status.Code(err) != tc.want {
			t.Errorf("camera %s of line %s: got %v, want %v", tc.camera, tc.line, err, tc.want)
		}
		_ = stream.CloseSend()
	}
}

// TestIntegrationPythonClientAuthenticates checks that the Python client can connect and authenticate with nothing but
// a credential file.
func TestIntegrationPythonClientAuthenticates(t *testing.T) {
	secure := startSecureServer(t)
	text, err := json.Marshal(proto.Credential{
		Name:      "top",
		Role:      "camera",
		Addresses: []string{secure.GRPCAddr()},
		CA:        string(secure.certs.TrustAnchors()),
		Key:       secure.createKey(t, access.Principal{Name: "top", Role: access.Camera, Lines: []string{"l"}}),
	})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "top.assay")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	const script = `
import sys, assay_camera
with assay_camera.connect(credential=sys.argv[1], line="l", station="s", camera="c", recipe="pcb") as camera:
    print(camera.inspect(b"\xff\xd8\xff", budget=300))
`
	out, err := pythontest.Command(t.Context(), t, "-c", script, file).CombinedOutput()
	if err != nil || string(out) != "PASS\n" {
		t.Errorf("got %v and %s, want PASS", err, out)
	}
}

// Revoking an API key must end the streams that were opened with it, because a camera's stream can stay open for
// months.
func TestRevokingAKeyEndsItsStream(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{Name: "top", Role: access.Camera})
	stream, err := assayv1.NewInspectionServiceClient(secure.tlsConn).Inspect(withKey(testContext(t), key))
	if err != nil {
		t.Fatal(err)
	}
	hello := &assayv1.Hello{Line: "L3", Station: "s", Camera: "top", Session: "1"}
	first := &proto.Upstream{Msg: &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}}}
	if err := stream.SendMsg(first); err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	if err := secure.registry.RevokeKey(t.Context(), "test", "top"); err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = stream.Recv()
	}
	if status.Code(err) != codes.Unauthenticated || !strings.Contains(err.Error(), "the key of top was revoked") {
		t.Errorf("got %v, want Unauthenticated that says that the key was revoked", err)
	}
}

// The audit log must name the owner of the API key, not the name in the request's By field.
func TestAuditLogNamesTheKeyHolder(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{Name: "anna", Role: access.Engineer})
	_, err := assayv1.NewModelServiceClient(secure.tlsConn).
		RemoveModel(withKey(testContext(t), key), &assayv1.RemoveModelRequest{Name: "m", Version: "1", By: "bert"})
	if err != nil {
		t.Fatal(err)
	}
	if by := secure.versions.removed[0].By; by != "anna" {
		t.Errorf("the record says %q, want anna", by)
	}
}

func TestTLSPortRefusesPlaintext(t *testing.T) {
	secure := startSecureServer(t)
	ctx := testContext(t)
	if _, err := assayv1.NewNodeServiceClient(secure.conn).GetStatus(ctx, &assayv1.GetStatusRequest{}); err == nil {
		t.Error("a call in plain text was answered")
	}
	plain := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := plain.Get("http://" + secure.HTTPAddr() + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusBadRequest {
		t.Errorf("a page in plain text: got status %d, want 400, which says that HTTPS is spoken here", resp.StatusCode)
	}
}

func TestNetworkListenerNeedsCertificates(t *testing.T) {
	cfg := server.Default()
	cfg.Node = "n"
	cfg.GRPCAddress = "0.0.0.0:0"
	cfg.HTTPAddress = "127.0.0.1:0"
	_, err := server.New(cfg, minimalDeps())
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "Certificates") {
		t.Errorf("got %v, want ErrInvalid that names the certificates", err)
	}
}

// forgetfulSessions stores no session. The node's own copies suffice, because no test here synchronises them.
type forgetfulSessions struct{}

func (forgetfulSessions) AddSession(context.Context, access.LoginSession) error { return nil }

func (forgetfulSessions) Sessions(context.Context, ...string) ([]access.LoginSession, error) {
	return nil, nil
}

func (forgetfulSessions) UpdateSessions(context.Context, map[string]time.Duration, []string) error {
	return nil
}
