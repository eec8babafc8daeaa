package cli_test

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestAPrintedTimeSelectsItsRow(t *testing.T) {
	n := node(t)
	run := func(args ...string) string {
		t.Helper()
		out, errs, status := assay(t, []string{"TZ=Asia/Kolkata"}, append([]string{"--addr", n.GRPC}, args...)...)
		if status != 0 {
			t.Fatalf("assay %v: exit status %d\n%s%s", args, status, out, errs)
		}
		return out
	}
	run("stream", "--recipe", "demo-board", "--boards", "1")
	const serial = "DEMO-000000"
	timeWithZone := regexp.MustCompile(`\S+\+05:30`)
	for _, list := range []string{"results", "parts"} {
		table := run(list)
		at := timeWithZone.FindString(table)
		if at == "" {
			t.Fatalf("assay %s prints no time with its zone:\n%s", list, table)
		}
		contains(t, run(list, "--from", at), serial)
		if before := run(list, "--to", at); strings.Contains(before, serial) {
			t.Errorf("assay %s --to %s lists the row of that time:\n%s", list, at, before)
		}

		url := "http://" + n.HTTP + "/v1/" + list + "?from=" + at // with its plus sign unescaped, as pasted
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		_ = response.Body.Close()
		contains(t, string(body), serial)
	}
}
