package api

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const timeFormat = time.RFC3339Nano

// maxQueryBytes bounds a query string in bytes: every parameter at its longest, percent-encoded, fits.
const maxQueryBytes = 8 << 10

// parseQuery reads the query string of GET /v1/results. Parameters are named after the fields of ResultFilter and
// ListResultsRequest. verdict may be repeated, and times are RFC 3339. The error is ErrInvalid and names the parameter.
func parseQuery(raw string) (*assayv1.ListResultsRequest, error) {
	req := &assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{}}
	fields := queryFields(req)
	fields["search"] = textField(&req.Search)
	return req, readQuery(raw, fields)
}

// readQuery parses a query string with one setter per parameter. The error is ErrInvalid and names the parameter.
func readQuery(raw string, fields map[string]func(string) error) error {
	if len(raw) > maxQueryBytes {
		return fmt.Errorf(
			"%w: the query has %d bytes: at most %d are allowed",
			inspection.ErrInvalid,
			len(raw),
			maxQueryBytes,
		)
	}
	values, err := url.ParseQuery(raw)
	if err != nil {
		return fmt.Errorf("%w: the query is not well formed: %w", inspection.ErrInvalid, err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) { // sorted, so that the error is deterministic
		set, ok := fields[name]
		if !ok {
			return fmt.Errorf(
				"%w: unknown parameter %q: use %s",
				inspection.ErrInvalid,
				name,
				strings.Join(slices.Sorted(maps.Keys(fields)), ", "),
			)
		}
		if len(values[name]) > 1 && name != "verdict" {
			return fmt.Errorf("%w: parameter %s is given %d times", inspection.ErrInvalid, name, len(values[name]))
		}
		for _, v := range values[name] {
			if err := set(v); err != nil {
				return fmt.Errorf("parameter %s: %w", name, err)
			}
		}
	}
	return nil
}

// queryFields maps each parameter to a setter on req.
func queryFields(req *assayv1.ListResultsRequest) map[string]func(string) error {
	f := req.Filter
	fields := map[string]func(string) error{
		"verdict": verdictField(&f.Verdicts),
		"from":    timeField(&f.From),
		"to":      timeField(&f.To),
		"simulated": func(v string) (err error) {
			f.Simulated, err = parseSimulated(v)
			return err
		},
		"page_token": textField(&req.PageToken),
		"page_size":  numberField(&req.PageSize),
		"ascending":  boolField(&req.Ascending),
		"open":       boolField(&f.Open),
		"held":       boolField(&f.Held),
		"decided":    boolField(&f.Decided),
		"flagged":    boolField(&f.Flagged),
		"products":   boolField(&f.Products),
	}
	for name, field := range map[string]*string{
		"serial":        &f.Serial,
		"run_id":        &f.RunId,
		"lot":           &f.Lot,
		"work_order":    &f.WorkOrder,
		"line":          &f.Line,
		"station":       &f.Station,
		"camera":        &f.Camera,
		"session":       &f.Session,
		"product":       &f.Product,
		"recipe":        &f.Recipe,
		"model":         &f.Model,
		"model_version": &f.ModelVersion,
		"defect_class":  &f.DefectClass,
	} {
		fields[name] = textField(field)
	}
	return fields
}

func textField(field *string) func(string) error {
	return func(v string) error {
		*field = v
		return nil
	}
}

func numberField(field *int32) func(string) error {
	return func(v string) error {
		n, err := strconv.ParseInt(v, 10, 32)
		if err != nil {
			return fmt.Errorf("%w: %q is not a number", inspection.ErrInvalid, v)
		}
		*field = int32(n)
		return nil
	}
}

func verdictField(field *[]assayv1.Verdict) func(string) error {
	return func(v string) error {
		verdict, err := inspection.ParseVerdict(strings.TrimPrefix(strings.ToUpper(v), "VERDICT_"))
		*field = append(*field, assayv1.Verdict(verdict))
		return err
	}
}

func boolField(field *bool) func(string) error {
	return func(v string) (err error) {
		if *field, err = strconv.ParseBool(v); err != nil {
			return fmt.Errorf("%w: %q: give true or false", inspection.ErrInvalid, v)
		}
		return nil
	}
}

func timeField(field **timestamppb.Timestamp) func(string) error {
	return func(v string) error {
		// A zone's plus sign arrives as a space if the time was pasted into a URL.
		t, err := time.Parse(timeFormat, strings.Replace(v, " ", "+", 1))
		if err != nil {
			return fmt.Errorf("%w: %q is not a time such as 2026-01-31T08:00:00Z", inspection.ErrInvalid, v)
		}
		*field = timestamppb.New(t)
		return nil
	}
}

func parseSimulated(v string) (assayv1.Simulated, error) {
	switch v {
	case "exclude":
		return assayv1.Simulated_SIMULATED_UNSPECIFIED, nil
	case "only":
		return assayv1.Simulated_SIMULATED_ONLY, nil
	case "include":
		return assayv1.Simulated_SIMULATED_INCLUDE, nil
	}
	return 0, fmt.Errorf("%w: %q: give exclude, only or include", inspection.ErrInvalid, v)
}
