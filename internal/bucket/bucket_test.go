package bucket

import (
	"fmt"
	"strings"
	"testing"
)

func TestValidate(t *testing.T) {
	for url, want := range map[string]string{
		"https://s3.plant/images/hall-2?region=eu-west-1": "<nil>",
		"http://127.0.0.1:9000/images":                    "<nil>",
		"http://s3.plant/images":                          "use https",
		"s3://images":                                     "not an HTTP URL",
		"https://s3.plant":                                "names no bucket",
		"https://key:hush@s3.plant/images":                "contains credentials",
	} {
		got := fmt.Sprint(Config{URL: url}.Validate())
		if !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s: got %q, want %q and no secret", url, got, want)
		}
	}
}
