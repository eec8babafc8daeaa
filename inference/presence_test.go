package inference

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func TestOnlyAnAnomalyModelNamesItsGoodAppearance(t *testing.T) {
	for _, c := range []struct {
		task     models.Task
		expect   int
		reportAt float64
		want     string
	}{
		{models.TaskAnomaly, 1, 0.1, ""},
		{models.TaskAnomaly, 4, 0.1, "cannot count"},
		{models.TaskAnomaly, 1, 0.6, "report_at"},
		{models.TaskDetect, 1, 0.1, "no such label"},
	} {
		r := &inspection.Recipe{ReportAt: c.reportAt, Classes: map[string]inspection.ClassRule{
			"seated": {Expect: &inspection.Count{Min: c.expect, Max: c.expect}, PresentAt: 0.8},
			"*":      {},
		}}
		err := CheckRecipe(r, &models.Model{Manifest: models.Manifest{Task: c.task, Labels: []string{"anomaly"}}})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
