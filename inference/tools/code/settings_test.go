package code_test

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const codeRecipe = `name: marked
budget: 1s
image: {size: [400, 300]}
regions:
  - {name: mark, tool: serial, box: [0, 0, 200, 200]}
tools:
  serial: %s
`

func TestCodeTool(t *testing.T) {
	const tool = `{code: {format: qr, dotted: true, module_px: 12.5, pattern: 'A\d|B'}, sets: lot, matches: [serial]}`
	r, err := recipe.Parse("r.yaml", fmt.Appendf(nil, codeRecipe, tool), nil)
	if err != nil {
		t.Fatal(err)
	}
	// Encode and decode the recipe with gob, because recipes are sent that way to the process that trains models.
	var sent bytes.Buffer
	var received inspection.Recipe
	if err := errors.Join(gob.NewEncoder(&sent).Encode(r), gob.NewDecoder(&sent).Decode(&received)); err != nil {
		t.Fatal(err)
	}
	rule := inspection.IdentityRule{Serial: inspection.IdentityMatches, Lot: inspection.IdentitySets}
	if got := received.Tools["serial"]; got.Kind != "code" || got.Identity != rule {
		t.Errorf("got %+v, want a code tool with %+v", got, rule)
	}
	got := *r.Tools["serial"].Checker.(*code.Spec)
	for text, want := range map[string]bool{"A1": true, "B": true, "A12": false, "xB": false, "A1\n": false} {
		if got.Pattern.MatchString(text) != want {
			t.Errorf("the pattern matches %q: want %v", text, want)
		}
	}
	want := code.Spec{
		Format:    code.QR,
		Dotted:    true,
		ModulePx:  12.5,
		Pattern:   got.Pattern,
		HasSerial: true,
		HasLot:    true,
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestCodeToolErrors(t *testing.T) {
	for tool, want := range map[string]string{
		`{code: {}}`: "code.format",
		`{code: {format: code39, length: 8}, sets: serial}`:       "another serial",
		`{code: {format: itf, check_character: true}, sets: lot}`: "another serial",
		`{code: {format: itf, length: 13}}`:                       "even number",
		`{code: {format: ean13}, sets: serial}`:                   "article number",
		`{code: {format: qr, length: 8}}`:                         "only code39 and itf",
		`{code: {format: code93}}`:                                "code.format",
		`{code: {format: qr, dotted: true}}`:                      "code.module_px",
		`{code: {format: qr, module_px: 9}}`:                      "add dotted",
		`{code: {format: code128, dotted: true, module_px: 9}}`:   "code.dotted",
		`{code: {format: qr, pattern: 'a)|(b'}}`:                  "code.pattern",
		`{code: {format: qr, pattern: '(?P<seriall>a)'}}`:         "has no meaning",
		`{code: {format: qr}, sets: product}`:                     "serial.sets",
		`{code: {format: qr}, sets: serial, matches: serial}`:     "named twice",
	} {
		_, err := recipe.Parse("r.yaml", fmt.Appendf(nil, codeRecipe, tool), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", tool, err, want)
		}
	}
}

func TestAPartWaitsForViewsWithoutItsCode(t *testing.T) {
	const twoSides = `name: marked
budget: 1s
image: {size: [400, 300]}
regions:
  - {name: mark, view: top, tool: serial, box: [0, 0, 200, 200]}
  - {name: label, view: bottom, tool: label, box: [0, 0, 200, 200]}
tools:
  serial: {code: {format: datamatrix}, sets: serial}
  label: {code: {format: qr}}
`
	if _, err := recipe.Parse("r.yaml", []byte(twoSides), nil); err == nil || !strings.Contains(err.Error(), "views") {
		t.Errorf("without views: got %v, want an error", err)
	}
	if _, err := recipe.Parse("r.yaml", []byte(twoSides+"views: [top, bottom]\n"), nil); err != nil {
		t.Error(err)
	}
}
