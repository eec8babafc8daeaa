package recipe

import (
	"image"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

const withTools = `name: pump
budget: 1s
image: {size: [1280, 1024]}
regions:
  - {name: screw-1, tool: screws, box: [300, 210, 396, 306]}
  - {name: screw-2, tool: screws, box: [880, 210, 976, 306]}
  - {name: face, tool: surface, box: [200, 150, 1100, 850]}
  - {name: mark, tool: serial, box: [40, 700, 300, 960]}
tools:
  screws:  {model: screw-seat, classes: {seated: {expect: 1, present_at: 0.8}, "*": {reject_at: 0.5}}}
  surface: {model: pump-face, classes: {anomaly: {review_at: 0.5}}}
  serial:  {code: {format: datamatrix, pattern: "^PC[0-9]{8}$"}, sets: serial}
`

func TestParseTools(t *testing.T) {
	r, err := Parse("", []byte(withTools), nil)
	if err != nil {
		t.Fatal(err)
	}
	if want := []inspection.ModelSelector{{Name: "pump-face"}, {Name: "screw-seat"}}; !slices.Equal(r.Models(), want) {
		t.Errorf("got the models %v, want %v", r.Models(), want)
	}
	seated, _ := r.RuleByKey("screws/seated")
	wrongRule := *seated.Expect != (inspection.Count{Min: 1, Max: 1}) || seated.PresentAt != 0.8
	wrongBox := r.Regions[1].Rect() != image.Rect(880, 210, 976, 306)
	if wrongRule || wrongBox || r.Tools["serial"].Identity.Serial != inspection.IdentitySets {
		t.Errorf("got %+v with %+v", r, seated)
	}
}

func TestToolsGetTheFreeBitsInTheOrderOfTheFile(t *testing.T) {
	r, err := Parse("", []byte(strings.Replace(withTools, "sets: serial", "sets: serial, bit: 1", 1)), nil)
	if err != nil {
		t.Fatal(err)
	}
	got := []int{r.Tools["screws"].Bit, r.Tools["surface"].Bit, r.Tools["serial"].Bit}
	if want := []int{0, 2, 1}; !slices.Equal(got, want) {
		t.Errorf("got the bits %v, want %v", got, want)
	}
}

func TestParseRefusesToolsThatCheckNothing(t *testing.T) {
	const mark = "  - {name: mark, tool: serial, box: [40, 700, 300, 960]}\n"
	for _, c := range []struct{ from, to, want string }{
		{"tool: surface", "tool: surfac", `"surfac" is not among the tools`},
		{mark, "", "no region has this tool"},
		{"tool: surface,", "tool: surface, kind: exclude,", "an exclude region has no tool"},
		{"tool: surface,", "", "name the region's tool"},
		{mark, mark + "  - {name: rim, kind: include, box: [0, 0, 9, 9]}\n", "outside every region with a tool"},
		{mark, mark + "  - {name: rim, kind: include, box: [1100, 0, 1200, 900]}\n", "outside every region with a tool"},
		{mark, mark + "  - {name: head, kind: exclude, box: [300, 210, 396, 306]}\n", `hides all of region "screw-1"`},
		{"1100, 850", "1300, 850", "reaches beyond the image"},
		{"396, 306", "96, 96", "it has no area"},
		{"budget:", "model: m\nbudget:", "the recipe has tools as well"},
		{"budget:", "tiling: {size: [640, 640]}\nbudget:", "tiling"},
		{"expect: 1,", "expect: 1, reject_at: 0.5,", "an expected class is counted, not called"},
		{"expect: 1,", "expect: {min: 3, max: 2},", "is above the upper limit"},
		{"expect: 1,", "reject_at: 0.5,", "nothing is counted"},
		{"present_at: 0.8", "present_at: 0.01", "below report_at"},
		{`"*": {reject_at: 0.5}`, `"*": {expect: 1}`, "cannot be counted"},
		{"sets: serial", "model: m", "a code tool has no such key"},
		{"{code:", "{xray:", "no kind of tool that this version knows"},
		{"model: pump-face", "model: a+b", "is not a model name"},
	} {
		_, err := Parse("", []byte(strings.Replace(withTools, c.from, c.to, 1)), nil)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q for %q: got %v, want %q", c.to, c.from, err, c.want)
		}
	}
	topOnly := strings.ReplaceAll(withTools, "box:", "view: top, box:") + "views: [top, bottom]\n"
	if _, err := Parse("", []byte(topOnly), nil); err == nil || !strings.Contains(err.Error(), `checks view "bottom"`) {
		t.Errorf("got %v, want the view without a tool", err)
	}
}

func TestSetThresholdsOfATool(t *testing.T) {
	to := inspection.Thresholds{ReviewAt: 0.4, RejectAt: inspection.NeverReject}
	got, err := SetThresholds([]byte(withTools), "surface/anomaly", to)
	if want := strings.Replace(withTools, "review_at: 0.5", "review_at: 0.4", 1); err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
