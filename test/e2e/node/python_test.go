package node_test

import (
	"net/http"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
)

func TestIntegrationPythonClientFollowsTheOrderAndReturnsValuesAndObjects(t *testing.T) {
	t.Parallel()
	n := withLooseRecipe(testutil.NewNode(t)).Start().WaitReady()
	n.MustCall(
		http.MethodPut,
		"/v1/job?line=L&station=S",
		`{"recipe": "loose", "fields": {"mould": "M7"}, "by": "mes"}`,
		nil,
	)
	image := testutil.TempFile(t, "belt.png", testutil.Mono8ToPNG(t, codetest.Raw(looseBelt(40, 3, 2))))
	const script = `
import sys, assay_camera
camera = assay_camera.connect(sys.argv[2], line="L", station="S", camera="c", timeout=300)
v = camera.inspect(open(sys.argv[1], "rb").read(), fields={"cavity": 3, "raw": b"caf\xe9"}, budget=300)
print(v.recipe, v.name, v.values["part/failed_objects"].number, [o.verdict for o in v.objects], v.warning)
camera.close(300)
`
	out := testutil.MustRun(t, pythontest.Command(t.Context(), t, "-c", script, image, n.GRPCAddr()))
	testutil.WantText(t, out, "loose FAIL 1.0 ['PASS', 'FAIL', 'PASS']", `field "raw" is not valid UTF-8`)
	_, parts := n.Get("/v1/parts?field=cavity=3")
	testutil.WantText(t, parts, `"M7"`)
}
