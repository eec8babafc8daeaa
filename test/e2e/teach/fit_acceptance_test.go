//go:build acceptance

package teach_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection/autolimit"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// editedCheck is one check of a recipe in the editor. All of its settings are marked as proposed.
type editedCheck struct {
	autolimit.Check
	kind string
	box  [4]int
}

// editorSession sends the requests of the editor to a node.
type editorSession struct {
	line
	name      string
	size      [2]int
	checks    []editedCheck
	good, bad []string // These are the ids of the collection's images.
}

func (e editorSession) edited() *assayv1.EditedRecipe {
	var regions []any
	tools := map[string]any{}
	for _, c := range e.checks {
		regions = append(regions, map[string]any{"name": c.Name, "tool": c.Name, "box": c.box})
		tools[c.Name] = map[string]any{c.kind: c.Settings, "proposed": c.Settings}
	}
	image := map[string]any{"size": e.size}
	keys := map[string]any{"name": e.name, "budget": "1m", "image": image, "regions": regions, "tools": tools}
	return &assayv1.EditedRecipe{Yaml: string(must(json.Marshal(keys)))}
}

func (e editorSession) tryAll(ids []string, request *assayv1.TryImageRequest) (all []*assayv1.TryImageResponse) {
	request.Edited = e.edited()
	request.TestSet = e.name
	for _, request.Item = range ids {
		all = append(all, &assayv1.TryImageResponse{})
		check(e.postForm("/v1/try", request, all[len(all)-1]))
	}
	return all
}

func (e editorSession) settingsOf(tool string) *autolimit.Check {
	return &e.checks[slices.IndexFunc(e.checks, func(c editedCheck) bool { return c.Name == tool })].Check
}

func (e editorSession) patch(tool, patch string) {
	var choice autolimit.Choice
	check(json.Unmarshal([]byte(patch), &choice.Patch))
	choice.Apply(e.settingsOf(tool))
}

// pressSetLimits does what the page's button does, except that it always measures the good images twice. The page
// repeats only those images that lack a reading.
func (e editorSession) pressSetLimits() {
	e.checks = slices.Clone(e.checks)
	for _, c := range e.checks {
		e.patch(c.Name, "{}") // This copies the settings, so that each press begins with the first proposal.
	}
	fit := &assayv1.FitSettingsRequest{Edited: e.edited(), TestSet: e.name}
	for i, id := range slices.Concat(e.good, e.bad) {
		fit.Images = append(fit.Images, &assayv1.LabelledImage{Item: id, Bad: i >= len(e.good)})
	}
	chosen := &assayv1.FitSettingsResponse{}
	check(e.postForm("/v1/recipes/fit", fit, chosen))
	for _, tool := range chosen.GetTools() {
		e.patch(tool.GetTool(), tool.GetPatch())
	}
	for range 2 {
		ask := &assayv1.ProposeLimitsRequest{Edited: e.edited()}
		for _, tried := range e.tryAll(e.good, &assayv1.TryImageRequest{Readings: true}) {
			ask.Images = append(ask.Images, &assayv1.MeasuredImage{Readings: tried.GetReadings()})
		}
		limits := &assayv1.ProposeLimitsResponse{}
		check(e.postForm("/v1/recipes/limits", ask, limits))
		for _, tool := range limits.GetTools() {
			proposed := autolimit.ToolProposal{Name: tool.GetTool()}
			for key, value := range tool.GetSettings() {
				proposed.Changes = append(proposed.Changes, autolimit.Change{Key: key, To: value})
			}
			proposal := autolimit.Proposal{Tools: []autolimit.ToolProposal{proposed}}
			proposal.Apply(proposed.Name, e.settingsOf(proposed.Name).Settings)
		}
	}
	cameras := &assayv1.CheckRecipeRequest{Edited: e.edited(), CheckCameras: true}
	check(e.postForm("/v1/recipes/check", cameras, &assayv1.CheckRecipeResponse{}))
	e.testOnce()
}

func (e editorSession) testOnce() { e.tryAll(slices.Concat(e.good, e.bad), &assayv1.TryImageRequest{}) }

