package cli_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/synthetic"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// curl sends a request as an MES would, and reads the answer into a message where there is one.
func curl(t *testing.T, n *childnode.Node, method, path, body string, into pb.Message) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.HTTP+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && into != nil {
		err = protojson.Unmarshal(text, into)
	}
	if err != nil {
		t.Fatalf("%s %s: %v: %s", method, path, err, text)
	}
	return resp.StatusCode
}

// receiver knows what an MES heard of each serial.
type receiver struct {
	mu       sync.Mutex
	verdicts map[string][]string
}

func (r *receiver) of(serial string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.verdicts[serial])
}

// hearing starts a node that notifies a receiver of each part.
func hearing(t *testing.T) (*childnode.Node, *receiver) {
	t.Helper()
	secret := bytes.Repeat([]byte{7}, 32)
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(base64.StdEncoding.EncodeToString(secret)), 0o600); err != nil {
		t.Fatal(err)
	}
	heard := &receiver{verdicts: map[string][]string{}}
	mes := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var part struct{ Serial, Verdict string }
		_ = json.NewDecoder(r.Body).Decode(&part)
		heard.mu.Lock()
		defer heard.mu.Unlock()
		heard.verdicts[part.Serial] = append(heard.verdicts[part.Serial], strings.TrimPrefix(part.Verdict, "VERDICT_"))
	}))
	t.Cleanup(mes.Close)
	return node(
		t,
		fmt.Sprintf(
			"delivery.webhooks=[{name: mes, url: %q, secret_file: %q}]",
			mes.URL,
			file,
		),
	), heard
}

// photograph sends one board, good or with defects, as a station does that names neither recipe nor lot.
func photograph(t *testing.T, n *childnode.Node, serial string, defects bool) {
	t.Helper()
	series, err := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetDemo))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; ; i++ {
		board, err := series.Board(i)
		if err != nil {
			t.Fatal(err)
		}
		if len(board.Defects) > 0 != defects {
			continue
		}
		data, _ := board.JPEG(95)
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "x.jpg"), data, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(
			filepath.Join(dir, "frames.csv"),
			fmt.Appendf(nil, "file,serial\nx.jpg,%s\n", serial),
			0o600,
		); err != nil {
			t.Fatal(err)
		}
		if _, errs, status := assay(
			t,
			nil,
			"--addr",
			n.GRPC,
			"stream",
			"--reference",
			board.Reference,
			"--view",
			"top",
			"--no-serial",
			dir,
		); status != 0 {
			t.Fatalf("exit status %d\n%s", status, errs)
		}
		return
	}
}

const station = "line=line-1&station=station-1"

