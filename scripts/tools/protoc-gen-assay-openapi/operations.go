package main

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"google.golang.org/genproto/googleapis/api/annotations"
	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

var capital = regexp.MustCompile(`\B[A-Z][a-z]`)

// tag is a section of the HTTP API.
type tag struct {
	Name        string `yaml:"name"`
	Description string `yaml:"description"`
	// Services lists the assay.v1 services that appear in this section. A service from routes.proto need not be listed,
	// because it has the same name as its tag.
	Services []string `yaml:"services,omitempty"`
}

// routedMethods returns the gRPC methods that are annotated with an HTTP route.
func routedMethods(plugin *protogen.Plugin) (all []*protogen.Method) {
	for _, file := range plugin.Files {
		for _, service := range file.Services {
			for _, method := range service.Methods {
				if proto.HasExtension(method.Desc.Options(), annotations.E_Http) {
					all = append(all, method)
				}
			}
		}
	}
	return all
}

// adjustOperations sets the tag, ID, summary, parameters and responses of each operation in the generated document. It
// also sorts the paths by tag, in the order in which overlay.yaml lists the tags.
func adjustOperations(doc node, plugin *protogen.Plugin, extra overlay) error {
	tagOf := func(method *protogen.Method) int {
		service := method.Parent.GoName
		return slices.IndexFunc(extra.Tags, func(t tag) bool {
			return t.Name == service || slices.Contains(t.Services, service)
		})
	}
	methods := routedMethods(plugin)
	slices.SortStableFunc(methods, func(a, b *protogen.Method) int { return tagOf(a) - tagOf(b) })

	schemas := doc.get("components").get("schemas")
	unused := maps.Clone(extra.Operations)
	paths := toNode(map[string]any{})
	paths.Style = 0
	for _, method := range methods {
		if tagOf(method) < 0 {
			return fmt.Errorf("%s is in no section: add it to the tags of overlay.yaml", method.Parent.GoName)
		}
		path, verb := findOperation(doc, method.Parent.GoName+"_"+method.GoName)
		paths.set(path, doc.get("paths").get(path))
		operation := paths.get(path).get(verb)

		id := strings.ToLower(method.GoName[:1]) + method.GoName[1:]
		operation.set("tags", []string{extra.Tags[tagOf(method)].Name})
		operation.set("operationId", id)
		operation.set("summary", splitWords(method.GoName, " "))
		unwrapDescription(operation)
		adjustParameters(operation, method, queryBesideBody(plugin, method), schemas, extra)
		applyOverlay(operation, method, verb, extra)
		delete(unused, id)
	}
	if len(unused) > 0 {
		return fmt.Errorf("the overlay names operations that do not exist: %v", slices.Sorted(maps.Keys(unused)))
	}
	doc.set("paths", paths)
	var tags []tag
	for _, t := range extra.Tags {
		tags = append(tags, tag{Name: t.Name, Description: t.Description})
	}
	doc.set("tags", tags)
	return nil
}

func findOperation(doc node, id string) (path, verb string) {
	for path, item := range doc.get("paths").entries() {
		for verb, operation := range item.entries() {
			if operation.get("operationId").text() == id {
				return path, verb
			}
		}
	}
	return "", ""
}

// adjustParameters makes an OpenAPI operation's parameters match the server. For example, it renames "filter.workOrder"
// to "work_order". Fields that are passed in the URL are removed from the request body's schema.
func adjustParameters(operation node, method *protogen.Method, besideBody []string, schemas node, extra overlay) {
	bodyRef := operation.get("requestBody").get("content").get("application/json").get("schema").get("$ref")
	body := schemas.get(strings.TrimPrefix(bodyRef.text(), schemaPrefix))
	parameters := operation.get("parameters").items()
	for _, name := range besideBody {
		parameter := toNode(map[string]any{"name": name, "in": "query", "required": true})
		parameter.set("schema", map[string]string{"type": "string"})
		parameters = append(parameters, parameter)
	}
	var kept []*yaml.Node
	for _, parameter := range parameters {
		// Convert the name to snake_case and drop any "filter." prefix, to match the server (httpjson.ParametersOf).
		fieldPath := parameter.get("name").text()
		name := splitWords(strings.TrimPrefix(fieldPath, "filter."), "_")
		// The server reads neither nested fields nor bytes from a URL.
		if strings.Contains(name, ".") || parameter.get("schema").get("format").text() == "bytes" {
			continue
		}
		if name == "verdicts" {
			name = "verdict"
		}
		kept = append(kept, parameter.Node)
		parameter.set("name", name)
		unwrapDescription(parameter)
		parameter.get("schema").remove("description")

		field := findField(method.Input, fieldPath)
		adjustType(parameter.get("schema"), field, schemas)
		if isRequired(field) {
			parameter.set("required", true)
		}
		parameter.merge(extra.Parameters[name])
		if body.Node != nil {
			body.get("properties").remove(fieldPath)
		}
	}
	if len(kept) > 0 {
		operation.set("parameters", node{&yaml.Node{Kind: yaml.SequenceNode, Content: kept}})
	}
}

