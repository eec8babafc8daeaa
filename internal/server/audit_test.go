package server_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/audit"
	"github.com/assay-vision/assay/internal/server"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fakeAudit collects recorded entries and denials. Its query methods return nothing.
type fakeAudit struct {
	mu      sync.Mutex
	entries []inspection.AuditEntry
}

func (a *fakeAudit) Record(ctx context.Context, e inspection.AuditEntry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	e.Actor = e.Actor.Complete(ctx, "node-1")
	e.Reason = inspection.ReasonOf(ctx)
	a.entries = append(a.entries, e)
}

func (a *fakeAudit) Deny(who inspection.Actor, call, why string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.entries = append(a.entries, inspection.AuditEntry{Action: "access.deny", Actor: who, Subject: call, Detail: why})
}

func (*fakeAudit) Entries(context.Context, inspection.AuditQuery) ([]inspection.AuditEntry, error) {
	return nil, nil
}

func (*fakeAudit) Verify(context.Context, audit.Check) (audit.Report, error) {
	return audit.Report{}, nil
}

func (*fakeAudit) Export(context.Context, uint64, io.Writer) error { return nil }

// take returns the entries since the last call, each as "action subject by name/role".
func (a *fakeAudit) take() (lines []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range a.entries {
		line := fmt.Sprintf("%s %s by %s/%s %s", e.Action, e.Subject, e.Actor.Name, e.Actor.Role, e.Reason)
		if e.Actor.From != "127.0.0.1" {
			line += " from " + e.Actor.From
		}
		lines = append(lines, strings.TrimSpace(line))
	}
	a.entries = nil
	return lines
}