// A changeover reaches a camera that stays connected: the next image that it takes has the new lot.
func TestAChangeoverWhileACameraSends(t *testing.T) {
	n := node(t)
	if _, errs, status := assay(
		t,
		nil,
		"--addr",
		n.GRPC,
		"stream",
		"--boards",
		"1",
	); status != 2 ||
		!strings.Contains(errs, "--recipe") {
		t.Errorf("without a job order: exit status %d, %s; want 2, and the recipe asked for", status, errs)
	}
	order := func(lot string) {
		t.Helper()
		body := fmt.Sprintf(
			`{"lot": %q, "work_order": "W-1", "recipe": "demo-board", "expected": 500, "by": "mes"}`,
			lot,
		)
		if status := curl(t, n, "PUT", "/v1/job?"+station, body, nil); status != http.StatusOK {
			t.Fatalf("got %d, want 200", status)
		}
	}
	series, err := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetDemo))
	if err != nil {
		t.Fatal(err)
	}
	order("LOT-7")
	// A watched folder lets the test say when an image is taken. One that merely arrives later may have the old lot.
	dir := t.TempDir()
	sending := exec.Command(
		filepath.Join(bin, "assay"),
		"--addr",
		n.GRPC,
		"stream",
		"--watch",
		dir,
		"--budget",
		"10m",
		"--quiet",
	)
	if err := sending.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = sending.Process.Kill()
		_ = sending.Wait()
	}()
	for i, lot := range []string{"LOT-7", "LOT-8"} {
		board, err := series.Board(i)
		if err != nil {
			t.Fatal(err)
		}
		image, _ := board.JPEG(95)
		if i > 0 {
			order(lot)
		}
		serial := fmt.Sprintf("SN-%d", i)
		page := &assayv1.ListResultsResponse{}
		if err := os.WriteFile(filepath.Join(dir, serial+".jpg"), image, 0o600); err != nil {
			t.Fatal(err)
		}
		until(t, serial+" is recorded", func() bool {
			return curl(t, n, "GET", "/v1/results?serial="+serial, "", page) == http.StatusOK &&
				len(page.GetResults()) > 0
		})
		if got := page.GetResults()[0].GetFrame().GetLot(); got != lot {
			t.Errorf("%s has lot %q, want %q", serial, got, lot)
		}
	}
	job := &assayv1.GetJobResponse{}
	if curl(
		t,
		n,
		"GET",
		"/v1/job?"+station,
		"",
		job,
	); job.GetJob().GetLot() != "LOT-8" || len(job.GetEarlier()) != 1 ||
		job.GetEarlier()[0].GetBy() != "mes" {
		t.Errorf("got %v, want LOT-8, and who gave the order before it", job)
	}
	at := []string{"--addr", n.GRPC, "job", "--line", "line-1", "--station", "station-1"}
	out, errs, status := assay(t, nil, append(at, "--lot", "LOT-9")...)
	if contains(t, out, "LOT-9"); status != 0 {
		t.Errorf("assay job --lot: exit status %d\n%s", status, errs)
	}
	out, errs, status = assay(t, nil, at...)
	if contains(t, out, "LOT-9", "LOT-8", "W-1", "demo-board"); status != 0 {
		t.Errorf("assay job: exit status %d\n%s", status, errs)
	}
	if _, errs, status := assay(
		t,
		nil,
		"job",
		"--line",
		"line-1",
	); status != 2 ||
		!strings.Contains(errs, "give both") {
		t.Errorf("without a station: exit status %d, %s", status, errs)
	}
}

// What is known of a part later: its serial, and that its defects are none. The interlock and the webhook follow.
func TestWhatIsKnownOfAPartLater(t *testing.T) {
	n, heard := hearing(t)
	if status := curl(
		t,
		n,
		"PUT",
		"/v1/job?"+station,
		`{"lot": "LOT-7", "recipe": "demo-board", "by": "mes"}`,
		nil,
	); status != http.StatusOK {
		t.Fatalf("got %d, want 200", status)
	}
	photograph(t, n, "", true)
	parts := func(q string) []*assayv1.Part {
		t.Helper()
		page := &assayv1.ListPartsResponse{}
		if status := curl(t, n, "GET", "/v1/parts?"+q, "", page); status != http.StatusOK {
			t.Fatalf("got %d, want 200", status)
		}
		return page.GetParts()
	}
	found := parts("lot=LOT-7")
	if len(found) != 1 || found[0].GetVerdict() != assayv1.Verdict_VERDICT_FAIL {
		t.Fatalf("got %v, want one part that failed", found)
	}
	id := found[0].GetId()
	if status := curl(t, n, "POST", "/v1/parts/"+id+"/serial", `{"serial": "SN9"}`, nil); status != http.StatusOK {
		t.Errorf("the serial: got %d, want 200", status)
	}
	if status := curl(
		t,
		n,
		"POST",
		"/v1/parts/"+id+"/serial",
		`{"serial": "SN8"}`,
		nil,
	); status != http.StatusConflict {
		t.Errorf("another serial: got %d, want 409", status)
	}
	// said again
	if out, errs, status := assay(
		t,
		nil,
		"--addr",
		n.GRPC,
		"parts",
		"SN9",
		"--bind",
		id,
	); status != 0 ||
		!strings.Contains(out, "SN9") {
		t.Errorf("assay parts --bind: exit status %d\n%s%s", status, out, errs)
	}
	if found = parts("serial=SN9"); len(found) != 1 || found[0].GetId() != id {
		t.Errorf("got %v, want the part by its serial", found)
	}
	interlock := func(want int) {
		t.Helper()
		if got := curl(t, n, "GET", "/v1/interlock?serial=SN9&"+station, "", nil); got != want {
			t.Errorf("the interlock answers %d, want %d", got, want)
		}
	}
	interlock(http.StatusConflict)
	until(t, "the MES heard that the part failed", func() bool { return len(heard.of("SN9")) > 0 })
	word := `{"operator": "Li", "dispositions": [{"id": "7f3a", "kind": "DISPOSITION_KIND_JUDGED_GOOD", "code": "FC-7"}]}`
	for range 2 { // sent again, it is the same disposition
		if status := curl(t, n, "POST", "/v1/parts/"+id+"/dispositions", word, nil); status != http.StatusOK {
			t.Errorf("the word: got %d, want 200", status)
		}
	}
	interlock(http.StatusOK)
	photograph(t, n, "SN10", false)
	until(t, "the MES heard of the next part", func() bool { return len(heard.of("SN10")) > 0 })
	if got := heard.of("SN9"); !slices.Equal(got, []string{"FAIL", "PASS"}) {
		t.Errorf("the MES heard %v, want FAIL and then once PASS", got)
	}
}

