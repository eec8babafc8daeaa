package store_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestAnErasedRecordLeavesNoBytesInTheFile(t *testing.T) {
	dir := t.TempDir()
	s := storetest.Open(t, dir)
	var records []inspection.SharedRecord
	for i := range 60 { // These records need several pages, so pages are split.
		body := fmt.Sprintf("whsec_%02d%s", i, strings.Repeat("x", 60))
		r := inspection.SharedRecord{Kind: "secret", Name: fmt.Sprintf("%02d", i), Count: 1, Body: []byte(body)}
		r.At = time.UnixMicro(1).UTC()
		records = append(records, r)
	}
	if _, err := s.SaveSharedRecords(t.Context(), records...); err != nil {
		t.Fatal(err)
	}
	isErased := func(i int) bool { return i%7 == 0 }
	for i := range records {
		if isErased(i) {
			records[i].Count++
			records[i].Body = []byte("null")
			if err := s.EraseSharedRecord(t.Context(), records[i]); err != nil {
				t.Fatal(err)
			}
		}
	}
	stored, err := s.SharedRecords(t.Context())
	if d := cmp.Diff(records, stored); err != nil || d != "" {
		t.Errorf("%v, records (-want +got):\n%s", err, d)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	file, err := os.ReadFile(filepath.Join(dir, datadir.DatabaseFile))
	if err != nil {
		t.Fatal(err)
	}
	for i := range records {
		if inFile := bytes.Contains(file, fmt.Appendf(nil, "whsec_%02d", i)); inFile == isErased(i) {
			t.Errorf("secret %d: erased %v, in the file %v", i, isErased(i), inFile)
		}
	}
}
