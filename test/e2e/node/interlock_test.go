//go:build gocv_specific_modules

package node_test

import (
	"database/sql"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/node/nodetest"
)

// interlock returns an error unless the answer for a serial has the status and the text.
func (h *testNode) interlock(serial string, status int, text string) error {
	got, _, body := h.Get("/v1/interlock?line=line-1&station=aoi&serial="+serial, nil)
	if got != status || !strings.Contains(string(body), text) {
		return fmt.Errorf("the interlock answers %d %s, want %d and %q", got, body, status, text)
	}
	return nil
}

func TestNoYesWhileAnImageOfThePartIsNotRecorded(t *testing.T) {
	h := open(t, nil)
	s := h.camera("cam-1", nil)
	frame := func(board int, serial, run string) inspection.Frame {
		f := h.board(board, inspection.FormatPNG)
		f.Serial = serial
		f.RunID = run
		return f
	}
	h.judge(s, frame(h.good(), "SN1", "1"))
	h.judge(s, frame(h.good(), "SN2", "1"))

	// Another program holds the database's write lock.
	db, err := sql.Open(
		"sqlite",
		filepath.Join(h.Config.Node.DataDir, "assay.db")+"?_txlock=immediate&_busy_timeout=600000",
	)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	lock, err := db.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Rollback()
	ticket := h.send(s, frame(h.bad(), "SN1", "2"))
	nodetest.Until(t, "the earlier PASS no longer answers", func() error {
		return h.interlock("SN1", http.StatusConflict, "not recorded yet")
	})
	if err := h.interlock("SN2", http.StatusOK, "PASS"); err != nil {
		t.Errorf("another part: %v", err)
	}
	lock.Rollback()
	h.settled(ticket)
	if err := h.interlock("SN1", http.StatusConflict, "the part is FAIL"); err != nil {
		t.Error(err)
	}
}

// The image came before its recipe. Sent again at once, it equals the camera's previous frame.
func TestAResentImageIsNotTakenForAFrozenCamera(t *testing.T) {
	h := open(t, nil)
	judge := func(serial string) camera.Outcome {
		f := h.board(h.good(), inspection.FormatPNG)
		f.Serial = serial
		f.Recipe = "new"
		return h.judge(h.camera("cam-1", nil), f)
	}
	if o := judge("SN1"); o.Reason != inspection.ReasonUnknownRecipe {
		t.Fatalf("got %v %s, want no judgement", o.Verdict, o.Reason)
	}
	h.WriteRecipe("new.yaml", nodetest.BoardRecipe("new")+"image: {refuse_repeated: true}\n")
	h.Restart(nil)
	h.WaitReady()
	nodetest.Until(t, "the image is judged", func() error {
		judge("SN1")
		return h.interlock("SN1", http.StatusOK, "PASS")
	})
	if o := judge("SN2"); o.Reason != inspection.ReasonRepeatedImage {
		t.Errorf("the same image of another part: got %v %s, want it refused", o.Verdict, o.Reason)
	}
	if o := judge("SN1"); o.Reason != inspection.ReasonRepeatedImage {
		t.Errorf("the same image once more: got %v %s, want it refused", o.Verdict, o.Reason)
	}
}

func TestADefectInAResentImageStandsUnderRefuseRepeated(t *testing.T) {
	h := open(t, nil)
	f := h.board(h.bad(), inspection.FormatPNG)
	f.Recipe = "new"
	h.judge(h.camera("cam-1", nil), f)
	h.WriteRecipe("new.yaml", nodetest.BoardRecipe("new")+"image: {refuse_repeated: true}\n")
	h.Restart(nil)
	h.WaitReady()
	nodetest.Until(t, "the defect stands", func() error {
		f := h.board(h.bad(), inspection.FormatPNG)
		f.Recipe = "new"
		h.judge(h.camera("cam-1", nil), f)
		return h.interlock(f.Serial, http.StatusConflict, "record its repair")
	})
}
