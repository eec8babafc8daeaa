package teach_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// labelsOf describes the images of a collection, sorted by their files' names.
func (l line) labelsOf(product string) string {
	set := must(
		assayv1.NewTestSetServiceClient(l.Conn()).GetTestSet(l.Context(), &assayv1.GetTestSetRequest{Name: product}),
	)
	var words []string
	for _, it := range set.GetItems() {
		word := strings.TrimSuffix(filepath.Base(it.GetFile()), ".jpg")
		if it.GetKind() == assayv1.TestKind_TEST_KIND_DEFECT {
			word += "=bad:" + it.GetClass()
		}
		for _, b := range it.GetBoxes() {
			word += fmt.Sprintf("[%.0f,%.0f,%.0f,%.0f]", b.GetX1(), b.GetY1(), b.GetX2(), b.GetY2())
		}
		if it.GetUse() == assayv1.ImageUse_IMAGE_USE_TESTING {
			word += "(test)"
		}
		words = append(words, word)
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

// proposedCommand returns the arguments of the last command of assay that a text proposes.
func proposedCommand(text string) []string {
	commands := regexp.MustCompile(`(?m)^  assay (.*)$`).FindAllStringSubmatch(text, -1)
	return regexp.MustCompile(`'[^']*'|\S+`).FindAllString(commands[len(commands)-1][1], -1)
}

func TestFoldersThatNobodyHasLabelledAddNothing(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	dir := t.TempDir()
	good := writeCovers(dir, "ok_front", 0, 4, parts.Good)
	bad := writeCovers(dir, "def_front", 10, 1, parts.MissingPlate)
	refused := func(args ...string) (remedy []string) {
		t.Helper()
		before := l.labelsOf("cover")
		_, errs, status := l.Assay(args...)
		if status != 2 || l.labelsOf("cover") != before {
			t.Fatalf("%v: got status %d and %q, want a refusal that adds nothing", args, status, errs)
		}
		return proposedCommand(errs)
	}
	l.uploadGood("cover", goodCovers(1)) // The collection of an unknown product cannot be listed while it is empty.
	remedy := refused("teach", "--name=cover", "--size=128", "--release", bad, good)
	out := strings.Join(strings.Fields(l.MustAssay(remedy...)), " ")
	testutil.WantText(t, out, "def_front bad 1", "ok_front good 4", "of 1 bad parts")

	rejects := writeCovers(t.TempDir(), "rejects", 20, 1, parts.MissingPlate)
	refused("teach", "--name=cover", "--release", rejects)
	l.MustAssay(refused("collection", "add", "cover", rejects)...)
	testutil.WantText(t, l.labelsOf("cover"), "cover-010=bad:", "cover-020=bad:")

	// The engineer deletes a file, and expects the model to forget it.
	check(os.Remove(filepath.Join(good, "cover-003.jpg")))
	out = l.MustAssay("teach", "--name=cover", "--good", good)
	testutil.WantText(t, out, "have left their folder", filepath.Join(good, "cover-003.jpg"), "of 4 good parts")
	withdrawal := regexp.MustCompile(`assay (collection remove cover \w+) --reason`).FindStringSubmatch(out)[1]
	l.MustAssay(strings.Fields(withdrawal)...)
	if out = l.MustAssay("teach", "--name=cover", "--good", good); strings.Contains(out, "have left") {
		t.Errorf("after the withdrawal, teach says %q", out)
	}
	testutil.WantText(t, out, "of 3 good parts")
}

func TestExportsOfLabellingToolsAreTaughtWithTheirLabels(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	coco, yolo := t.TempDir(), t.TempDir()
	write := func(dir, name, text string) { testutil.WriteFile(t, filepath.Join(dir, name), text) }
	// Every image has a good object, and the images 4 and 5 also have a crack.
	for split, numbers := range map[string][]int{"train": {0, 1, 2, 3, 4}, "valid": {5}} {
		var images, boxes []string
		for _, n := range numbers {
			kind, lines := parts.Good, "0 0.5 0.5 0.9 0.9\n"
			images = append(images, fmt.Sprintf(`{"id": %d, "file_name": "%[1]d.jpg"}`, n))
			boxes = append(boxes, fmt.Sprintf(`{"image_id": %d, "category_id": 0, "bbox": [9, 9, 200, 200]}`, n))
			if n >= 4 {
				const side = float64(parts.Side)
				kind = parts.MissingPlate
				lines += fmt.Sprintln(1, 120/side, 110/side, 40/side, 20/side)
				boxes = append(boxes, fmt.Sprintf(`{"image_id": %d, "category_id": 1, "bbox": [100, 100, 40, 20]}`, n))
			}
			file := string(must(parts.JPEG(n, kind)))
			write(coco, fmt.Sprintf("%s/%d.jpg", split, n), file)
			write(yolo, fmt.Sprintf("images/%s/%d.jpg", split, n), file)
			write(yolo, fmt.Sprintf("labels/%s/%d.txt", split, n), lines)
		}
		write(coco, split+"/_annotations.coco.json", fmt.Sprintf(`{"images": [%s], "annotations": [%s], "categories": `+
			`[{"id": 0, "name": "good"}, {"id": 1, "name": "crack"}]}`, strings.Join(images, ","), strings.Join(boxes, ",")))
	}
	write(yolo, "data.yaml", "names: [good, crack]\n")
	for name, dir := range map[string]string{"coco": coco, "yolo": yolo} {
		out := l.MustAssay("teach", "--name", name, "--size=128", "--align=none", dir)
		testutil.WantText(t, out, "bad (crack), reserved for testing", "of 4 good parts", "of 1 bad parts")
		const want = "0 1 2 3 4=bad:crack[100,100,140,120] 5=bad:crack[100,100,140,120](test)"
		if got := l.labelsOf(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestImportedProductKeepsItsDecisionsAndTheGateMissesLostDefects(t *testing.T) {
	t.Parallel()
	home := startLine(t)
	home.Teach("--name=cover", "--size=128", "--align=none", writeCovers(t.TempDir(), "good", 0, 8, parts.Good))
	home.decide(100, parts.Good, "judged_good")
	defect := home.decide(101, parts.MissingBolt, "judged_bad")
	home.Teach("--name=cover", "--decisions", "--accept-outliers", "--override", "--reason=test")
	moveTo := func(flags ...string) line {
		file := filepath.Join(t.TempDir(), "cover.zip")
		home.MustAssay(append([]string{"products", "export", "cover", "--out", file}, flags...)...)
		l := startLine(t)
		draft := regexp.MustCompile(`draft (\w{12})`).FindStringSubmatch(l.MustAssay("products", "import", file))[1]
		l.MustAssay("recipes", "release", draft, "--override", "--reason=imported")
		return l
	}
	const objection = "images that the active version has learned"

	second := moveTo("--test-set")
	testutil.WantText(t, second.MustAssay("teach", "--name=cover"), "of 9 good parts", "of 1 bad parts")
	second.MustAssay("collection", "remove", "cover", defect, "--reason=it was dust")
	if _, errs, _ := second.Assay("teach", "--name=cover", "--release"); strings.Contains(errs, objection) {
		t.Errorf("the gate objects although the defect was withdrawn: %s", errs)
	}

	// Without the test set, the collection lacks the defect, as it does after the restore of an older backup.
	third := moveTo()
	_, errs, _ := third.Assay("teach", "--name=cover", "--release", writeCovers(t.TempDir(), "good", 0, 8, parts.Good))
	testutil.WantText(t, errs, objection, defect)
}

func TestRepeatedJobFollowsTheGradeOfItsDraft(t *testing.T) {
	t.Parallel()
	backbone := testutil.TempFile(t, train.BackboneFile, graphtest.Backbone(t))
	l := startLine(t, func(c *config.Config) { c.Models.Dir = filepath.Dir(backbone) })
	l.Teach("--name=cover", "--grade=standard", "--size=128", writeCovers(t.TempDir(), "good", 0, 4, parts.Good))
	fine := draftIn(l.MustAssay("teach", "--name=cover", "--grade=fine", "--size=128"))
	teachJob := func(draft string) string {
		req := &assayv1.TeachCollectionRequest{Recipe: "cover", Draft: draft, Job: "one", By: "eve"}
		made := must(assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(t.Context(), req))
		return made.GetReport().GetGrade() + "@" + made.GetModel().GetVersion()
	}
	if got := fmt.Sprintln(teachJob(""), teachJob(fine), teachJob(fine)); got != "standard@3 fine@4 fine@4\n" {
		t.Errorf("got %s, want a new version for the other grade, and none for its repetition", got)
	}
}

func TestTeachingAClassifierAgainKeepsItsGrade(t *testing.T) {
	t.Parallel()
	backbone := testutil.TempFile(t, train.BackboneFile, graphtest.Backbone(t))
	l := startLine(t, func(c *config.Config) { c.Models.Dir = filepath.Dir(backbone) })
	l.addCaps(capsRecipe, 1, 2)
	req := &assayv1.TeachCollectionRequest{Recipe: "caps", By: "eve", Grade: "standard", Size: 144}
	req.Edited = &assayv1.EditedRecipe{Yaml: capsRecipe}
	client := assayv1.NewCollectionServiceClient(l.Conn())
	first := must(client.TeachCollection(t.Context(), req))
	check(l.releaseDraft(first.GetDraft()))
	again := must(client.TeachCollection(t.Context(), &assayv1.TeachCollectionRequest{Recipe: "caps", By: "eve"}))
	if got := again.GetReport(); got.GetGrade() != "standard" || got.GetWidth() != first.GetReport().GetWidth() {
		t.Errorf(
			"got grade %s at %d px, want the grade and the size of the first version",
			got.GetGrade(),
			got.GetWidth(),
		)
	}
}