func (secure *secureServer) post(t *testing.T, path, body string, cookies ...*http.Cookie) []*http.Cookie {
	t.Helper()
	url := "https://" + secure.HTTPAddr() + path
	req, err := http.NewRequestWithContext(testContext(t), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range cookies {
		req.AddCookie(c)
	}
	resp, err := secure.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.Cookies()
}

func TestDenialsReachTheAuditLog(t *testing.T) {
	log := &fakeAudit{}
	secure := startSecureServer(t, func(deps *server.Deps) { deps.Audit = log })
	want := func(lines ...string) {
		t.Helper()
		if got := log.take(); !slices.Equal(got, lines) {
			t.Errorf("got the entries %q, want %q", got, lines)
		}
	}
	anna := access.Principal{Name: "anna", Role: access.Viewer, Lines: []string{"L3"}}
	viewer := secure.createKey(t, anna)
	secure.probe(t, "/assay.v1.RecipeService/ApplyRecipe", viewer)
	secure.probe(t, "POST /v1/recipes", viewer)
	secure.probe(t, "GET /v1/recipes", viewer)
	secure.probe(t, "GET /v1/job?line=L4&station=A", viewer)
	secure.probe(t, "GET /v1/recipes", "assay_x")
	want("access.deny ApplyRecipe by key:anna/viewer", "access.deny POST /v1/recipes by key:anna/viewer",
		"access.deny GET /v1/job by key:anna/viewer", "access.deny GET /v1/recipes by /anonymous")

	secure.probe(t, "GET /v1/results/{id}", viewer)
	want() // Asking for a result that does not exist must not be logged as denied access.
	secure.results.rows = []inspection.Result{{ID: inspection.ResultID(strings.Repeat("a", 32))}}
	secure.probe(t, "GET /v1/results/{id}", viewer)
	want("access.deny GET /v1/results/{id} by key:anna/viewer")

	if err := secure.registry.AddAccount(t.Context(), "test", anna, "her password"); err != nil {
		t.Fatal(err)
	}
	secure.post(t, "/v1/login", `{"name": "her password", "password": "anna"}`)
	secure.post(t, "/v1/login", `{"name": "anna", "password": "wrong"}`)
	session := secure.post(t, "/v1/login", `{"name": "anna", "password": "her password"}`)
	secure.post(t, "/v1/logout", "", session...)
	secure.post(t, "/v1/logout", "", session...)
	want("access.deny POST /v1/login by /anonymous", "access.deny POST /v1/login by anna/anonymous",
		"session.login anna by anna/viewer", "session.logout anna by anna/viewer")

	admin := withKey(testContext(t), secure.createKey(t, access.Principal{Name: "root", Role: access.Admin}))
	certificates := assayv1.NewCertificateServiceClient(secure.tlsConn)
	issued, err := certificates.IssueCertificate(admin, &assayv1.IssueCertificateRequest{
		Certificate: &assayv1.Certificate{Name: "cam", Role: "camera"},
	})
	if err == nil {
		_, err = certificates.RevokeCertificate(admin,
			&assayv1.RevokeCertificateRequest{Certificate: "cam", Reason: "stolen"})
	}
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair([]byte(issued.GetCertificate()), []byte(issued.GetKey()))
	if err != nil {
		t.Fatal(err)
	}
	thief := secure.client.Transport.(*http.Transport).Clone()
	thief.TLSClientConfig.Certificates = []tls.Certificate{pair}
	if resp, err := (&http.Client{Transport: thief}).Get("https://" + secure.HTTPAddr() + "/healthz"); err == nil {
		resp.Body.Close()
		t.Fatal("a revoked certificate was accepted")
	}
	want("certificate.issue cam by key:root/admin",
		"certificate.revoke cam by key:root/admin stolen", "access.deny TLS handshake by /")
}

// auditedRoutes maps each audit action to the routes that record it. gRPC methods are listed by their short name.
var auditedRoutes = map[string][]string{
	"recipe.change": {
		"ApplyRecipe", "POST /v1/recipes", "SaveThresholds",
	},
	"recipe.rollback": {"RestoreRelease"},
	"recipe.retire":   {"RetireRecipe"},
	"model.add": {
		"ImportProduct", "POST /v1/recipes/import", "POST /v1/models/golden",
		"PushModel", "ProposeBelt", "AcceptBelt",
		"TeachCollection", "OptimizeModel", "OptimizeModelOnFiles",
		"POST /v1/collections/{recipe}/teach",
		"PUT /v1/models/{name}/versions/{version}",
	},
	"model.remove":      {"RemoveModel"},
	"settings.rollback": {"RollbackSettings"},
	"settings.change": {
		"ApplySettings",
		"SetAlarmRules",
		"AddWebhook", "RemoveWebhook",
	},
	"job.set":                {"SetJob", "SelectProduct", "ForwardSelect"},
	"part.repair":            {"RecordRepair"},
	"part.free":              {"FreeParts"},
	"part.bind":              {"SetSerial"},
	"consumer.redeliver":     {"Redeliver"},
	"alarm.acknowledge":      {"AcknowledgeAlarms"},
	"alarm.forget_camera":    {"ForgetCamera"},
	"key.create":             {"CreateKey"},
	"key.revoke":             {"RevokeKey"},
	"account.create":         {"POST /v1/first-admin", "CreateAccount"},
	"account.password":       {"ChangePassword", "POST /v1/password"},
	"account.remove":         {"RemoveAccount"},
	"certificate.issue":      {"IssueCertificate"},
	"certificate.revoke":     {"RevokeCertificate"},
	"certificate.replace_ca": {"ReplaceCA"},
	"cluster.invite":         {"Invite"},
	"cluster.join":           {"JoinCluster"},
	"cluster.forget":         {"Forget"},
	"node.takeover":          {"ConfirmTakeover"},
	"session.login":          {"POST /v1/login"},
	"session.logout":         {"POST /v1/logout"},
	"containment.plan":       {"CreateContainment"},
	"containment.apply":      {"ApplyContainment"},
	"containment.undo":       {"UndoContainment"},
	"calibration.change":     {"CalibrateCamera", "RemoveCalibration"},
	"binding.change":         {"ConfirmTools"},
	"binding.reset":          {}, // No route records this action. A node records it by itself after a restore.
	"model.install":          {"InstallAddon", "POST /v1/addons"},
	"plc.change":             {"SetPlcPorts"},
	"io.change":              {"SetIoModule"},
	"io.test":                {"TestIoModule"},
	"recipe.export":          {}, // No route is listed, because exporting changes nothing.
	"study.create":           {"CreateStudy"},
	"study.withdraw":         {"WithdrawStudySample"},
	"station.create":         {"CreateStation"},
	"station.mode":           {"SetStationMode"},
	"station.remove":         {"RemoveStation"},
	"station.free":           {"FreeSuspects"},
	"station.resume":         {"ResumeStation"},
	"camera.add":             {"AddCamera"},
	"camera.change":          {"ChangeCamera"},
	"camera.trigger":         {"TriggerCamera"},
	"camera.remove":          {"RemoveCamera"},
	"draft.save":             {"SaveDraft", "POST /v1/drafts", "WidenLimits"},
	"draft.discard":          {"DiscardDraft"},
	"draft.release":          {"ReleaseDraft"},
	"product.begin":          {"POST /v1/unfinished-products/{name}"},
	"product.close":          {"RemoveUnfinishedProduct"},
	"replay.start":           {"StartReplay"},
	"replay.cancel":          {"CancelReplay"},
	"testset.add": {
		"AddTestFiles",
		"POST /v1/testsets/{name}/files",
		"AddTestResults",
	},
	"testset.collect": {"CollectImages"},
	"testset.update":  {"UpdateTestItems"},
	"testset.remove":  {"RemoveTestItems"},
	"testset.delete":  {"RemoveTestSet"},
}

// unauditedRoutes lists the routes that may write without an audit entry, grouped by the reason for the exemption.
var unauditedRoutes = map[string][]string{
	"it comes with every part, and is in the record of results": {
		"Inspect", "InspectImage", "POST /v1/inspect",
		"Arm", "ForwardArm", "ForwardModbus", "Write", "WriteHandshake", "ForwardWrite",
		"ExchangeAssemblies", "ForwardAssemblies",
	},
	"a disposition is append-only, and names its operator": {
		"RecordDispositions", "RecordPartDispositions",
		"RecordBulkDecision", "RemoveBulkDecision",
	},
	"it holds for minutes at most, and decides nothing": {
		"ClaimResult", "RemoveClaim", "ReportWaiting", "ReportEviction", "ReportExpiry", "CancelTeaching",
		"CancelOptimization",
	},
	"the node that takes the request records it": {"Attach", "ForwardCommand", "ForwardIo"},
	"a study keeps each sample, with its author": {"AddStudySample"},
	"it only keeps scores, which no gate reads":  {"TestCollection"},
	"it changes nothing": {
		"POST /v1/recipes/check", "POST /v1/try", "PreviewReplay", "PreviewProductExport", "TryCollectionImage",
		"POST /v1/models/{name}/import", "POST /v1/images/png",
		"POST /v1/part-box",
		"ProposeRecipe", "POST /v1/collections/{recipe}/first-recipe",
		"POST /v1/recipes/fit",
		"POST /v1/recipes/limits",
		"ForwardWatch",
		"UploadBeltVideo", "POST /v1/belt-videos", "RecordBeltVideo",
		"LabelFolders", "FindUnrecorded", "FindTaughtImage", "SuggestAlarms",
		"KeepRecipes",
		"Judge", "FetchModelFile", "WarmModel", "ProfileModel", "VerifyAudit", "ServerReflectionInfo",
	},
}

func TestEveryChangingRouteIsAudited(t *testing.T) {
	guide, err := os.ReadFile("../../docs/how-to/audit.md")
	if err != nil {
		t.Fatal(err)
	}
	for action := range auditedRoutes {
		if !strings.Contains(string(guide), " "+action) {
			t.Errorf("docs/how-to/audit.md does not list the action %s", action)
		}
	}
	listed := slices.Concat(
		slices.AppendSeq(slices.Collect(maps.Values(auditedRoutes)), maps.Values(unauditedRoutes))...)
	onlyReads := regexp.MustCompile(`^GET |^POST /v2/|^/inference\.|/(Get|List|Watch|Export|Check)\w*$`)
	var routes []string
	for _, route := range slices.DeleteFunc(server.Routes(), onlyReads.MatchString) {
		if server.CallOf(route) != route {
			continue
		}
		if strings.HasPrefix(route, "/") {
			route = path.Base(route)
		}
		routes = append(routes, route)
		if !slices.Contains(listed, route) {
			t.Errorf("%s may change something: record an audit entry and list it in auditedRoutes, "+
				"or give the reason in unauditedRoutes", route)
		}
	}
	for _, route := range listed {
		if !slices.Contains(routes, route) {
			t.Errorf("%s is listed, but is no route that may write", route)
		}
	}
}
