package cli_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// startWithWebhook starts a node that sends its results by webhook to an `assay receive` process. The returned function
// `delivered` lists the verdicts received so far for a serial number.
func startWithWebhook(t *testing.T, settings ...string) (n *testutil.Node, delivered func(serial string) []string) {
	t.Helper()
	secret := testutil.TempFile(t, "secret", strings.Repeat("c2Vj", 11))
	addr := testutil.PrivateAddr(t)
	receiver := testutil.StartProcess(t,
		testutil.Command(t, "assay", "--json", "receive", "--secret-file", secret, "--listen", addr))
	webhook := fmt.Sprintf("delivery.webhooks=[{name: mes, url: %q, secret_file: %q}]", "http://"+addr, secret)

	return testutil.StartDemoNode(t, append(settings, webhook)...), func(serial string) (verdicts []string) {
		for line := range strings.Lines(receiver.Stdout.String()) {
			var part assayv1.Part
			if protojson.Unmarshal([]byte(line), &part) == nil && part.GetSerial() == serial {
				verdicts = append(verdicts, proto.ToVerdict(part.GetVerdict()).String())
			}
		}
		return verdicts
	}
}

// streamBoard sends the image of one good or defective board. It specifies no recipe or lot, so the node takes them
// from the station's job order.
func streamBoard(t *testing.T, n *testutil.Node, serial string, defects bool, flags ...string) {
	t.Helper()
	board := n.GoodBoard(inspection.FormatJPEG)
	if defects {
		board = n.BadBoard(inspection.FormatJPEG)
	}
	streamFile(t, n, serial, "x.jpg", board, flags...)
}

// streamFile is like streamBoard, but sends the given board under the given file name.
func streamFile(t *testing.T, n *testutil.Node, serial, name string, board inspection.Frame, flags ...string) {
	t.Helper()
	dir := t.TempDir()
	testutil.WriteFile(t, filepath.Join(dir, name), testutil.ImageBytes(board))
	testutil.WriteFile(t, filepath.Join(dir, "frames.csv"), "file,serial\n"+name+","+serial+"\n")
	args := []string{"stream", "--reference", board.Reference, "--view", "top", "--no-serial", dir}
	n.MustAssay(append(args, flags...)...)
}

const station = "line=line-1&station=station-1"

// When a station switches to a new production lot, its camera need not reconnect. The camera's next image must be
// recorded under the new lot.
func TestChangeoverReachesAConnectedCamera(t *testing.T) {
	t.Parallel()
	n := testutil.StartDemoNode(t)
	_, errs, status := n.Assay("stream", "--boards", "1")
	if status != 2 || !strings.Contains(errs, "--recipe") {
		t.Errorf("without a job order: exit status %d, %s; want 2, and the recipe asked for", status, errs)
	}
	order := func(lot string) {
		t.Helper()
		body := fmt.Sprintf(`{"lot": %q, "work_order": "W-1", "recipe": "demo-board", "expected": 500, "by": "mes"}`,
			lot)
		n.MustCall("PUT", "/v1/job?"+station, body, nil)
	}
	series := testutil.Series(t, synthetic.SetDemo)
	order("LOT-7")
	// Stream from a watched folder, so that the test controls when each image is captured. The lot depends on the
	// capture time, not on the time when the image reaches the node.
	dir := t.TempDir()
	testutil.StartProcess(t, n.AssayCommand("stream", "--watch", dir, "--budget", "10m", "--quiet"))
	for i, lot := range []string{"LOT-7", "LOT-8"} {
		board, err := series.Board(i)
		testutil.NoError(t, err)
		image, _ := board.JPEG(95)
		if i > 0 {
			order(lot)
		}
		serial := fmt.Sprintf("SN-%d", i)
		page := &assayv1.ListResultsResponse{}
		testutil.WriteFile(t, filepath.Join(dir, serial+".jpg"), image)
		testutil.WaitFor(t, serial+" is recorded", func() bool {
			return n.Call("GET", "/v1/results?serial="+serial, "", page) == http.StatusOK &&
				len(page.GetResults()) > 0
		})
		if got := page.GetResults()[0].GetFrame().GetLot(); got != lot {
			t.Errorf("%s has lot %q, want %q", serial, got, lot)
		}
	}
	job := &assayv1.GetJobResponse{}
	n.Call("GET", "/v1/job?"+station, "", job)
	if job.GetJob().GetLot() != "LOT-8" || len(job.GetEarlier()) != 1 || job.GetEarlier()[0].GetBy() != "mes" {
		t.Errorf("got %v, want LOT-8, and who gave the order before it", job)
	}
	at := []string{"--addr", n.GRPCAddr(), "job", "--line", "line-1", "--station", "station-1"}
	out, errs, status := testutil.Assay(t, append(at, "--lot", "LOT-9")...)
	if testutil.WantText(t, out, "LOT-9"); status != 0 {
		t.Errorf("assay job --lot: exit status %d\n%s", status, errs)
	}
	out, errs, status = testutil.Assay(t, at...)
	if testutil.WantText(t, out, "LOT-9", "LOT-8", "W-1", "demo-board"); status != 0 {
		t.Errorf("assay job: exit status %d\n%s", status, errs)
	}
	_, errs, status = testutil.Assay(t, "job", "--line", "line-1")
	if status != 2 || !strings.Contains(errs, "give both") {
		t.Errorf("without a station: exit status %d, %s", status, errs)
	}
}

