//go:build acceptance

package acceptance_test

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"image"
	_ "image/jpeg"
	_ "image/png"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// codeCase is a test case for reading barcodes. It has an image, the settings of the tool that searches the image, and
// the expected texts.
type codeCase struct {
	name  string
	image inspection.Image // image must have its width and height set.
	tool  string           // tool is the YAML configuration of the barcode reader.
	texts []string
	// onlyReads is true if the tool may not set the serial.
	onlyReads bool
}

// codeBar is a group of barcode test cases, with the minimum number that must be read correctly.
type codeBar struct {
	name  string
	cases []codeCase
	least int // minimum number of cases that must be read
}

// TestCodeBars checks that the barcode reader reaches the required read rate on each group of images. Run it with `make
// eval SUITE=codes`.
func TestCodeBars(t *testing.T) {
	data := os.Getenv("INSPECTION_DATA")
	photos := photographedCodes(t, filepath.Join(data, "codes"))
	matrices, others := generatedCodes(t)
	bars := []codeBar{
		{"laser marks, dotted", photos["laser"], 8},
		{"Data Matrix on paper", photos["datamatrix"], 13},
		{"QR on cloth", photos["qr"], 15},
		{"generated Data Matrix in 5 MP", matrices, len(matrices)},
		{"generated QR, Code 128 and dots, at 12 angles, dark and light", others, len(others)},
		{"generated EAN, UPC, ITF and Code 39, at 12 angles, dark and light", generatedBarcodes(t), 120},
		{"generated GS1 codes and month names, with the keys for dates", datedCodes(t), 36},
	}
	empty := imagesWithoutCodes(t, data, 425)
	for _, tool := range []string{
		"datamatrix", "datamatrix, dotted: true, module_px: 8", "qr", "code128", "code39", "itf", "ean13", "ean8",
	} {
		cases := slices.Clone(empty)
		for i := range cases {
			cases[i].tool = "{format: " + tool + "}"
			cases[i].onlyReads = tool == "code39" || tool == "itf" || strings.HasPrefix(tool, "ean")
		}
		bars = append(bars, codeBar{"no code, read as " + tool, cases, 0})
	}

	n := testutil.NewNode(t)
	for i, bar := range bars {
		for first := 0; first < len(bar.cases); first += casesPerRecipe {
			name := codeRecipeName(i, first)
			n.WriteRecipe(name+".yaml", codeRecipe(name, bar.cases[first:min(first+casesPerRecipe, len(bar.cases))]))
		}
	}
	n.Start().WaitReady()
	const order = `{"lot": "L1", "expiry": "2029-04-12", "by": "mes"}`
	n.MustCall(http.MethodPut, "/v1/job?line=line-1&station=aoi", order, &assayv1.SetJobResponse{})
	cam := n.NewCamera("codes")
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer table.Flush()
	fmt.Fprintln(table, "\timages\tread\tbar\twrong")
	for i, bar := range bars {
		read, wrong := 0, 0
		for k, c := range bar.cases {
			im := c.image
			im.Data = im.Data.Ref()
			f := inspection.Frame{Recipe: codeRecipeName(i, k), View: fmt.Sprint("v", k%casesPerRecipe), Image: im}
			r := n.Result(n.Judge(cam, f).Answer.ID)
			switch j := r.Primary(); {
			case len(j.Codes) != 1:
				t.Fatalf("%s was not judged: %s %s", c.name, j.Reason, j.Detail)
			case j.Codes[0].Fault == inspection.ClassCodeUnread && j.Verdict == inspection.Fail && r.Frame.Serial == "":
			case c.isReadIn(r):
				read++
			default:
				wrong++
				t.Errorf("%s: got %s with %+v, want %q", c.name, j.Verdict, j.Codes[0], c.texts)
			}
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\n", bar.name, len(bar.cases), read, bar.least, wrong)
		if read < bar.least {
			t.Errorf("%s: %d were read, and the bar is %d", bar.name, read, bar.least)
		}
	}
}

// isReadIn reports whether r shows that the test image's barcodes were read correctly. One barcode should give PASS and
// become the serial. Two barcodes should give FAIL, with both texts in the reading's Detail.
func (c codeCase) isReadIn(r inspection.Result) bool {
	reading := r.Primary().Codes[0]
	if len(c.texts) == 2 {
		return r.Effective.Verdict == inspection.Fail && r.Frame.Serial == "" &&
			strings.Contains(reading.Detail, c.texts[0]) && strings.Contains(reading.Detail, c.texts[1])
	}
	text := r.Frame.Serial
	if c.onlyReads {
		text = reading.Text
	}
	return len(c.texts) == 1 && r.Effective.Verdict == inspection.Pass && text == c.texts[0]
}

// casesPerRecipe is the number of test images that share one recipe. Each image gets its own view in the recipe,
// because a view has only one image size.
const casesPerRecipe = 100

func codeRecipeName(bar, index int) string {
	return fmt.Sprintf("codes-%d-%d", bar, index/casesPerRecipe)
}

func codeRecipe(name string, cases []codeCase) string {
	var sizes, regions, tools strings.Builder
	for i, c := range cases {
		w, h := c.image.Width, c.image.Height
		fmt.Fprintf(&sizes, "    v%d: [%d, %d]\n", i, w, h)
		fmt.Fprintf(&regions, "  - {name: r%d, view: v%[1]d, tool: t%[1]d, box: [0, 0, %d, %d]}\n", i, w, h)
		if !c.onlyReads {
			c.tool += ", sets: serial"
		}
		fmt.Fprintf(&tools, "  t%d: {code: %s}\n", i, c.tool)
	}
	return fmt.Sprintf("name: %s\nbudget: 1m\nimage:\n  size:\n%sregions:\n%stools:\n%s",
		name, &sizes, &regions, &tools)
}

func imageCase(t *testing.T, file string) codeCase {
	data, err := os.ReadFile(file)
	testutil.NoError(t, err)
	size, kind, err := image.DecodeConfig(bytes.NewReader(data))
	testutil.NoError(t, err)
	format, err := inspection.ParseImageFormat(kind)
	testutil.NoError(t, err)
	im := inspection.Image{
		Format: format,
		Width:  size.Width,
		Height: size.Height,
		Data:   inspection.NewBuffer(nil, data),
	}
	return codeCase{name: file, image: im}
}

// photographedCodes returns a test case for each photograph listed in dir/expected.csv, grouped by subfolder.
func photographedCodes(t *testing.T, dir string) map[string][]codeCase {
	list, err := os.ReadFile(filepath.Join(dir, "expected.csv"))
	if err != nil {
		t.Fatalf("%v: set INSPECTION_DATA to the folder of the data sets", err)
	}
	rows, err := csv.NewReader(bytes.NewReader(list)).ReadAll()
	testutil.NoError(t, err)
	sets := map[string][]codeCase{}
	for _, row := range rows[1:] { // The columns are file, format, text and module_px.
		c := imageCase(t, filepath.Join(dir, row[0]))
		c.texts = row[2:3]
		c.tool = "{format: " + map[string]string{"DataMatrix": "datamatrix", "QRCode": "qr"}[row[1]]
		if row[3] != "" {
			c.tool += ", dotted: true, module_px: " + row[3]
		}
		c.tool += "}"
		sets[path.Dir(row[0])] = append(sets[path.Dir(row[0])], c)
	}
	return sets
}

// imagesWithoutCodes returns `count` images that contain no barcode. It samples them evenly from all data sets except
// "codes".
func imagesWithoutCodes(t *testing.T, data string, count int) (cases []codeCase) {
	var files []string
	testutil.NoError(t, filepath.WalkDir(data, func(file string, _ fs.DirEntry, err error) error {
		if file == filepath.Join(data, "codes") {
			return fs.SkipDir
		}
		if ext := filepath.Ext(file); ext == ".jpg" || ext == ".png" {
			files = append(files, file)
		}
		return err
	}))
	if len(files) < count {
		t.Fatalf("%s has %d images without a code, want %d", data, len(files), count)
	}
	for i := range count {
		cases = append(cases, imageCase(t, files[i*len(files)/count]))
	}
	return cases
}

func generatedCodes(t *testing.T) (matrices, others []codeCase) {
	draw := func(name, tool string, size image.Point, light bool, marks ...codetest.Mark) codeCase {
		im := codetest.Draw(t, size.X, size.Y, marks...)
		if light {
			codetest.Invert(im)
		}
		c := codeCase{name: name, image: codetest.Raw(im), tool: "{format: " + tool + "}"}
		for _, m := range marks {
			c.texts = append(c.texts, m.Text)
		}
		return c
	}
	const serial = "PC20261227"
	for name, marks := range map[string][]codetest.Mark{
		"off centre":    {{Text: serial, X: 2100, Y: 300, ModulePx: 8}},
		"30 degrees":    {{Text: serial, X: 500, Y: 1600, ModulePx: 8, Degrees: 30}},
		"inverted":      {{Text: serial, X: 1900, Y: 1500, ModulePx: 8}},
		"mirrored":      {{Text: serial, X: 400, Y: 500, ModulePx: 8, Mirrored: true}},
		"3 px a module": {{Text: serial, X: 1700, Y: 700, ModulePx: 3}},
		"two codes":     {{Text: serial, X: 600, Y: 400, ModulePx: 8}, {Text: "PC00000002", X: 1800, Y: 1500, ModulePx: 8}},
	} {
		matrices = append(matrices, draw(name, "datamatrix", image.Pt(2448, 2048), name == "inverted", marks...))
	}

	for tool, m := range map[string]codetest.Mark{
		"qr":      {Format: "qr", ModulePx: 5},
		"code128": {Format: "code128", ModulePx: 3},
		"datamatrix, dotted: true, module_px: 12": {ModulePx: 12, Dotted: true},
	} {
		m.X, m.Y = 270, 245
		for i := range 24 {
			m.Text = fmt.Sprintf("PC%08d", 7919*i)
			m.Degrees = float64(i / 2 * 31)
			others = append(others, draw(fmt.Sprintf("%+v", m), tool, image.Pt(512, 512), i%2 == 1, m))
		}
	}
	return matrices, others
}

// datedCodes returns codes that are right for a lot that expires on 12 April 2029.
func datedCodes(t *testing.T) (cases []codeCase) {
	for text, keys := range map[string]string{
		"(01)04012345678901(17)290430": "round_to: month_end",
		"(01)04012345678901(17)290401": "round_to: month_start",
		"2029 AL 12": "pattern: '(?P<date>.*)', date_format: YYYY MMM DD, " +
			"month_names: [JA, FE, MR, AL, MA, JN, JL, AU, SE, OC, NO, DE]",
	} {
		for i := range 12 {
			m := codetest.Mark{Text: text, X: 128, Y: 128, ModulePx: 5, Degrees: float64(i * 31)}
			cases = append(cases, codeCase{
				name:      fmt.Sprintf("%+v", m),
				image:     codetest.Raw(codetest.Draw(t, 256, 256, m)),
				tool:      "{format: datamatrix, date_from: job_order, " + keys + "}",
				texts:     []string{text},
				onlyReads: true,
			})
		}
	}
	return cases
}

func generatedBarcodes(t *testing.T) (cases []codeCase) {
	for format, text := range map[string]string{
		"ean13": "4006381333931", "ean8": "96385074", "upca": "036000291452", "itf": "15400141288763", "code39": "PC-4711",
	} {
		for i := range 24 {
			m := codetest.Mark{Format: format, Text: text, X: 260, Y: 250, ModulePx: 3, Degrees: float64(i / 2 * 31)}
			im := codetest.Draw(t, 512, 512, m)
			if i%2 == 1 {
				codetest.Invert(im)
			}
			cases = append(cases, codeCase{
				name:      fmt.Sprintf("%+v", m),
				image:     codetest.Raw(im),
				tool:      "{format: " + format + "}",
				texts:     []string{text},
				onlyReads: true,
			})
		}
	}
	return cases
}
