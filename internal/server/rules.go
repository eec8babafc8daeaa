package server

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/httpjson"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// listedRules contains the access rules that are not declared in a .proto file. It covers hand-written HTTP routes and
// third-party gRPC services. It also covers InspectionService, because camera clients import its .proto file. The
// server refuses to start unless every call has exactly one rule.
var listedRules = map[rule][]string{
	{right: access.Public, scope: scopeShared}: {
		// Anyone may ask for the health of the node. If a request asks about a recipe instead, api.HealthService checks
		// the caller's rights itself.
		"/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch",
		"GET /healthz", "GET /startedz", "GET /readyz", // anonymous callers get no details
		"GET /", "GET /v1/", // the console's static files
		"GET /openapi.yaml", "GET /docs/",
		"POST /v1/login", "POST /v1/logout",
		// The token in the one-time setup link protects the creation of the first account.
		"GET /v1/first-admin", "POST /v1/first-admin",
		"POST /v1/password", // the old password is the credential
		"/inference.GRPCInferenceService/ServerLive", "/inference.GRPCInferenceService/ServerReady",
		"GET /v2/health/live", "GET /v2/health/ready",
	},
	{right: access.Inspect, scope: scopeLine}: {
		"/assay.v1.InspectionService/Inspect",
		"/assay.v1.InspectionService/InspectImage",
		"POST /v1/inspect",
	},
	{right: access.Observe, scope: scopeShared}:                        {"/grpc.health.v1.Health/List"},
	{right: access.Observe, scope: scopeNode}:                          {"GET /metrics"},
	{right: access.Authenticated, scope: scopeShared}:                  {"GET /v1/me"},
	{right: access.AskInterlock, scope: scopeLine, lineCritical: true}: {"GET /v1/interlock"},
	{right: access.Read, scope: scopeLine}: {
		"GET /v1/export/{table}",
		"GET /v1/testsets/{name}/items/{id}/image",
		"GET /v1/testsets/{name}/items/{id}/png",
		"GET /v1/testsets/{name}/items/{id}/view",
		"GET /v1/testsets/{name}/items/{id}/tiles/{level}/{place}",
		"GET /v1/results/{id}/image",
		"GET /v1/results/{id}/png",
		"GET /v1/results/{id}/marked",
		"GET /v1/results/{id}/heatmap",
		"GET /v1/results/watch",
		"GET /v1/results/{id}/taught/{key}/view",
		"GET /v1/results/{id}/view",
		"GET /v1/results/{id}/tiles/{level}/{place}",
		"GET /v1/stats",
		"GET /v1/studies/{id}/samples/{result}/view",
	},
	{right: access.Read, scope: scopeNode}: {
		"GET /v1/replays/{id}/images/{result}",
		"GET /v1/replays/{id}/images/{result}/view",
	},
	{right: access.Read, scope: scopeShared}: {
		"GET /v1/templates/{sha256}",
		"GET /v1/recipes/{name}/revisions/{revision}/references/{key}",
		"GET /v1/recipes/{name}/revisions/{revision}/references/{key}/view",
		"GET /v1/recipes/{name}/revisions/{revision}/references/{key}/tiles/{level}/{place}",
	},
	{right: access.Manage, scope: scopeNode}: {
		"POST /v1/recipes",
		"POST /v1/drafts",
		"POST /v1/testsets/{name}/files",
		"POST /v1/recipes/check",
		"POST /v1/collections/{recipe}/teach",
		"POST /v1/collections/{recipe}/first-recipe",
		"POST /v1/try",
		"POST /v1/images/png",
		"POST /v1/part-box",
		"POST /v1/belt-videos",
		"POST /v1/recipes/fit",
		"POST /v1/recipes/limits",
		"POST /v1/unfinished-products/{name}",
		"GET /v1/sample/{kind}/{number}",
		"PUT /v1/models/{name}/versions/{version}",
		"POST /v1/models/{name}/import",
		"POST /v1/models/golden",
		"GET /v1/recipes/{name}/archive",
		"POST /v1/recipes/import",
	},
	{right: access.Administer, scope: scopeNode}: {"GET /v1/backup", "POST /v1/addons"},
	{right: access.Audit, scope: scopeNode}: {
		"GET /v1/audit/export",
	},
	{right: access.RunModels, scope: scopeNode}: {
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
	{right: access.Maintain, scope: scopeNode}: {
		"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
		"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
		"GET /debug/pprof/",
		"GET /debug/pprof/profile",
		"GET /debug/pprof/trace",
	},
}

// These are short names for the scopes in options.proto. A scope says whether a call concerns the whole node, one
// production line, or data shared by all lines. The code in api/scope.go enforces scopeLine.
const (
	scopeNode   = assayv1.Scope_SCOPE_NODE
	scopeLine   = assayv1.Scope_SCOPE_LINE
	scopeShared = assayv1.Scope_SCOPE_SHARED
)

var declaredRights = map[assayv1.Right]access.Right{
	assayv1.Right_RIGHT_ADMINISTER:    access.Administer,
	assayv1.Right_RIGHT_INSPECT:       access.Inspect,
	assayv1.Right_RIGHT_OBSERVE:       access.Observe,
	assayv1.Right_RIGHT_READ:          access.Read,
	assayv1.Right_RIGHT_ASK_INTERLOCK: access.AskInterlock,
	assayv1.Right_RIGHT_DECIDE:        access.Decide,
	assayv1.Right_RIGHT_REPAIR:        access.Repair,
	assayv1.Right_RIGHT_ASSIGN:        access.Assign,
	assayv1.Right_RIGHT_DISPATCH:      access.Dispatch,
	assayv1.Right_RIGHT_MANAGE:        access.Manage,
	assayv1.Right_RIGHT_AUDIT:         access.Audit,
	assayv1.Right_RIGHT_PEER:          access.Peer,
	assayv1.Right_RIGHT_JOIN:          access.Join,
	assayv1.Right_RIGHT_AUTHENTICATED: access.Authenticated,
	assayv1.Right_RIGHT_PUBLIC:        access.Public,
}

type rule struct {
	right        access.Right
	scope        assayv1.Scope
	lineCritical bool   // a production line waits for this call's answer
	grpcMethod   string // grpcMethod names the gRPC method behind an HTTP route. It is empty if there is none.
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

// rules returns all access rules, keyed by full gRPC method name or HTTP pattern.
var rules = sync.OnceValue(func() map[string]rule {
	byCall := map[string]rule{}
	add := func(call string, r rule) {
		if _, duplicate := byCall[call]; duplicate {
			panic("server: " + call + " has two rules")
		}
		byCall[call] = r
	}
	for r, calls := range listedRules {
		for _, call := range calls {
			add(call, r)
		}
	}
	for _, method := range declaredMethods() {
		options, _ := pb.GetExtension(method.Options(), assayv1.E_Call).(*assayv1.CallOptions)
		right, ok := declaredRights[options.GetRight()]
		if !ok {
			continue
		}
		r := rule{right: right, scope: options.GetScope(), lineCritical: options.GetLineCritical()}
		add(fullName(method), r)
		if route, ok := httpjson.RouteOf(method); ok {
			r.grpcMethod = fullName(method)
			add(route.Pattern, r)
		}
	}
	return byCall
})

// declaredMethods returns all gRPC methods in the protobuf package assay.v1.
func declaredMethods() (methods []protoreflect.MethodDescriptor) {
	protoregistry.GlobalFiles.RangeFilesByPackage("assay.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				methods = append(methods, service.Methods().Get(j))
			}
		}
		return true
	})
	return methods
}

func fullName(method protoreflect.MethodDescriptor) string {
	return fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name())
}

// Routes returns the sorted gRPC method names and HTTP patterns of all calls that a server can answer.
func Routes() []string { return slices.Sorted(maps.Keys(rules())) }

// CallOf returns the name of the gRPC method behind an HTTP route. If there is no such method, it returns the route
// unchanged.
func CallOf(route string) string { return cmp.Or(rules()[route].grpcMethod, route) }

// Requires returns the right that a route needs, and whether the caller must have access to all production lines.
func Requires(call string) (right access.Right, allLines, ok bool) {
	r, ok := rules()[call]
	return r.right, r.scope == scopeNode, ok
}

// checkRules verifies that every route has an access rule. The error lists the routes that have none.
func checkRules(routes []string) error {
	known := rules()
	calls := slices.DeleteFunc(slices.Clone(routes), func(call string) bool {
		_, ok := known[call]
		return ok
	})
	if len(calls) == 0 {
		return nil
	}
	slices.Sort(calls)
	return fmt.Errorf(
		"%w: there is no access rule for %s: give it the option (call), or list it in internal/server/rules.go",
		inspection.ErrInvalid, strings.Join(calls, ", "),
	)
}
