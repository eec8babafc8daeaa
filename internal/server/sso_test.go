package server_test

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const proxySecret = "a-secret-for-tests-and-nothing-else"

// ssoServer is a test server that accepts user identities from a single sign-on proxy.
type ssoServer struct {
	*secureServer
	trail fakeAudit
}

// wantAudited checks the audit log entries for the given action. Write each expected entry as "NAME ROLE ADDRESS".
func (s *ssoServer) wantAudited(t *testing.T, action string, want ...string) {
	t.Helper()
	s.trail.mu.Lock()
	defer s.trail.mu.Unlock()
	var got []string
	for _, e := range s.trail.entries {
		if e.Action == action {
			got = append(got, strings.Join(strings.Fields(e.Actor.Name+" "+e.Actor.Role+" "+e.Actor.From), " "))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", action, got, want)
	}
}

func startSSOServer(t *testing.T, proxies string, replace ...func(*server.Deps)) *ssoServer {
	path := filepath.Join(t.TempDir(), "secret")
	os.WriteFile(path, []byte(proxySecret+"\n"), 0o600)
	secrets, err := access.OpenSecretFile(path)
	if err != nil {
		t.Fatal(err)
	}
	s := &ssoServer{}
	s.secureServer = startSecureServerWith(t, func(c *server.Config) {
		c.Proxy.Networks = []netip.Prefix{netip.MustParsePrefix(proxies)}
		c.Proxy.Secrets = secrets
		c.Proxy.WatchLimit = 2 * time.Second
	}, append(replace, func(deps *server.Deps) {
		deps.Audit = &s.trail
		deps.SSOGroups = func() []access.Group {
			return []access.Group{
				{Name: "admins", Role: access.Admin},
				{Name: "l3", Role: access.Reviewer, Lines: []string{"L3"}},
			}
		}
	})...)
	return s
}

// wantAnswer sends an HTTP request, and checks that the response has the given status and contains text. Write each
// request header as "Name: value".
func (secure *secureServer) wantAnswer(
	t *testing.T,
	call, body string,
	status int,
	text string,
	headers ...string,
) http.Header {
	t.Helper()
	method, path, _ := strings.Cut(call, " ")
	url := "https://" + secure.HTTPAddr() + path
	req, err := http.NewRequestWithContext(testContext(t), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Add(name, value)
	}
	resp, err := secure.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status || !strings.Contains(string(got), text) {
		t.Errorf("%s with %q: got %d %.300s, %v; want %d with %s",
			call, headers, resp.StatusCode, got, err, status, text)
	}
	return resp.Header
}

func TestProxyHeadersNeedAddressAndSecret(t *testing.T) {
	const (
		secret = "X-Proxy-Secret: " + proxySecret
		user   = "Remote-User: anna"
		admins = "Remote-Groups: admins"
	)
	stranger := startSSOServer(t, "10.0.0.0/8")
	key := "Authorization: Bearer " + stranger.createKey(t, access.Principal{Name: "mes", Role: access.MES})
	for _, headers := range [][]string{
		{secret, user, admins},
		{secret, user, admins, "X-Forwarded-For: 10.0.0.1"},
		{key, user},
		{key, admins},
	} {
		stranger.wantAnswer(t, "GET /v1/me", "", 403, "listen.proxies", headers...)
	}
	stranger.wantAnswer(t, "GET /healthz", "", 403, "listen.proxies", user)
	stranger.wantAudited(t, "session.login")
	stranger.wantAudited(t, "access.deny", slices.Repeat([]string{"127.0.0.1"}, 5)...)
	if resp, body := startServer(t, nil).get(t, "/v1/me", "Remote-User", "anna"); resp.StatusCode != 403 {
		t.Errorf("a plain port without proxies: got %d %s, want 403", resp.StatusCode, body)
	}

	s := startSSOServer(t, "127.0.0.0/8")
	for text, headers := range map[string][]string{
		"is missing or wrong":      {user, admins},
		"missing or wrong":         {secret + "x", user, admins},
		"Remote-User came twice":   {secret, user, "Remote-User: bert", admins},
		"Remote-Groups came twice": {secret, user, admins, "Remote-Groups: l3"},
		"that is empty":            {secret, "Remote-User: ", admins},
		"groups of sso:anna":       {secret, user},
		"canteen":                  {secret, user, "Remote-Groups: canteen"},
	} {
		s.wantAnswer(t, "GET /v1/me", "", 403, text, headers...)
	}
	// A proxied request without a user must be refused, even though the proxy connects from loopback.
	s.wantAnswer(t, "GET /v1/me", "", 401, "", secret, admins)
	ctx := metadata.AppendToOutgoingContext(testContext(t),
		"x-proxy-secret", proxySecret, "remote-user", "anna", "remote-groups", "admins")
	_, err := assayv1.NewNodeServiceClient(s.tlsConn).GetStatus(ctx, &assayv1.GetStatusRequest{})
	wantCode(t, "gRPC", err, codes.PermissionDenied, "not accepted over gRPC")
	s.wantAudited(t, "session.login")

	// The audit log must show the client's real address, 10.0.0.7. The client has forged 10.9.9.9, and 127.0.0.2 is a
	// second proxy.
	s.wantAnswer(t, "GET /v1/me", "", 200, `"admin"`, secret, user, admins,
		"X-Forwarded-For: 10.9.9.9, 10.0.0.7", "X-Forwarded-For: 127.0.0.2")
	s.wantAudited(t, "session.login", "sso:anna admin 10.0.0.7")
}

func TestEntriesBehindAProxyAreTrue(t *testing.T) {
	s := startSSOServer(t, "127.0.0.0/8")
	anna := []string{
		"X-Proxy-Secret: " + proxySecret, "Remote-User: anna", "Remote-Groups: l3", "X-Forwarded-For: 10.0.0.7",
	}
	s.wantAnswer(t, "POST /v1/logout", "", 403, "cross-origin", append(anna, "Sec-Fetch-Site: cross-site")...)
	s.wantAudited(t, "access.deny", "10.0.0.7")
	s.wantAnswer(t, "POST /v1/logout", "", 204, "", append(anna, "Cookie: __Host-assay=none")...)
	s.wantAudited(t, "session.logout")
}

func TestIntegrationSingleSignOnBehindNginx(t *testing.T) {
	t.Parallel() // Run in parallel, because this test has to wait for an event stream to end.
	record := openTestStore(t)
	ofL1 := reviewServer{store: record}.record(t, 1, inspection.Fail)
	s := startSSOServer(t, "127.0.0.1/32", func(deps *server.Deps) {
		deps.Results = record
		deps.Queue = record
	})
	// This fake behaves like oauth2-proxy, and takes the user's name from the cookie.
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		cookie, err := r.Cookie("login")
		switch {
		case r.URL.Path == "/oauth2/sign_in":
			io.WriteString(w, "the provider's login")
		case err != nil:
			w.WriteHeader(http.StatusUnauthorized)
		default:
			w.Header().Set("X-Auth-Request-Email", cookie.Value)
			w.Header().Set("X-Auth-Request-Groups", map[string]string{"Anna": "canteen, l3"}[cookie.Value])
			w.WriteHeader(http.StatusAccepted)
		}
	}))
	defer provider.Close()

	conf, err := os.ReadFile("../../deploy/nginx/single-sign-on.conf")
	if err != nil {
		t.Fatal(err)
	}
	block := strings.NewReplacer("443", "LISTEN", "127.0.0.1:7071", s.HTTPAddr(), "http://127.0.0.1:4180", provider.URL).
		Replace(string(conf))
	cert, private, err := s.certs.Issue(access.Principal{Name: "proxy", Role: access.Node}, 0, "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	// Tell nginx to take the client's IP address from a header, because the test connects through a Unix socket.
	s.startNginx(t, "set_real_ip_from unix:; real_ip_header Test-Address;"+block, map[string][]byte{
		"site.crt":          cert,
		"site.key":          private,
		"assay-ca.crt":      s.certs.TrustAnchors(),
		"assay-secret.conf": []byte(`proxy_set_header X-Proxy-Secret "` + proxySecret + `";`),
	})
	send := func(user, call, body string, status int, text string, headers ...string) http.Header {
		t.Helper()
		headers = append(headers, "Test-Address: 10.0.0.7", "X-Forwarded-For: 10.9.9.9")
		if user != "" {
			headers = append(headers, "Cookie: login="+user)
		}
		return s.wantAnswer(t, call, body, status, text, headers...)
	}

	claims := []string{"Remote-User: root", "Remote-Groups: admins", "Authorization: Basic cm9vdDp4"}
	send("", "GET /", "", 200, "the provider's login", claims...)
	send("", "GET /v1/me", "", 401, "", claims...)
	send("bert", "GET /v1/me", "", 403, "none of the groups of sso:bert", claims...)
	s.wantAudited(t, "access.deny", "sso:bert anonymous 10.0.0.7")
	const anna = `{"name":"sso:anna","role":"reviewer","lines":["L3"],"sso":true,"timeZone":"UTC"}`
	first := send("Anna", "GET /v1/me", "", 200, anna, claims...)
	cookie, _, _ := strings.Cut(first.Get("Set-Cookie"), ";")
	again := send("Anna; "+cookie, "GET /v1/me", "", 200, anna)
	if first.Get("Clear-Site-Data") == "" || again.Get("Clear-Site-Data") != "" {
		t.Errorf("got %v, then %v; want the browser's cache cleared once", first, again)
	}
	send("Anna", "GET /v1/results/"+string(ofL1.ID), "", 404, "not found")
	send("Anna", "GET /v1/settings", "", 403, "sso:anna has the role reviewer")

	// The body exceeds both nginx's default limit and the node's limit for unauthenticated callers.
	decide := "POST /v1/results/" + strings.Repeat("a", 32) + "/dispositions"
	body := `{"dispositions": [{"id": "d", "kind": "DISPOSITION_KIND_JUDGED_BAD"}]}` + strings.Repeat(" ", 2<<20)
	send("Anna", decide, body, 404, "not found", "Sec-Fetch-Site: same-origin")
	send("Anna", decide, "{}", 403, "cross-origin", "Sec-Fetch-Site: cross-site")
	send("Anna", decide, "{}", 403, "cross-origin", "Origin: https://elsewhere.example")

	// This call reads the whole event stream, so it returns only if the node ends the stream.
	send("Anna", "GET /v1/results/watch", "", 200, "event: health")
	s.wantAudited(t, "session.login", "sso:anna reviewer 10.0.0.7")
}

