package process_test

import (
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// Version 0.6.0 let a called defect stop its part only under the same recipe, and a suspicion only at its own station.
func TestStoredFindingsStopTheirPartsAtAnotherStation(t *testing.T) {
	t.Parallel()
	for _, database := range fixtureDatabases {
		t.Run(database, func(t *testing.T) {
			t.Parallel()
			f := unpackFixture(t, testutil.RepoPath("test/releases/0.6.0", database+".tar.gz"))
			if database == "postgres" {
				f.restoreDump()
			}
			f.Start().WaitReady()
			f.waitShipped()
			f.MustAssay("challenges", "resume", "line-1/final", "--reason", "the lamp is mended")

			final := f.camera("final")
			for serial, refusal := range map[string]string{
				"PASSED":    "",
				"CLEARED":   "",
				"REPAIRED":  "",
				"FAILED":    "VERDICT",
				"TO-REVIEW": "VERDICT",
				"CONFIRMED": "VERDICT",
				"RETESTED":  "VERDICT",
				"HELD":      "VERDICT",
				"LATE-FAIL": "VERDICT",
			} {
				if o := f.Judge(final, plate(serial, noSpot)); (o.Verdict == inspection.Pass) != (refusal == "") {
					t.Errorf("%s: the camera hears %v (%s), want the refusal %q", serial, o.Verdict, o.Reason, refusal)
				}
				f.wantRefusal("final", serial, refusal)
			}
			testutil.CloseCamera(t, final)
			answer := fmt.Sprint(f.ask(interlockRequest("final", "FAILED")).Answer)
			testutil.WantText(t, answer, `line-1/aoi (product "plate")`, "parts.serials_per_product")

			aoi := f.camera("aoi")
			if o := f.Judge(aoi, plate("SUSPECT", noSpot)); o.Reason != inspection.ReasonSuspect {
				t.Errorf("the camera hears %v (%s), want the reason SUSPECT", o.Verdict, o.Reason)
			}
			testutil.CloseCamera(t, aoi)
			f.wantRefusal("aoi", "SUSPECT", "SUSPECT")
			answer = fmt.Sprint(f.ask(interlockRequest("aoi", "SUSPECT")).Answer)
			testutil.WantText(t, answer, `line-1/final (product "checked")`, "parts.serials_per_product")
		})
	}
}
