package main

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/synthetic/parts"
)

// covers writes n images of good synthetic parts into a new folder, and returns its path. The argument `first` is the
// number of the first part.
func covers(t *testing.T, first, n int) string {
	t.Helper()
	dir := t.TempDir()
	for i := first; i < first+n; i++ {
		img, err := parts.Draw(i, parts.Good)
		if err != nil {
			t.Fatal(err)
		}
		var data bytes.Buffer
		if err := png.Encode(&data, img); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("cover-%d.png", i)), data.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func runCommand(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	cmd := newRoot()
	cmd.SetArgs(args)
	cmd.SetOut(&out)
	err := cmd.ExecuteContext(t.Context())
	return out.String(), err
}

// Running the teach command again creates a new model version, but does not overwrite the user's edits to the recipe.
func TestTeachWritesVersionsAndOneRecipe(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	home := t.TempDir()
	models := filepath.Join(home, "models")
	recipes := filepath.Join(home, "recipes")
	teach := func(args ...string) string {
		out, err := runCommand(t,
			append([]string{"teach", "--name", "cover", "--models", models, "--recipes", recipes}, args...)...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	out := teach("--size=128", "--cycle-time=1m", covers(t, 0, 3))
	for _, want := range []string{
		"3 good images",
		"fewer than 20",
		"misses is unknown",
		"budget is 1m0s",
		"assay stream --recipe cover",
		"models.dir=" + models,
	} {
		if !strings.Contains(out, want) {
			t.Errorf("teach says %q, want it to say %q", out, want)
		}
	}
	recipe := filepath.Join(recipes, "cover.yaml")
	const mine = "name: cover\nmodel: cover\nclasses: {\"*\": {review_at: 0.6}}\nbudget: 1s\n"
	if err := os.WriteFile(recipe, []byte(mine), 0o600); err != nil {
		t.Fatal(err)
	}
	teach("--size=128", covers(t, 3, 4))
	for version, images := range map[string]int{"1": 3, "2": 4} {
		kept, err := os.ReadDir(filepath.Join(models, "cover", version, goodFolder))
		if err != nil || len(kept) != images {
			t.Errorf("version %s keeps %d good images, %v; want %d", version, len(kept), err, images)
		}
		wantGoodPartInGoldenSet(t, filepath.Join(models, "cover", version))
	}
	if text, err := os.ReadFile(recipe); err != nil || string(text) != mine {
		t.Errorf("the recipe says %q, %v; want it as the user left it", text, err)
	}
}

// An outlier among the good images is reported and excluded from training.
func TestTeachExcludesOutlierImage(t *testing.T) {
	if testing.Short() {
		t.Skip("teaches models")
	}
	good := covers(t, 0, 8)
	outliers := image.NewGray(image.Rect(0, 0, parts.Side, parts.Side))
	for i := range outliers.Pix {
		outliers.Pix[i] = uint8(i % parts.Side / 16 * 40)
	}
	var data bytes.Buffer
	if err := png.Encode(&data, outliers); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(good, "stripes.png"), data.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := runCommand(t, "teach", "--name", "cover", "--models", t.TempDir(), "--recipes", t.TempDir(),
		"--size=256", good)
	if err != nil {
		t.Fatal(err)
	}
	_, named, _ := strings.Cut(out, "were left out")
	if !strings.Contains(named, "stripes.png") || !strings.Contains(named, "with 8 good images") {
		t.Errorf("teach says %q, want it to leave stripes.png out and to count 8 good images", out)
	}
}

func TestTeachRejectsBadArguments(t *testing.T) {
	good := covers(t, 0, 1)
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"nothing":                {nil, "no images"},
		"no name":                {[]string{good}, "--name"},
		"a path as name":         {[]string{"--name", "../x", good}, "--name"},
		"a share without a unit": {[]string{"--name=x", "--review-share=0.2", good}, "percent sign"},
		"a shipped name":         {[]string{"--name", "steel", good}, "comes with every node"},
	} {
		_, err := runCommand(t, append([]string{"teach"}, c.args...)...)
		if !errors.Is(err, usage.Err) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want a usage error that says %q", name, err, c.want)
		}
	}
	_, err := runCommand(t, "teach", "--name", "x", "--models", t.TempDir(), "--recipes", t.TempDir(), good)
	if err == nil || !strings.Contains(err.Error(), "at least 3") {
		t.Errorf("one image: %v, want to be told how many are needed", err)
	}
}

func TestMain(m *testing.M) {
	lowerPriority = func() {}
	m.Run()
}