func TestChangingThePasswordKeepsOnlyTheOwnSession(t *testing.T) {
	secure := startSecureServer(t)
	anna := access.Principal{Name: "anna", Role: access.Viewer}
	if err := secure.registry.AddAccount(t.Context(), "root", anna, "first horse"); err != nil {
		t.Fatal(err)
	}
	secure.client.Jar, _ = cookiejar.New(nil)
	login := secure.wantAnswer(t, "POST /v1/login", `{"name": "anna", "password": "first horse"}`, 200, "")
	const change = `{"name": "anna", "oldPassword": "first horse", "newPassword": "second horse"}`
	secure.wantAnswer(t, "POST /v1/password", change, 200, "{}")
	secure.wantAnswer(t, "GET /v1/me", "", 200, "anna")

	secure.client.Jar = nil
	stolen, _, _ := strings.Cut(login.Get("Set-Cookie"), ";")
	secure.wantAnswer(t, "GET /v1/me", "", 401, "", "Cookie: "+stolen)
	_, err := assayv1.NewAccessServiceClient(secure.tlsConn).ChangePassword(testContext(t),
		&assayv1.ChangePasswordRequest{Name: "anna", OldPassword: "first horse", NewPassword: "third horse"})
	wantCode(t, "the replaced password", err, codes.Unauthenticated, "name or password is wrong")
}