// queryBesideBody returns the fields that a method takes as query parameters in addition to its request body. The
// method lists them in CallOptions.query. This module has no Go type for CallOptions, so the option is decoded
// dynamically from its definition in options.proto.
func queryBesideBody(plugin *protogen.Plugin, method *protogen.Method) (names []string) {
	call := dynamicpb.NewExtensionType(plugin.FilesByPath["assay/v1/options.proto"].Extensions[0].Desc)
	known := &protoregistry.Types{}
	options := &descriptorpb.MethodOptions{}
	wire, err := proto.Marshal(method.Desc.Options())
	err = errors.Join(
		err,
		known.RegisterExtension(call),
		proto.UnmarshalOptions{Resolver: known}.Unmarshal(wire, options),
	)
	if err != nil {
		plugin.Error(err)
	}
	value := options.ProtoReflect().Get(call.TypeDescriptor()).Message()
	list := value.Get(value.Descriptor().Fields().ByName("query")).List()
	for i := range list.Len() {
		names = append(names, list.Get(i).String())
	}
	return names
}

// applyOverlay adds the hand-written content of overlay.yaml to an operation: first the responses that operations
// share, and then the entry for this particular operation.
func applyOverlay(operation node, method *protogen.Method, verb string, extra overlay) {
	responses := operation.get("responses")
	responses.merge(extra.CommonResponses["all"])
	request := method.Input.Desc.Fields()
	if request.Len() > 0 || verb != "get" {
		responses.merge(extra.CommonResponses["withInput"])
	}
	if request.ByName("base") != nil {
		responses.merge(extra.CommonResponses["withBase"])
	}
	if verb != "get" {
		responses.merge(extra.CommonResponses["writing"])
	}

	generated := operation.get("parameters").items()
	patch := extra.Operations[operation.get("operationId").text()]
	for status := range patch.get("responses").entries() {
		// Remove a $ref response instead of merging into it, because OpenAPI 3.0 ignores any keys next to a $ref.
		if responses.get(status).get("$ref").Node != nil {
			responses.remove(status)
		}
	}
	operation.merge(patch)
	// If the patch has replaced the list of parameters, add the generated parameters back.
	if patch.get("parameters").Node != nil {
		for _, parameter := range generated {
			operation.get("parameters").Content = append(operation.get("parameters").Content, parameter.Node)
		}
	}
	responses.sortKeys()
}

// findField returns the field at a dotted path of JSON names.
func findField(message *protogen.Message, path string) *protogen.Field {
	name, rest, nested := strings.Cut(path, ".")
	i := slices.IndexFunc(message.Fields, func(f *protogen.Field) bool {
		return f.Desc.JSONName() == name
	})
	if nested {
		return findField(message.Fields[i].Message, rest)
	}
	return message.Fields[i]
}

func isRequired(field *protogen.Field) bool {
	behaviors, _ := proto.GetExtension(field.Desc.Options(), annotations.E_FieldBehavior).([]annotations.FieldBehavior)
	return slices.Contains(behaviors, annotations.FieldBehavior_REQUIRED)
}

// splitWords turns "pageSize" into "page_size", or "ListParts" into "List parts".
func splitWords(name, separator string) string {
	return capital.ReplaceAllStringFunc(name, func(letter string) string {
		return separator + strings.ToLower(letter)
	})
}
