package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/genproto/googleapis/api/annotations"
	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/proto"
)

const restPackage = "assay.rest.v1"

var capital = regexp.MustCompile(`\B[A-Z]`)

// services returns the sections of the HTTP API, in the order of routes.proto.
func services(plugin *protogen.Plugin) (all []*protogen.Service) {
	for _, file := range plugin.Files {
		if file.Desc.Package() == restPackage {
			all = append(all, file.Services...)
		}
	}
	return all
}

// adjustOperations adjusts each operation, and puts tags and paths in the order of routes.proto.
func adjustOperations(doc node, plugin *protogen.Plugin, extra overlay) error {
	schemas := doc.get("components").get("schemas")
	unused := maps.Clone(extra.Operations)
	paths := toNode(map[string]any{})
	paths.Style = 0
	var tags []map[string]string
	for _, service := range services(plugin) {
		tags = append(tags, map[string]string{
			"name":        service.GoName,
			"description": unwrap(string(service.Comments.Leading)),
		})
		for _, method := range service.Methods {
			path, verb := findOperation(doc, service.GoName+"_"+method.GoName)
			if path == "" {
				return fmt.Errorf("%s has no route: add the option google.api.http", method.GoName)
			}
			paths.set(path, doc.get("paths").get(path))
			operation := paths.get(path).get(verb)

			id := strings.ToLower(method.GoName[:1]) + method.GoName[1:]
			operation.set("operationId", id)
			operation.set("summary", splitWords(method.GoName, " "))
			unwrapDescription(operation)
			adjustParameters(operation, method, schemas, extra)
			applyOverlay(operation, path, verb, extra)
			delete(unused, id)
		}
	}
	if len(unused) > 0 {
		return fmt.Errorf("the overlay names operations that do not exist: %v", slices.Sorted(maps.Keys(unused)))
	}
	doc.set("paths", paths)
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

// adjustParameters gives the query parameters their names, and removes from the body what the URL holds.
func adjustParameters(operation node, method *protogen.Method, schemas node, extra overlay) {
	bodyRef := operation.get("requestBody").get("content").get("application/json").get("schema").get("$ref")
	body := schemas.get(strings.TrimPrefix(bodyRef.text(), schemaPrefix))
	for _, parameter := range operation.get("parameters").items() {
		fieldPath := parameter.get("name").text()
		name := splitWords(strings.TrimPrefix(fieldPath, "filter."), "_")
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
}

// applyOverlay adds the common responses, and merges the overlay's own entry for the operation.
func applyOverlay(operation node, path, verb string, extra overlay) {
	responses := operation.get("responses")
	responses.merge(extra.CommonResponses["all"])
	if strings.Contains(path, "{") {
		responses.merge(extra.CommonResponses["withPathParameter"])
	}
	if verb != "get" {
		responses.merge(extra.CommonResponses["writing"])
	}

	generated := operation.get("parameters").items()
	patch := extra.Operations[operation.get("operationId").text()]
	operation.merge(patch)
	if patch.get("parameters").Node != nil { // these add to the generated ones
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
