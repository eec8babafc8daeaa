// Flaky decides whether the failed tests of a stage may run once more. scripts/test.sh calls it, and test/README.md
// explains the rules.
//
//	flaky LIST RESULTS ALLOWED FOLDER
//
// LIST names the tests that may be repeated, and RESULTS has the stage's events in the format of `go test -json`.
// ALLOWED is the number of repeats that the run has left.
//
// For each failed test, flaky prints a line with three fields between tabs: the package or spec file, the test's name,
// and a new file in FOLDER with the output of the failure. If any failure must not be repeated, flaky prints only the
// reason, and exits with status 1.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/internal/testutil/crash"
)

const modulePrefix = "github.com/assay-vision/assay/"

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "test: no test is repeated, because", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 4 {
		return errors.New("the arguments are wrong. Give LIST RESULTS ALLOWED FOLDER")
	}
	list, listErr := os.ReadFile(args[0])
	events, eventsErr := os.Open(args[1])
	allowed, allowedErr := strconv.Atoi(args[2])
	if err := errors.Join(listErr, eventsErr, allowedErr); err != nil {
		return err
	}
	defer events.Close()
	failed, err := repeatable(events, strings.Split(string(list), "\n"), allowed)
	if err != nil {
		return err
	}
	for i, t := range failed {
		path := filepath.Join(args[3], fmt.Sprintf("failure-%d.txt", i))
		if err := os.WriteFile(path, []byte(t.output.String()), 0o600); err != nil {
			return err
		}
		fmt.Printf("%s\t%s\t%s\n", t.place, t.name, path)
	}
	return nil
}

// test is a top-level test with the output of its subtests. If the name is empty, it stands for a whole package.
type test struct {
	place, name string // place is a package's folder, or a spec file
	outcome     string // "pass", "skip" or "fail"; empty if the test never ended
	output      strings.Builder
}

func (t *test) String() string { return strings.TrimSpace(t.place + " " + t.name) }

// readTests returns the tests that occur in the events, sorted by place and name.
func readTests(events io.Reader) ([]*test, error) {
	tests := map[[2]string]*test{}
	for decoder := json.NewDecoder(events); decoder.More(); {
		var e struct{ Action, Package, Test, Output string }
		if err := decoder.Decode(&e); err != nil {
			return nil, fmt.Errorf("the results cannot be read: %w", err)
		}
		if e.Package == "" { // This is the compiler's output. A failed build also has an event for its package.
			continue
		}
		place, isGo := strings.CutPrefix(e.Package, modulePrefix)
		name := e.Test
		if isGo {
			name, _, _ = strings.Cut(name, "/")
		}
		key := [2]string{place, name}
		if tests[key] == nil {
			tests[key] = &test{place: place, name: name}
		}
		tests[key].output.WriteString(e.Output)
		if name == e.Test && slices.Contains([]string{"pass", "skip", "fail"}, e.Action) {
			tests[key].outcome = e.Action
		}
	}
	byName := func(a, b *test) int { return strings.Compare(a.String(), b.String()) }
	return slices.SortedFunc(maps.Values(tests), byName), nil
}

// repeatable returns the failed tests if all of them may be repeated. Otherwise the error gives the reason.
func repeatable(events io.Reader, list []string, allowed int) (failed []*test, err error) {
	tests, err := readTests(events)
	if err != nil {
		return nil, err
	}
	for _, t := range tests {
		explainsPackage := func(o *test) bool { return o.place == t.place && o.name != "" && o.outcome == "fail" }
		switch {
		case t.outcome == "pass" || t.outcome == "skip":
		case crash.InLog(t.output.String()):
			return nil, fmt.Errorf("the output of %s has a panic or a data race", t)
		case t.outcome == "":
			return nil, fmt.Errorf("%s did not run to its end", t)
		case t.name == "":
			if !slices.ContainsFunc(tests, explainsPackage) {
				return nil, fmt.Errorf("%s failed outside of a test", t)
			}
		case !slices.Contains(list, t.String()):
			return nil, fmt.Errorf("%s is not in the list of repeatable tests", t)
		default:
			failed = append(failed, t)
		}
	}
	if len(failed) == 0 {
		return nil, errors.New("the stage failed outside of a test")
	}
	if len(failed) > allowed {
		return nil, fmt.Errorf("%d failed, and this run may repeat only %d more", len(failed), allowed)
	}
	return failed, nil
}
