package tools

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection/recipe"
)

func TestEveryKindHasSweeps(t *testing.T) {
	// The sweeps of a model need a model that was really taught.
	elsewhere := map[string]string{"model": "../../internal/teach"}
	for _, kind := range recipe.ToolKinds() {
		folder := cmp.Or(elsewhere[kind.Name], kind.Name)
		files, err := filepath.Glob(filepath.Join(folder, "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(files, func(file string) bool { return callsRunSweeps(t, file) }) {
			t.Errorf(
				`no test in the folder %s calls tooltest.RunSweeps: see "Adding a tool" in CONTRIBUTING.md`,
				folder,
			)
		}
	}
}

func callsRunSweeps(t *testing.T, path string) bool {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		if call, ok := node.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "tooltest.RunSweeps" {
			return true
		}
	}
	return false
}
