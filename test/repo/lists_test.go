package repo_test

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// listedTests returns the lines of a list such as test/ci.txt, without comments and empty lines.
func listedTests(t *testing.T, list string) []string {
	t.Helper()
	return slices.DeleteFunc(strings.Split(read(t, list), "\n"), func(line string) bool {
		return line == "" || line[0] == '#'
	})
}

// A test that is renamed must not drop out of CI unnoticed.
func TestListedTestsExist(t *testing.T) {
	all := files(t)
	for _, list := range []string{"test/ci.txt", "test/repeatable.txt"} {
		for _, line := range listedTests(t, list) {
			place, name, _ := strings.Cut(line, " ")
			declares := func(file string) bool {
				if file == place {
					return hasTitles(read(t, file), strings.Split(name, " › "))
				}
				return path.Dir(file) == place && strings.HasSuffix(file, "_test.go") &&
					(name == "" || strings.Contains(read(t, file), "\nfunc "+name+"("))
			}
			if !slices.ContainsFunc(all, declares) {
				t.Errorf("%s: there is no test %q. Correct that line", list, line)
			}
		}
	}
}

func hasTitles(spec string, titles []string) bool {
	return !slices.ContainsFunc(titles, func(title string) bool {
		return !strings.Contains(spec, "'"+title+"'") && !strings.Contains(spec, `"`+title+`"`)
	})
}

// Names cannot show everything that a test checks, so this catches only the obvious mistakes.
func TestCriticalTestsAreNeverRepeated(t *testing.T) {
	allowed := regexp.MustCompile(`^(test/e2e/(cli|node|teach|gpu)|web/e2e/\S+) .`)
	critical := regexp.MustCompile(
		`(?i)simulation|interlock|fsync|loses ?no|backup|restore|access\b|credential|login|viewer`,
	)
	for _, line := range listedTests(t, "test/repeatable.txt") {
		if !allowed.MatchString(line) || critical.MatchString(line) {
			t.Errorf("%q must not be repeated. Remove it from test/repeatable.txt, and mend the test", line)
		}
	}
}

func TestNightlyWorkflowRunsEveryPart(t *testing.T) {
	var parts []string
	for _, m := range regexp.MustCompile(`\npart_(\w+)\(\) \{ # `).FindAllStringSubmatch(read(t, "scripts/test.sh"), -1) {
		parts = append(parts, m[1])
	}
	if want := "part: [" + strings.Join(
		parts,
		", ",
	) + "]"; !strings.Contains(
		read(t, ".github/workflows/nightly.yaml"),
		want,
	) {
		t.Errorf("the nightly workflow has other parts than scripts/test.sh. Write there: %s", want)
	}
}

// scripts/test.sh skips the slow tests by one pattern of names for all packages. A quick test with the name of a slow one
// would therefore leave CI unnoticed.
func TestNoQuickTestHasTheNameOfASlowOne(t *testing.T) {
	rule := regexp.MustCompile(`(?m)^not_quick\(\) .*tests_matching '([^']+)'`).
		FindStringSubmatch(read(t, "scripts/test.sh"))
	if rule == nil {
		t.Fatal("scripts/test.sh no longer has the function not_quick. Correct this test")
	}
	isSlow := regexp.MustCompile(rule[1])
	declaration := regexp.MustCompile(`^func ((Test|Fuzz|Example)\w*)\(`)
	quick, slow := map[string]string{}, map[string]string{}
	for _, file := range files(t) {
		if !strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "test/e2e/") {
			continue
		}
		for source := range strings.SplitSeq(read(t, file), "\nfunc ") {
			source = "func " + source
			switch m := declaration.FindStringSubmatch(source); {
			case m == nil || m[1] == "TestMain":
			case isSlow.MatchString(source):
				slow[m[1]] = file
			default:
				quick[m[1]] = file
			}
		}
	}
	for name, file := range slow {
		if other, isShared := quick[name]; isShared {
			t.Errorf("%s is slow in %s, so `make test` also skips it in %s. Rename the slow test", name, file, other)
		}
	}
}
