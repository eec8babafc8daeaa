package delivery_test

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A webhook and an MQTT message have the same JSON as a line of an NDJSON file.
func TestAFieldStaysTextInAFile(t *testing.T) {
	const note = "=1+1 <b>模穴</b>\r\n\"a\",b"
	for _, format := range []string{destination.FormatCSV, destination.FormatNDJSON} {
		s := open(t, t.TempDir())
		folder := tempFolder(t)
		folder.Format = format
		run(t, s, folder)
		e := failEntry("A")
		e.Frame.Fields, _ = inspection.ParseFields("note=" + note)
		commit(t, s, e)
		file := take(t, folder, "LOT."+format)

		part := &assayv1.Part{}
		lines := 1
		if format == destination.FormatCSV {
			rows, err := csv.NewReader(bytes.NewReader(file)).ReadAll()
			must(t, err)
			must(t, json.Unmarshal([]byte(rows[1][slices.Index(rows[0], "fields")]), &part.Fields))
			lines++
		} else {
			must(t, protojson.Unmarshal(file, part))
		}
		if part.GetFields()["note"] != note || bytes.Count(file, []byte("\n")) != lines {
			t.Errorf("got the file %q", file)
		}
	}
}
