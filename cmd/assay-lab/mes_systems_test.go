package main

import (
	"os"
	"path/filepath"
	"testing"
)

// A pause of the line splits a lot into several files, and the name of the first file sorts last.
func TestFilesOfALotGiveEachPartsLatestState(t *testing.T) {
	l := &mesLine{dir: t.TempDir()}
	if err := l.addFiles(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, rows := range map[string]string{
		"LOT-7.csv":   "aoi,SN-3,1,5,PASS\nfinal,SN-4,1,7,FAIL\n",
		"LOT-7.2.csv": "aoi,SN-3,1,10,FAIL\nfinal,SN-4,2,11,PASS\nfinal,SN-4,1,12,FAIL\n",
	} {
		text := "station,serial,run,revision,verdict\n" + rows
		if err := os.WriteFile(filepath.Join(l.dir, "files", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	in := l.inboxes[0]
	if err := in.poll(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(in.passed) != 2 || in.passed["aoi/SN-3"] || !in.passed["final/SN-4"] {
		t.Errorf("the parts passed as %v, but only final/SN-4 should have", in.passed)
	}
}
