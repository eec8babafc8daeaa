package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// rules gives each call's required right and scope. The server does not start if a call is missing or listed twice.
var rules = ruleTable{
	{access.Public, scopeShared}: {
		// the node's own health; for recipes see api.HealthService
		"/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch",
		"GET /healthz", "GET /startedz", "GET /readyz", // without reasons
		"GET /", "GET /v1/", // the page without its data
		"GET /openapi.yaml", "GET /docs/",
		"POST /v1/login", "POST /v1/logout",
		"GET /v1/first-admin", "POST /v1/first-admin", // the link's token is the credential
		"POST /v1/password", "/assay.v1.AccessService/ChangePassword", // the old password is the credential
		"/inference.GRPCInferenceService/ServerLive", "/inference.GRPCInferenceService/ServerReady",
		"GET /v2/health/live", "GET /v2/health/ready",
	},
	{access.Inspect, scopeLine}: {"/assay.v1.InspectionService/Inspect", "/assay.v1.AgentService/Attach"},
	{access.Observe, scopeLine}: {
		"/assay.v1.AlarmService/ListAlarms",
		"/assay.v1.AlarmService/ListAlarmEvents",
		"/assay.v1.StationService/ListHolders",
		"/assay.v1.HandshakeService/ListArmedStations",
		"GET /v1/alarms",
		"GET /v1/alarms/events",
		"/assay.v1.AlarmService/GetAlarmRules", "GET /v1/alarms/rules",
	},
	{access.Observe, scopeShared}: {
		"/grpc.health.v1.Health/List",
		"/assay.v1.NodeService/GetStatus", "/assay.v1.ClusterService/ListMembers",
		"GET /v1/members", "GET /v1/status",
		"/assay.v1.NodeService/ListNodes", "GET /v1/nodes",
	},
	{access.Observe, scopeNode}:         {"GET /metrics"},
	{access.Authenticated, scopeShared}: {"GET /v1/me"},
	{access.Authenticated, scopeLine}:   {"GET /v1/job", "/assay.v1.JobService/GetJob"},
	{access.Read, scopeLine}: {
		"/assay.v1.ExportService/Export",
		"GET /v1/export/{table}",
		"/assay.v1.ThresholdService/GetScores",
		"GET /v1/recipes/{name}/scores",
		"/assay.v1.TestSetService/ListTestSets", "GET /v1/testsets",
		"/assay.v1.TestSetService/GetTestSet", "GET /v1/testsets/{name}",
		"GET /v1/testsets/{name}/items/{id}/image",
		"GET /v1/testsets/{name}/items/{id}/view",
		"GET /v1/testsets/{name}/items/{id}/tiles/{level}/{place}",
		"/assay.v1.ResultService/GetResult",
		"/assay.v1.ResultService/ListResults",
		"/assay.v1.ResultService/WatchResults",
		"/assay.v1.PartService/GetPart",
		"/assay.v1.PartService/ListParts",
		"/assay.v1.PartService/WatchParts",
		"/assay.v1.PartService/CheckInterlock",
		"/assay.v1.HandshakeService/WatchHandshake",
		"GET /v1/results",
		"GET /v1/results/{id}",
		"GET /v1/results/{id}/image",
		"GET /v1/results/{id}/png",
		"GET /v1/results/{id}/heatmap",
		"GET /v1/results/watch",
		"GET /v1/results/{id}/taught",
		"GET /v1/results/{id}/taught/{key}/view",
		"GET /v1/results/{id}/view",
		"GET /v1/results/{id}/tiles/{level}/{place}",
		"GET /v1/parts",
		"GET /v1/parts/changes",
		"GET /v1/parts/{id}",
		"GET /v1/interlock",
		"/assay.v1.SetupService/ListStations", "GET /v1/stations",
		"/assay.v1.SetupService/ListSetupFrames", "GET /v1/stations/frames",
		"GET /v1/stats",
		"GET /v1/agents", "GET /v1/agents/{id}/cameras/{name}/preview", "GET /v1/agents/{id}/cameras/{name}/settings",
		"/assay.v1.ChallengeService/ListChallenges", "GET /v1/challenges",
		"/assay.v1.ChallengeService/ListChallengeEvents", "GET /v1/challenges/events",
		"/assay.v1.ContainmentService/ListContainments", "GET /v1/containments",
		"/assay.v1.ContainmentService/GetContainment", "GET /v1/containments/{id}",
		"/assay.v1.ContainmentService/ListContainmentItems", "GET /v1/containments/{id}/items",
	},
	{access.Read, scopeNode}: {
		"/assay.v1.PartService/ListDeliveries", "GET /v1/deliveries", // a webhook carries the parts of all lines
		"/assay.v1.ReplayService/GetReplay", "GET /v1/replays/{id}",
		"/assay.v1.ReplayService/ListReplays", "GET /v1/replays",
		"/assay.v1.ReplayService/ListReplayImages", "GET /v1/replays/{id}/images",
		"GET /v1/replays/{id}/images/{result}", "GET /v1/replays/{id}/images/{result}/view",
		"/assay.v1.DraftService/CheckDraft", "GET /v1/drafts/{id}/check", // it reads reports
	},
	{access.Read, scopeShared}: {
		"/assay.v1.AccessService/CheckUser", // it tells no more than a login does
		"/assay.v1.RecipeService/ListRecipes",
		"/assay.v1.RecipeService/GetRecipe",
		"/assay.v1.RecipeService/ListRecipeRevisions",
		"/assay.v1.RecipeService/ExportRecipe",
		"/assay.v1.ModelService/ListModels",
		"/assay.v1.ModelService/GetModel", "GET /v1/models/{name}/versions/{version}",
		"/assay.v1.ModelService/ListActivations",
		"/assay.v1.DraftService/ListDrafts", "GET /v1/drafts",
		"/assay.v1.DraftService/GetDraft", "GET /v1/drafts/{id}",
		"GET /v1/models",
		"GET /v1/activations",
		"GET /v1/recipes", "GET /v1/templates/{sha256}",
		"GET /v1/recipes/revisions", "GET /v1/recipes/{name}/revisions",
		"GET /v1/recipes/{name}/revisions/{revision}",
		"GET /v1/recipes/{name}/revisions/{revision}/references/{key}",
		"GET /v1/recipes/{name}/revisions/{revision}/references/{key}/view",
		"GET /v1/recipes/{name}/revisions/{revision}/references/{key}/tiles/{level}/{place}",
	},
	{access.Decide, scopeLine}: {
		"/assay.v1.ResultService/RecordDispositions", "POST /v1/results/{id}/dispositions",
		"/assay.v1.PartService/RecordPartDispositions", "POST /v1/parts/{id}/dispositions",
		"PUT /v1/results/{id}/claim", "DELETE /v1/results/{id}/claim",
		"POST /v1/bulk-decisions/{id}", "DELETE /v1/bulk-decisions/{id}",
		"/assay.v1.AlarmService/AcknowledgeAlarms", "POST /v1/alarms/acknowledge",
	},
	{access.Manage, scopeLine}: {
		"/assay.v1.ChallengeService/ResumeStation", "POST /v1/challenges/resume",
		"/assay.v1.ChallengeService/FreeSuspects", "POST /v1/challenges/free",
		"GET /v1/agents/{id}/devices", "POST /v1/agents/{id}/cameras", "POST /v1/agents/{id}/cameras/{name}/settings",
		"POST /v1/agents/{id}/cameras/{name}/trigger", "POST /v1/agents/{id}/cameras/{name}/remove",
		"/assay.v1.SetupService/CreateStation", "POST /v1/stations",
		"/assay.v1.SetupService/SetStationMode", "POST /v1/stations/mode",
		"/assay.v1.SetupService/RemoveStation", "POST /v1/stations/remove",
		"/assay.v1.ContainmentService/CreateContainment", "POST /v1/containments",
		"/assay.v1.ContainmentService/ApplyContainment", "POST /v1/containments/{id}/apply",
		"/assay.v1.ContainmentService/UndoContainment", "POST /v1/containments/{id}/undo",
		"/assay.v1.AlarmService/ForgetCamera", "POST /v1/alarms/forget-camera",
	},
	{access.Repair, scopeLine}: {"/assay.v1.PartService/RecordRepair", "POST /v1/repairs"},
	{access.Dispatch, scopeLine}: {
		"/assay.v1.JobService/SetJob",
		"PUT /v1/job",
		"/assay.v1.HandshakeService/SelectProduct",
	},
	{access.Assign, scopeLine}: {
		"/assay.v1.ConveyorService/ReportWaiting",
		"/assay.v1.PartService/SetSerial", "POST /v1/parts/{id}/serial",
		"/assay.v1.StationService/Arm",
		"/assay.v1.HandshakeService/WriteHandshake",
	},
	{access.Assign, scopeShared}: {"/assay.v1.HandshakeService/ReportEviction"},
	{access.Assign, scopeNode}:   {"/assay.v1.PartService/Redeliver", "POST /v1/deliveries/redeliver"},
	{access.Manage, scopeNode}: {
		"/assay.v1.ThresholdService/SaveThresholds",
		"POST /v1/recipes/{name}/thresholds",
		"/assay.v1.RecipeService/ApplyRecipe", "POST /v1/recipes",
		"/assay.v1.RecipeService/RollbackRecipe", "POST /v1/recipes/{name}/rollback",
		"/assay.v1.RecipeService/RetireRecipe", "POST /v1/recipes/{name}/retire",
		"/assay.v1.DraftService/SaveDraft", "POST /v1/drafts",
		"/assay.v1.DraftService/DiscardDraft", "POST /v1/drafts/{id}/discard",
		"/assay.v1.DraftService/ReleaseDraft", "POST /v1/drafts/{id}/release",
		"/assay.v1.ReplayService/StartReplay", "POST /v1/replays",
		"/assay.v1.ReplayService/CancelReplay", "POST /v1/replays/{id}/cancel",
		"/assay.v1.TestSetService/AddTestResults", "POST /v1/testsets/{name}/results",
		"/assay.v1.TestSetService/AddTestFiles", "POST /v1/testsets/{name}/files",
		"/assay.v1.TestSetService/RemoveTestItems", "POST /v1/testsets/{name}/remove",
		"/assay.v1.TestSetService/DeleteTestSet", "POST /v1/testsets/{name}/delete",
		"/assay.v1.ProductService/ListProducts",
		"/assay.v1.ProductService/Learn",
		"/assay.v1.ProductService/LearnFromFiles",
		"/assay.v1.ProductService/ActivateProposal",
		"POST /v1/recipes/check", "POST /v1/recipes/teach", "POST /v1/try",
		"GET /v1/products",
		"POST /v1/products",
		"GET /v1/sample/{kind}/{number}",
		"POST /v1/products/{name}/learn",
		"POST /v1/products/{name}/activate",
		"/assay.v1.AlarmService/SetAlarmRules", "POST /v1/alarms/rules",
		"/assay.v1.ModelService/ProfileModel",
		"/assay.v1.ModelService/PushModel", "PUT /v1/models/{name}/versions/{version}",
		"POST /v1/models/{name}/import",
		"/assay.v1.ModelService/ActivateModel",
		"/assay.v1.ModelService/RollbackModel",
		"/assay.v1.ModelService/RemoveModel",
		"POST /v1/models/{name}/activate",
		"POST /v1/models/{name}/rollback",
		"DELETE /v1/models/{name}/versions/{version}",
	},
	{access.Audit, scopeNode}: {
		"/assay.v1.AuditService/ListAuditEntries", "GET /v1/audit",
		"/assay.v1.AuditService/GetAuditEntry", "GET /v1/audit/entries/{seq}",
		"/assay.v1.AuditService/VerifyAudit", "GET /v1/audit/verify",
		"/assay.v1.AuditService/ExportAudit", "GET /v1/audit/export",
	},
	{access.Peer, scopeNode}: {
		"/assay.v1.HolderService/ForwardArm",
		"/assay.v1.HolderService/ForwardModbus",
		"/assay.v1.HandshakeHolderService/ForwardWatch",
		"/assay.v1.HandshakeHolderService/ForwardWrite",
		"/assay.v1.HandshakeHolderService/ForwardSelect",
		"/assay.v1.AgentService/ListAttachedAgents", "/assay.v1.AgentService/ForwardCommand",
		"/assay.v1.HolderService/GetHandshake",
		"/assay.v1.PeerService/Write",
		"/assay.v1.PeerService/Judge",
		"/assay.v1.PeerService/FetchModelFile",
		"/assay.v1.PeerService/WarmModel",
		"/assay.v1.PeerService/GetDatabaseContact",
		"/assay.v1.PeerService/FindUnrecorded",
	},
	{access.RunModels, scopeNode}: {
		"/inference.GRPCInferenceService/ServerMetadata",
		"/inference.GRPCInferenceService/ModelReady",
		"/inference.GRPCInferenceService/ModelMetadata",
		"/inference.GRPCInferenceService/ModelConfig",
		"/inference.GRPCInferenceService/ModelInfer",
		"GET /v2",
		"GET /v2/",
		"POST /v2/",
		"GET /v2/models/{name}",
		"GET /v2/models/{name}/config",
		"GET /v2/models/{name}/ready",
		"POST /v2/models/{name}/infer",
		"GET /v2/models/{name}/versions/{version}",
		"GET /v2/models/{name}/versions/{version}/config",
		"GET /v2/models/{name}/versions/{version}/ready",
		"POST /v2/models/{name}/versions/{version}/infer",
	},
	{access.Maintain, scopeNode}: {
		"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
		"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
		"GET /debug/pprof/",
		"GET /debug/pprof/profile",
		"GET /debug/pprof/trace",
	},
	{access.Administer, scopeNode}: {
		"/assay.v1.AccessService/CreateKey", "POST /v1/keys",
		"/assay.v1.AccessService/ListKeys", "GET /v1/keys",
		"/assay.v1.AccessService/RevokeKey", "POST /v1/keys/revoke",
		"/assay.v1.AccessService/CreateAccount", "POST /v1/accounts",
		"/assay.v1.AccessService/ListAccounts", "GET /v1/accounts",
		"/assay.v1.AccessService/RemoveAccount", "POST /v1/accounts/remove",
		"/assay.v1.AccessService/Invite",
		"/assay.v1.ClusterService/Forget",
		"/assay.v1.PartService/ReleaseParts",
		"POST /v1/releases",
		// A consumer makes every node read the files, and write to the folder, that it names.
		"/assay.v1.SettingsService/GetSettings", "GET /v1/settings",
		"/assay.v1.SettingsService/ListSettingsRevisions", "GET /v1/settings/revisions",
		"/assay.v1.SettingsService/ApplySettings", "POST /v1/settings",
		"/assay.v1.SettingsService/RollbackSettings", "POST /v1/settings/rollback",
		"/assay.v1.CertificateService/ListCertificates",
		"/assay.v1.CertificateService/IssueCertificate",
		"/assay.v1.CertificateService/RevokeCertificate",
		"/assay.v1.CertificateService/ReplaceCA",
	},
	{access.Join, scopeNode}: {"/assay.v1.AccessService/JoinCluster"},
}