// A part fails inspection without a serial number. Later it is given a serial number, and an operator judges it good.
// The interlock and the webhook must reflect both changes.
func TestLateSerialAndDispositionReachInterlockAndWebhook(t *testing.T) {
	t.Parallel()
	n, delivered := startWithWebhook(t)
	n.MustCall("PUT", "/v1/job?"+station, `{"lot": "LOT-7", "recipe": "demo-board", "by": "mes"}`, nil)
	streamBoard(t, n, "", true)
	parts := func(q string) []*assayv1.Part {
		t.Helper()
		page := &assayv1.ListPartsResponse{}
		n.MustCall("GET", "/v1/parts?"+q, "", page)
		return page.GetParts()
	}
	found := parts("lot=LOT-7")
	if len(found) != 1 || found[0].GetVerdict() != assayv1.Verdict_VERDICT_FAIL {
		t.Fatalf("got %v, want one part that failed", found)
	}
	id := found[0].GetId()
	if status := n.Call("POST", "/v1/parts/"+id+"/serial", `{"serial": "SN9"}`, nil); status != http.StatusOK {
		t.Errorf("the serial: got %d, want 200", status)
	}
	if status := n.Call("POST", "/v1/parts/"+id+"/serial", `{"serial": "SN8"}`, nil); status != http.StatusConflict {
		t.Errorf("another serial: got %d, want 409", status)
	}
	// Assigning the same serial number again must succeed.
	out, errs, status := n.Assay("parts", "SN9", "--bind", id)
	if status != 0 || !strings.Contains(out, "SN9") {
		t.Errorf("assay parts --bind: exit status %d\n%s%s", status, out, errs)
	}
	if found = parts("serial=SN9"); len(found) != 1 || found[0].GetId() != id {
		t.Errorf("got %v, want the part by its serial", found)
	}
	interlock := func(want int) {
		t.Helper()
		if got := n.Call("GET", "/v1/interlock?serial=SN9&"+station, "", nil); got != want {
			t.Errorf("the interlock answers %d, want %d", got, want)
		}
	}
	interlock(http.StatusConflict)
	testutil.WaitFor(t, "the MES was told that the part failed", func() bool { return len(delivered("SN9")) > 0 })
	disposition := `{"operator": "Li",
		"dispositions": [{"id": "7f3a", "kind": "DISPOSITION_KIND_JUDGED_GOOD", "code": "FC-7"}]}`
	for range 2 { // Send the operator's disposition twice. The repeat must have no further effect.
		if status := n.Call("POST", "/v1/parts/"+id+"/dispositions", disposition, nil); status != http.StatusOK {
			t.Errorf("the disposition: got %d, want 200", status)
		}
	}
	interlock(http.StatusOK)
	streamBoard(t, n, "SN10", false)
	testutil.WaitFor(t, "the MES was told of the next part", func() bool { return len(delivered("SN10")) > 0 })
	if got := delivered("SN9"); !slices.Equal(got, []string{"FAIL", "PASS"}) {
		t.Errorf("the MES was told %v, want FAIL and then once PASS", got)
	}
}

// A part with a defect must stay blocked until it is repaired, even if a later image looks good. The HTTP API, the
// command line and the webhook must all report this consistently.
func TestDefectBlocksAPartUntilItsRepair(t *testing.T) {
	t.Parallel()
	n, delivered := startWithWebhook(t)
	n.MustCall("PUT", "/v1/job?"+station, `{"recipe": "demo-board", "by": "mes"}`, nil)
	interlock := func(serial string, want int, step string) {
		t.Helper()
		answer := &assayv1.CheckInterlockResponse{}
		got := n.Call("GET", "/v1/interlock?serial="+serial+"&"+station, "", answer)
		if got != want || !strings.Contains(answer.GetDetail(), step) {
			t.Fatalf("the interlock answers %d (%s), want %d and %q", got, answer.GetDetail(), want, step)
		}
	}
	for serial, repair := range map[string]func(serial string){
		"SN1": func(serial string) {
			body := fmt.Sprintf(`{"serial": %q, "by": "Li", "code": "RESOLDER"}`, serial)
			n.MustCall("POST", "/v1/repairs", body, nil)
		},
		"SN2": func(serial string) {
			out, errs, status := n.Assay("parts", "repair", serial, "--by", "Li")
			if status != 0 || !strings.Contains(out, "measure it there again") {
				t.Fatalf("exit status %d\n%s%s", status, out, errs)
			}
		},
	} {
		streamBoard(t, n, serial, true)
		interlock(serial, http.StatusConflict, "assay parts repair")
		testutil.WaitFor(t, "the MES was told of the defect", func() bool { return len(delivered(serial)) == 1 })
		repair(serial)
		interlock(serial, http.StatusConflict, "take a new image of view top")
		testutil.WaitFor(t, "the MES was told of the repair", func() bool { return len(delivered(serial)) == 2 })
		streamBoard(t, n, serial, false)
		interlock(serial, http.StatusOK, "PASS")
		if out, _, _ := n.Assay("parts", serial); !strings.Contains(out, "repaired by Li") {
			t.Errorf("assay parts does not name the repair:\n%s", out)
		}
	}
	if status := n.Call("POST", "/v1/repairs", `{"serial": "SN3", "by": "Li"}`, nil); status != http.StatusNotFound {
		t.Errorf("an unknown serial: got %d, want 404", status)
	}
}