// cpuTime returns the node's mean CPU time for one call of work. The kernel counts in steps of 10 ms, so work is
// repeated until the node has used a second.
func (e editorSession) cpuTime(work func()) time.Duration {
	used := func() time.Duration {
		stat := string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", e.Process.PID()))))
		fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:])
		return time.Duration(must(strconv.Atoi(fields[11]))+must(strconv.Atoi(fields[12]))) * 10 * time.Millisecond
	}
	start := used()
	for calls := 1; ; calls++ {
		work()
		if total := used() - start; total >= time.Second {
			return total / time.Duration(calls)
		}
	}
}

// uploadTen adds ten evenly spaced files of the data sets to the collection.
func (e editorSession) uploadTen(t *testing.T, pattern string) []string {
	paths := must(filepath.Glob(filepath.Join(testenv.DataDir(t), pattern)))
	if len(paths) < 10 {
		t.Fatalf("%s is not here: set INSPECTION_DATA", pattern)
	}
	var files [][]byte
	for i := range 10 {
		files = append(files, must(os.ReadFile(paths[i*len(paths)/10])))
	}
	return e.uploadGood(e.name, files) // The requests carry the labels.
}

// TestEverydayTimeOfSetLimits compares the CPU time of the button with that of one test, for ten good and ten bad
// images. It is a bar of `make eval SUITE=tools`. Some bad images have faults that a check cannot see, so that each
// check tries all of its candidates.
func TestEverydayTimeOfSetLimits(t *testing.T) {
	const bar = 10
	card := func(name, kind, settings string, box [4]int) editedCheck {
		c := editedCheck{Check: autolimit.Check{Name: name}, kind: kind, box: box}
		check(json.Unmarshal([]byte("{"+settings+"}"), &c.Settings))
		return c
	}
	const area = `"min": 50, "max": 100`
	const gauge = `"unit": "px", "nominal": 0, "tolerance": 0.1, "object": "dark", "grey_outside": [0, 255], `
	const edge = gauge + `"direction_deg": 90, "caliper": {"pick": "first"}, "measure": `
	const circle = gauge + `"caliper": {"pick": "first", "ring": 0.6}, "measure": "diameter"`
	bottle := []editedCheck{
		card("level", "gauge", edge+`"position"`, [4]int{160, 90, 195, 172}),
		card("cap", "colour_area", area, [4]int{135, 5, 220, 45}),
		card("label", "colour_area", area, [4]int{125, 190, 230, 275}),
		card("angle", "gauge", edge+`"edge_angle"`, [4]int{135, 160, 220, 200}),
	}
	casting := []editedCheck{card("rim", "gauge", circle, [4]int{0, 0, 300, 300})}
	l := line{testutil.NewEmptyChildNode(t).Start(), t}
	for _, job := range []struct {
		name, good, bad string
		size            [2]int
		checks          []editedCheck
	}{
		{"level", "photos/cola/Normal/*", "photos/cola/[BL]*/*", [2]int{352, 288}, bottle[:1]},
		{"bottle", "photos/cola/Normal/*", "photos/cola/[BL]*/*", [2]int{352, 288}, bottle},
		{"casting", "teach/casting/train/good/*", "teach/casting/test/defect/*", [2]int{300, 300}, casting},
	} {
		e := editorSession{line: l, name: job.name, size: job.size, checks: slices.Clone(job.checks)}
		e.good = e.uploadTen(t, job.good)
		e.bad = e.uploadTen(t, job.bad)
		for _, sketch := range e.tryAll(e.good[:1], &assayv1.TryImageRequest{Propose: true})[0].GetSketches() {
			e.patch(sketch.GetName(), sketch.GetProposal())
		}
		test := e.cpuTime(e.testOnce)
		button := e.cpuTime(e.pressSetLimits)
		t.Logf("%s: the button takes %v of CPU time, and one test %v, which is %.1f times as long (bar %d)",
			job.name, button.Round(time.Millisecond), test.Round(time.Millisecond), float64(button)/float64(test), bar)
		if button > bar*test {
			t.Errorf("MISSED: %s: the button takes more than %d times the CPU time of one test", job.name, bar)
		}
	}
}
