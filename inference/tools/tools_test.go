package tools

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection/recipe"
)

func TestEveryKindHasSweeps(t *testing.T) {
	// Each kind of tool needs a sweep, which is a test with defects of increasing size. The sweeps for the kind "model"
	// are in package train, because they need a trained model.
	elsewhere := map[string]string{"model": "../../internal/teach/train"}
	for _, kind := range recipe.ToolKinds() {
		folder := cmp.Or(elsewhere[kind.Name], strings.ReplaceAll(kind.Name, "_", ""))
		files, err := filepath.Glob(filepath.Join(folder, "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(files, func(file string) bool { return callsRunSweeps(t, file) }) {
			t.Errorf(
				`no test in the folder %s calls tooltest.RunSweeps: see inference/tools/README.md`,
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

func TestOnlyARecipeWithAModelHasSpotChecks(t *testing.T) {
	const head = "name: r\nbudget: 1s\nspot_check: 1/20\nimage: {size: [64, 64]}\n" +
		"regions: [{name: a, tool: a, box: [0, 0, 64, 64]}]\n"
	for _, c := range []struct {
		name, tool string
		want       int
	}{
		{name: "model", tool: "{model: m, classes: {'*': {review_at: 0.5}}}", want: 20},
		{name: "brightness", tool: "{brightness: {min: 10, max: 200}}", want: 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, err := recipe.Parse("r.yaml", []byte(head+"tools: {a: "+c.tool+"}\n"), nil)
			if err != nil {
				t.Fatal(err)
			}
			if r.SpotCheckEvery != c.want {
				t.Errorf("SpotCheckEvery = %d, want %d", r.SpotCheckEvery, c.want)
			}
		})
	}
}
