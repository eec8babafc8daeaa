package main

import (
	"fmt"
	"runtime/debug"
	"strings"
	"testing"
)

func event(action, pkg, name, output string) string {
	return fmt.Sprintf(`{"Action":%q,"Package":%q,"Test":%q,"Output":%q}`+"\n", action, pkg, name, output)
}

func TestOnlyListedFailuresAreRepeated(t *testing.T) {
	const pkg = modulePrefix + "cli"
	list := []string{"cli TestA", "cli TestB", "a.spec.ts shows 1/2"}
	failure := func(name, output string) string {
		return event("output", pkg, name+"/sub", output) + event("fail", pkg, name+"/sub", "") +
			event("fail", pkg, name, "") + event("fail", pkg, "", "")
	}
	a := failure("TestA", "timed out")
	browser := event("fail", "a.spec.ts", "shows 1/2", "not visible")
	recovered := fmt.Sprintf("level=ERROR stack=%q", debug.Stack())
	for _, c := range []struct{ name, events, want string }{
		{"one listed test", a + event("pass", pkg, "TestC", ""), "[cli TestA] <nil>"},
		{"two listed tests", a + browser, "[a.spec.ts shows 1/2 cli TestA] <nil>"},
		{"three listed tests", a + browser + failure("TestB", ""), "3 failed"},
		{"a test that is not listed", a + failure("TestC", ""), "cli TestC is not in the list"},
		{"a recovered panic", failure("TestA", recovered), "has a panic"},
		{"a panic in a shared node", a + event("output", pkg, "", recovered), "has a panic"},
		{"a data race", failure("TestA", "WARNING: DATA RACE"), "data race"},
		{"a killed test program", a + event("run", pkg, "TestB", ""), "did not run to its end"},
		{"another package does not build", a + event("fail", pkg+"2", "", ""), "cli2 failed outside of a test"},
		{"no results", "", "failed outside of a test"},
		{"damaged results", a + "{", "cannot be read"},
	} {
		got := fmt.Sprint(repeatable(strings.NewReader(c.events), list, 2))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
