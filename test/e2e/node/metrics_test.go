package node_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The metrics that dashboards and alerts rely on must exist, with the right types and values.
func TestMetricsMatchTheResults(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	s := n.NewCamera("cam-1")
	n.Judge(s, n.GoodBoard(inspection.FormatPNG))
	n.Judge(s, n.BadBoard(inspection.FormatPNG))
	c := newRawCamera(n, "cam-2", session)
	a := c.deliver(testutil.WithImage(n.Board(0, inspection.FormatJPEG), []byte("text")), 1, 1)
	if a.Verdict != inspection.Undetermined {
		t.Errorf("text is %v", a.Verdict)
	}
	c.send(&assayv1.InspectRequest{
		Message: &assayv1.InspectRequest_Dropped{
			Dropped: &assayv1.Dropped{FirstSeq: 2, LastSeq: 3, Reason: "QUEUE_FULL"},
		},
	})
	c.receive()
	c.close()
	text := n.Metrics()
	for metricFamily, kind := range map[string]string{
		"assay_pipeline_frames_total":          "counter",
		"assay_pipeline_deadline_misses_total": "counter",
		"assay_device_busy_seconds_total":      "counter",
		"assay_server_notes_total":             "counter",
		"assay_queue_wait_seconds":             "histogram",
		"assay_batch_size":                     "histogram",
		"assay_inference_step_seconds":         "histogram",
		"assay_pipeline_receive_seconds":       "histogram",
		"assay_pipeline_answer_seconds":        "histogram",
		"assay_pipeline_commit_seconds":        "histogram",
		"assay_images":                         "gauge",
	} {
		if !strings.Contains(text, fmt.Sprintf("\n# TYPE %s %s\n", metricFamily, kind)) {
			t.Errorf("/metrics has no %s %s", kind, metricFamily)
		}
	}
	for _, line := range []string{
		`assay_pipeline_frames_total{reason="",simulated="false",source="model",verdict="PASS"} 1`,
		`assay_pipeline_frames_total{reason="DEFECT",simulated="false",source="model",verdict="FAIL"} 1`,
		`assay_pipeline_frames_total{reason="IMAGE",simulated="false",source="rule",verdict="UNDETERMINED"} 1`,
		`assay_server_notes_total{kind="dropped",recorded="true"} 1`,
		`assay_pipeline_deadline_misses_total 0`,
		`assay_queue_wait_seconds_count{device="cpu",model="pcb-pair"} 3`,
		`assay_batch_size_count{device="cpu",model="pcb-pair"} 2`,
		`assay_model_run_seconds_count{device="cpu",model="pcb-pair"} 2`,
		fmt.Sprintf(`assay_frame_highest_score_count{recipe=%q} 2`, testutil.Boards),
		fmt.Sprintf(`assay_frame_highest_score_bucket{recipe=%q,le="0.5"} 1`, testutil.Boards),
		`assay_pipeline_receive_seconds_count 3`,
		`assay_pipeline_answer_seconds_count 3`,
	} {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("/metrics does not say %s, but\n%s", line, metricFamily(text, line))
		}
	}
	for _, step := range []string{"queue", "decode", "compute_input", "compute_infer", "compute_output"} {
		if line := fmt.Sprintf(`assay_inference_step_seconds_count{step=%q} 2`, step); !strings.Contains(text, line) {
			t.Errorf("/metrics does not say %s", line)
		}
	}
	if !regexp.MustCompile(`(?m)^assay_images\{state="(pending|kept)"\} [1-9]`).MatchString(text) {
		t.Errorf("/metrics counts no image:\n%s", metricFamily(text, "assay_images{"))
	}
	status := n.Status()
	want := map[string]uint64{"pass": 1, "fail": 1, "undetermined": 1}
	if got := status.GetFrames(); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("status counts %v, want %v", got, want)
	}
	// Expect three results for frames, and one for the report of dropped frames.
	if count := status.GetStorage().GetResults(); count != 4 {
		t.Errorf("status counts %d results, want 4", count)
	}
	for _, library := range []string{"onnxruntime", "opencv", "libjpeg-turbo"} {
		if status.GetLibraries()[library] == "" {
			t.Errorf("status names the libraries %v, want %s among them", status.GetLibraries(), library)
		}
	}
}

// metricFamily returns all lines of text that belong to the same metric as the given line.
func metricFamily(text, line string) string {
	name, _, _ := strings.Cut(strings.ReplaceAll(line, " ", "{"), "{")
	var out []string
	for l := range strings.Lines(text) {
		if strings.HasPrefix(l, name) {
			out = append(out, l)
		}
	}
	return strings.Join(out, "")
}