// A good image does not hide a defect. The MES, the command line, the interlock and a webhook agree on that.
func TestADefectStandsUntilItsRepair(t *testing.T) {
	n, heard := hearing(t)
	if status := curl(
		t,
		n,
		"PUT",
		"/v1/job?"+station,
		`{"recipe": "demo-board", "by": "mes"}`,
		nil,
	); status != http.StatusOK {
		t.Fatalf("got %d, want 200", status)
	}
	interlock := func(serial string, want int, step string) {
		t.Helper()
		answer := &assayv1.CheckInterlockResponse{}
		got := curl(t, n, "GET", "/v1/interlock?serial="+serial+"&"+station, "", answer)
		if got != want || !strings.Contains(answer.GetDetail(), step) {
			t.Fatalf("the interlock answers %d (%s), want %d and %q", got, answer.GetDetail(), want, step)
		}
	}
	for serial, repair := range map[string]func(serial string){
		"SN1": func(serial string) {
			body := fmt.Sprintf(`{"serial": %q, "by": "Li", "code": "RESOLDER"}`, serial)
			if status := curl(t, n, "POST", "/v1/repairs", body, nil); status != http.StatusOK {
				t.Fatalf("got %d, want 200", status)
			}
		},
		"SN2": func(serial string) {
			out, errs, status := assay(t, nil, "--addr", n.GRPC, "parts", "repair", serial, "--by", "Li")
			if status != 0 || !strings.Contains(out, "measure it there again") {
				t.Fatalf("exit status %d\n%s%s", status, out, errs)
			}
		},
	} {
		photograph(t, n, serial, true)
		interlock(serial, http.StatusConflict, "assay parts repair")
		until(t, "the MES heard of the defect", func() bool { return len(heard.of(serial)) == 1 })
		repair(serial)
		interlock(serial, http.StatusConflict, "take a new image of view top")
		until(t, "the MES heard of the repair", func() bool { return len(heard.of(serial)) == 2 })
		photograph(t, n, serial, false)
		interlock(serial, http.StatusOK, "PASS")
		if out, _, _ := assay(t, nil, "--addr", n.GRPC, "parts", serial); !strings.Contains(out, "repaired by Li") {
			t.Errorf("assay parts does not name the repair:\n%s", out)
		}
	}
	if status := curl(
		t,
		n,
		"POST",
		"/v1/repairs",
		`{"serial": "SN3", "by": "Li"}`,
		nil,
	); status != http.StatusNotFound {
		t.Errorf("an unknown serial: got %d, want 404", status)
	}
}