// scope says what a call means to a credential that is limited to lines.
type scope uint8

const (
	scopeNode   scope = iota // it affects or shows all lines, and is refused
	scopeLine                // its handler confines it to the caller's lines, see api/scope.go
	scopeShared              // node-wide, but only reads what every line needs, such as recipes, or warns
)

type rule struct {
	right access.Right
	scope scope
}

// check returns ErrUnauthenticated or ErrForbidden if the rule does not admit the caller.
func (r rule) check(who access.Principal) error {
	if err := who.Check(r.right); err != nil {
		return err
	}
	if r.scope == scopeNode && len(who.Lines) > 0 {
		return fmt.Errorf(
			"%w: this call concerns all lines of the node, and the credential of %s is limited to %s: "+
				"use one made without --line",
			inspection.ErrForbidden,
			who.Name,
			strings.Join(who.Lines, ", "),
		)
	}
	return nil
}

// ruleTable lists calls by their rule: gRPC's by their full name, HTTP's by their pattern.
type ruleTable map[rule][]string

// byCall returns the rule of each call.
func (t ruleTable) byCall() map[string]rule {
	byCall := map[string]rule{}
	for rule, calls := range t {
		for _, call := range calls {
			if _, duplicate := byCall[call]; duplicate {
				panic("server: rules has " + call + " twice")
			}
			byCall[call] = rule
		}
	}
	return byCall
}

// Routes returns every call that a server can answer, sorted: gRPC's by their full name, HTTP's by their pattern.
func Routes() []string { return slices.Sorted(maps.Keys(rules.byCall())) }

// Requires returns the right that one of Routes needs, and whether it refuses a credential that is limited to lines.
func Requires(call string) (right access.Right, allLines, ok bool) {
	r, ok := rules.byCall()[call]
	return r.right, r.scope == scopeNode, ok
}

// checkRules returns an error that names the calls without a rule.
func checkRules(routes []string) error {
	known := rules.byCall()
	calls := slices.DeleteFunc(slices.Clone(routes), func(call string) bool {
		_, ok := known[call]
		return ok
	})
	if len(calls) == 0 {
		return nil
	}
	slices.Sort(calls)
	return fmt.Errorf(
		"%w: there is no access rule for %s: add a rule in internal/server/rules.go",
		inspection.ErrInvalid,
		strings.Join(calls, ", "),
	)
}
