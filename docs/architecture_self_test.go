package docs_test

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestCheckImports gives the check itself small source trees with one fault each.
func TestCheckImports(t *testing.T) {
	const ours = `"` + module + `/`
	stub := "//go:build !gocv_specific_modules\n\npackage p\n"
	tagged := "//go:build gocv_specific_modules\n\npackage p\n"
	tests := []struct {
		name  string
		files map[string]string
		want  string // the one complaint, or "" for none
	}{
		{
			"a type from inspection",
			map[string]string{"custody/desk.go": "package p\nimport " + ours + `inspection"`},
			"",
		},
		{"own sub-folder", map[string]string{"custody/desk.go": "package p\nimport " + ours + `custody/clock"`}, ""},
		{
			"a forbidden import",
			map[string]string{"cluster/router.go": "package p\nimport " + ours + `inference"`},
			"cluster/router.go imports inference; of ours cluster may import inspection, proto",
		},
		{
			"a sub-folder with a row of its own",
			map[string]string{"cluster/router.go": "package p\nimport " + ours + `inspection/recipe"`},
			"cluster/router.go imports inspection/recipe; of ours cluster may import inspection, proto",
		},
		{
			"a sub-folder is held to its package's row",
			map[string]string{"store/sqlite/db.go": "package p\nimport " + ours + `server"`},
			"store/sqlite/db.go imports server; of ours store may import inspection",
		},
		{
			"whatever the build tags",
			map[string]string{"review/x_windows.go": "//go:build ignore\n\npackage p\nimport " + ours + `store"`},
			"review/x_windows.go imports store; of ours review may import nothing",
		},
		{
			"a package that does not exist",
			map[string]string{"utils/strings.go": "package p"},
			"utils: the folder has no import rule",
		},
		{
			"code in the root",
			map[string]string{"main.go": "package p"},
			".: the folder has no import rule",
		},

		{
			"an SQL driver outside store",
			map[string]string{"server/x.go": "package p\nimport _ \"modernc.org/sqlite\""},
			"server/x.go imports modernc.org/sqlite; outside the standard library server may import",
		},
		{
			"a guarded standard package",
			map[string]string{"custody/x.go": `package p; import "database/sql"`},
			"custody/x.go imports database/sql; outside the standard library custody may import",
		},
		{
			"below a guarded package",
			map[string]string{"custody/x.go": `package p; import "net/http/pprof"`},
			"custody/x.go imports net/http/pprof; outside the standard library custody may import",
		},
		{
			"a module whose name only begins alike",
			map[string]string{"cluster/x.go": `package p; import "github.com/hashicorp/memberlist2"`},
			"cluster/x.go imports github.com/hashicorp/memberlist2; outside",
		},
		{
			"metrics",
			map[string]string{
				"custody/x.go": `package p; import ("log/slog"; "github.com/prometheus/client_golang/prometheus")`,
			},
			"",
		},
		{
			"a logger in inspection",
			map[string]string{"inspection/x.go": `package p; import "log/slog"`},
			"inspection/x.go imports log/slog; outside the standard library inspection may import nothing",
		},

		{
			"test code is free",
			map[string]string{
				"custody/x_test.go": "package p\nimport (" + ours + "node\"\n" + ours + "store/storetest\"\n\"database/sql\")",
			},
			"",
		},
		{
			"help for tests is free",
			map[string]string{"node/nodetest/x.go": "package p\nimport " + ours + `camera/synthetic"`},
			"",
		},
		{
			"help for tests in the product",
			map[string]string{"node/x.go": "package p\nimport " + ours + `store/storetest"`},
			"node/x.go imports store/storetest, which is for tests only",
		},
		{
			"inspection's tests",
			map[string]string{
				"inspection/x_test.go": "package p\nimport (" + ours + "inspection\"\n\"pgregory.net/rapid\")",
			},
			"",
		},
		{
			"inspection's tests with a neighbour",
			map[string]string{"inspection/x_test.go": "package p\nimport " + ours + `node"`},
			"inspection/x_test.go imports node; of ours inspection may import nothing",
		},
		{
			"inspection's tests with a library",
			map[string]string{"inspection/x_test.go": `package p; import "github.com/google/go-cmp/cmp"`},
			"inspection/x_test.go imports github.com/google/go-cmp/cmp; outside",
		},

		{
			"OpenCV with tag and stub",
			map[string]string{
				"inference/imaging/x.go":    tagged + `import "gocv.io/x/gocv"`,
				"inference/imaging/stub.go": stub,
			},
			"",
		},
		{
			"OpenCV without stub",
			map[string]string{"inference/imaging/x.go": tagged + `import "gocv.io/x/gocv"`},
			"inference/imaging/x.go has no stub beside it",
		},
		{
			"OpenCV with another folder's stub",
			map[string]string{"inference/imaging/x.go": tagged + `import "gocv.io/x/gocv"`, "camera/stub.go": stub},
			"inference/imaging/x.go has no stub beside it",
		},
		{
			"OpenCV without tag",
			map[string]string{
				"inference/imaging/x.go":    `package p; import "gocv.io/x/gocv"`,
				"inference/imaging/stub.go": stub,
			},
			"inference/imaging/x.go needs a C library to compile and must say //go:build gocv_specific_modules",
		},
		{
			"OpenCV with a tag that does not demand it",
			map[string]string{
				"inference/imaging/x.go": "//go:build gocv_specific_modules || cgo\n\npackage p\n" +
					"import \"gocv.io/x/gocv\"",
				"inference/imaging/stub.go": stub,
			},
			"inference/imaging/x.go needs a C library",
		},
		{
			"OpenCV in a test without tag",
			map[string]string{"inference/imaging/x_test.go": `package p; import "gocv.io/x/gocv"`},
			"inference/imaging/x_test.go needs a C library",
		},
		{
			"cgo that links",
			map[string]string{
				"inference/imaging/x.go":    "package p\n\n// #cgo pkg-config: libturbojpeg\nimport \"C\"",
				"inference/imaging/stub.go": stub,
			},
			"inference/imaging/x.go needs a C library",
		},
		{
			"cgo that links nothing",
			map[string]string{"inference/ort/x.go": "package p\n\n// #include <stdlib.h>\nimport \"C\""},
			"",
		},
		{
			"cgo elsewhere",
			map[string]string{"store/x.go": `package p; import "C"`},
			"store/x.go imports C; outside the standard library store may import",
		},

		{
			"not this module's",
			map[string]string{
				"testdata/x.go": "package p\nimport " + ours + `node"`,
				"tools/go.mod":  "",
				"tools/x.go":    "package p",
				".tools/x.go":   "package p",
			},
			"",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			fsys := fstest.MapFS{}
			for name, text := range tt.files {
				fsys[name] = &fstest.MapFile{Data: []byte(text)}
			}
			got, err := checkImports(fsys, importRules)
			if err != nil {
				t.Fatal(err)
			}
			if tt.want == "" && len(got) > 0 ||
				tt.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], tt.want)) {
				t.Errorf("got complaints %q, want %q", got, tt.want)
			}
		})
	}
}

