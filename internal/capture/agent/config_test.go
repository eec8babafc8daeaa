package agent

import (
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

const example = `nodes: ["10.0.0.5:7070"]
line: line-3
cameras:
  top: &top {station: aoi-1, recipe: board, view: top, genicam: {device: "21334455", trigger: Line1, features: {ExposureTime: 800}}}
  old: {station: aoi-2, recipe: board, watch: {dir: /srv/vision, levels: "0:4095", recursive: true}}
`

func TestParseFillsInSharedKeysAndPaths(t *testing.T) {
	text := example + `  side: {<<: *top, line: line-4, genicam: {device: 007}}
  trial: {station: lab, video: {path: a.mp4}}`
	cfg, err := Parse("/etc/assay/cameras.yaml", []byte("\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, c := range cfg.Cameras {
		got = append(got, fmt.Sprintln(c.Name, c.Nodes, c.Line, c.Station, c.Status().Address, c.simulated(), c.Err))
	}
	want := `top [10.0.0.5:7070] line-3 aoi-1 21334455 false <nil>
old [10.0.0.5:7070] line-3 aoi-2 /srv/vision false <nil>
side [10.0.0.5:7070] line-4 aoi-1 007 false <nil>
trial [10.0.0.5:7070] line-3 lab /etc/assay/a.mp4 true <nil>
`
	if strings.Join(got, "") != want {
		t.Errorf("got\n%swant\n%s", strings.Join(got, ""), want)
	}
}

func TestParseIsolatesInvalidCameraEntry(t *testing.T) {
	for entry, want := range map[string]string{
		"recipie: a":                                    `:8: unknown key "recipie": use budget,`,
		"<<: {recipie: a}":                              `:8: unknown key "recipie"`,
		"recipe:":                                       ":8: recipe has no value",
		"budget: 150":                                   ":8: the value `150` must be a time with its unit",
		"view: a":                                       ":6: the camera has 0 sources: give exactly one of genicam, rtsp,",
		"watch: {dir: a}\nuvc: {}":                      ":6: the camera has 2 sources",
		"genicam:\n device: a\n triger: Line1":          `:10: unknown key "triger"`,
		"genicam:\n device: a\n region: big":            `:10: region "big"`,
		"genicam: {device: a, line_scan: {}}":           ":8: line_scan needs the position",
		"watch: {dir: a}\npolicy: never":                `:9: policy "never"`,
		"watch: {dir: a}\nnodes: [node1]":               `:9: nodes has "node1"`,
		"watch: {dir: a}\ncredential: none":             ":6: read the credential",
		"watch: {dir: /srv/x/../vision/top}":            ":6: /srv/vision/top is also the source of camera old",
		"video: {path: a, loop: true}":                  ":6: rate 0",
		"rtsp: {url: 'http://user:secret@host/stream'}": ":8: url is not",
	} {
		cfg, err := Parse("c.yaml",
			[]byte(example+"  new:\n    station: s\n    "+strings.ReplaceAll(entry, "\n", "\n    ")))
		if err != nil {
			t.Fatalf("%s: %v", entry, err)
		}
		got := errorText(cfg.Cameras[2].Err)
		if !strings.Contains(got, "c.yaml"+want) || strings.Contains(got, "secret") || cfg.Cameras[0].Err != nil {
			t.Errorf("%s: got %v, want %s", entry, cfg.Err(), want)
		}
	}
}

func TestParseRejectsInvalidFile(t *testing.T) {
	for text, want := range map[string]string{
		"":                               "is empty",
		"line: a":                        ":1: cameras has no entries",
		"a: &a {<<: *a}":                 "contains itself",
		example + "node: []":             `:6: unknown key "node"`,
		example + "listen: 0.0.0.0:7075": ":6: listen",
		example + "  top: {}":            `:6: mapping key "top" already defined at line 4`,
		example + "---\nline: b":         ":6: a second document",
	} {
		if _, err := Parse("c.yaml", []byte(text)); !strings.Contains(errorText(err), want) {
			t.Errorf("%s\ngot %v, want %s", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(example)
	f.Add(
		example + "  a: {<<: [*top], genicam: {device: a, encoder: e, line_scan: {pitch: 5, counts_per_line: 1}}}\n  b:",
	)
	file := filepath.Join(f.TempDir(), "c.yaml")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "credential") {
			t.Skip("would read any file")
		}
		cfg, err := Parse(file, []byte(text))
		if err != nil {
			return
		}
		again, _ := Parse(file, []byte(text))
		for i, c := range cfg.Cameras {
			if c.Status().State != Failed && !reflect.DeepEqual(c, again.Cameras[i]) {
				t.Errorf("every reload would restart camera %s", c.Name)
			}
		}
	})
}
