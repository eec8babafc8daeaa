package repo_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/config"
)

// TestConfigReferenceIsCurrent compares docs/assayd.yaml with what `assayd config` prints without any setting.
func TestConfigReferenceIsCurrent(t *testing.T) {
	cfg, err := config.Load("", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	if err := cfg.Print(&want); err != nil {
		t.Fatal(err)
	}
	if read(t, "docs/assayd.yaml") != want.String() {
		t.Error("docs/assayd.yaml is out of date. Regenerate it, with no ASSAYD_ variable set:\n" +
			"make build && bin/assayd config > docs/assayd.yaml")
	}
}