func TestCheckImportsRefusesWhatItCannotRead(t *testing.T) {
	fsys := fstest.MapFS{"custody/desk.go": &fstest.MapFile{Data: []byte("no Go at all")}}
	if _, err := checkImports(fsys, importRules); err == nil {
		t.Error("got no error for a file that does not parse, want one")
	}
}

// TestImportRulesAreConsistent finds the misspelt name in the table, which would only look like a missing permission.
func TestImportRulesAreConsistent(t *testing.T) {
	var names []string
	for _, r := range importRules {
		if slices.Contains(names, r.path) {
			t.Errorf("got two rows for %s, want one", r.path)
		}
		names = append(names, r.path)
	}
	for _, r := range importRules {
		for _, name := range r.internal {
			if !slices.Contains(names, name) {
				t.Errorf("%s may import %s, want a package that has a row", r.path, name)
			}
		}
	}
	for _, name := range strict {
		if !slices.Contains(names, name) {
			t.Errorf("strict names %s, want a package that has a row", name)
		}
	}
	for name := range testsOf {
		if !slices.Contains(names, name) {
			t.Errorf("testsOf names %s, want a package that has a row", name)
		}
	}
}

// Neither a test's import nor that of a sub-folder with its own rule counts as a use.
func TestUnusedPermissions(t *testing.T) {
	rules := []importRule{
		{path: "a", internal: []string{"b", "b/sub"}, external: []string{"example.com/used", "example.com/tested"}},
		{path: "b"},
		{path: "b/sub"},
	}
	got, err := unusedPermissions(fstest.MapFS{
		"a/x.go":      {Data: []byte(`package a; import ("example.com/used/below"; "` + module + `/b/sub")`)},
		"a/x_test.go": {Data: []byte(`package a; import "example.com/tested"`)},
	}, rules)
	want := []string{
		"a does not import b: remove the permission",
		"a does not import example.com/tested: remove the permission",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
