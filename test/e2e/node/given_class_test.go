package node_test

import (
	"fmt"
	"image"
	"math"
	"net/http"
	"testing"

	"github.com/simonvetter/modbus"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
)

const juiceRecipe = `name: juice
model: sorter
budget: 60s
image: {size: [64, 64]}
plc_values: [{region: image, value: class_number}]
sort: [{name: cherry, number: 1}, {name: orange, number: 2}, {name: banana, number: 3, pass: true}]
`

// readFirstSlot returns what a PLC reads about request 1: its OK flag, and its first value if that is valid. The
// addresses are those of docs/reference/plc.md.
func readFirstSlot(plc *modbus.ModbusClient) (string, error) {
	slot, err := plc.ReadRegisters(20, 3, modbus.INPUT_REGISTER)
	if err != nil {
		return "", err
	}
	values, err := plc.ReadRegisters(362, 4, modbus.INPUT_REGISTER)
	if err != nil || slot[0] != 1 {
		return "no answer", err
	}
	text := map[uint16]string{0: "NG", 1: "OK"}[slot[2]&1]
	if values[1]&1 == 1 {
		text += fmt.Sprint(" class ", math.Float32frombits(uint32(values[2])<<16|uint32(values[3])))
	}
	return text, nil
}

func TestAClassThatAnOperatorOverrulesIsInvalidForThePLC(t *testing.T) {
	t.Parallel()
	address := testutil.PrivateAddr(t)
	n := testutil.NewNode(t, func(c *config.Config) {
		c.Models.Dir = t.TempDir()
		c.Recipes.Dir = t.TempDir()
		c.PLC.Allow = []string{"127.0.0.0/8"}
		c.PLC.Modbus.Listen = address
		c.PLC.Modbus.Stations = []config.ModbusStation{{Unit: 1, Line: "line-1", Station: "sorter"}}
		c.Arming.Timeout = testutil.Timeout
	})
	testutil.WriteSorter(t, n.Config.Models.Dir, [3]float32{60, 120, 180})
	n.WriteRecipe("juice.yaml", juiceRecipe)
	n.Start().WaitRecipeReady("juice")
	cam := n.ConnectCamera("top", func(c *camera.StreamConfig) {
		c.Line = "line-1"
		c.Station = "sorter"
	})
	plc, err := modbus.NewClient(&modbus.ClientConfiguration{URL: "tcp://" + address, Timeout: testutil.Timeout})
	testutil.NoError(t, err)
	testutil.Eventually(t, "the port is open", plc.Open)
	defer plc.Close()

	request := make([]uint16, 33) // The serial "S1" is followed by the request's number.
	request[0] = 'S'<<8 | '1'
	request[32] = 1
	testutil.NoError(t, plc.WriteRegisters(0, request))
	testutil.WaitFor(t, "the station is armed", func() bool {
		armed, err := plc.ReadRegister(3, modbus.INPUT_REGISTER)
		return err == nil && armed == 1
	})
	cherry := image.NewGray(image.Rect(0, 0, 64, 64))
	for i := range cherry.Pix {
		cherry.Pix[i] = byte(40 + i%41)
	}
	id := n.Judge(cam, inspection.Frame{Recipe: "juice", Image: codetest.Raw(cherry)}).Answer.ID

	decisions := 0
	decide := func(fields string) int {
		decisions++
		body := fmt.Sprintf(`{"operator": "Li", "dispositions": [{"id": "%d", %s}]}`, decisions, fields)
		return n.Call("POST", "/v1/results/"+string(id)+"/dispositions", body, nil)
	}
	const falseCall, confirmed = `"kind": "DISPOSITION_KIND_FALSE_CALL", `, `"kind": "DISPOSITION_KIND_REAL", `
	for _, step := range []struct{ decision, want string }{
		{"", "NG class 1"},
		{falseCall + `"defect_id": 1`, "OK"},
		{confirmed + `"defect_id": 1`, "NG class 1"},
		{`"defect_id": 1, "class_number": 2`, "NG"},
		{`"defect_id": 1, "class_number": 1`, "NG class 1"},
		{confirmed + `"defect_id": 1, "class": "no_class"`, "NG"},
		{`"defect_id": 1, "class_number": 3`, "OK"},
	} {
		if step.decision != "" && decide(step.decision) != http.StatusOK {
			t.Fatalf("the decision %s was refused", step.decision)
		}
		testutil.Eventually(t, "the PLC follows the decision "+step.decision, func() error {
			got, err := readFirstSlot(plc)
			if err == nil && got != step.want {
				return fmt.Errorf("the PLC reads %q, want %q", got, step.want)
			}
			return err
		})
	}
	if code := decide(falseCall + `"defect_id": 1, "class_number": 2`); code != http.StatusBadRequest {
		t.Errorf("a failing class that is sent as a false call gives the status %d, want a refusal", code)
	}

	_, values := n.Get("/v1/export/values")
	testutil.WantText(t, values, ",class,,,,,banana,", ",automatic_class,,,,,cherry,")
	_, defects := n.Get("/v1/export/defects")
	testutil.WantText(t, defects, ",cherry,", ",false_call,banana,")
	_, part := n.Get("/v1/parts/" + string(id) + "?details=true")
	testutil.WantText(t, part, "automatic_class", "banana")
}
