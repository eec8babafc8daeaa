package httpjson

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
)

// MaxBodyBytes limits a JSON request body.
const MaxBodyBytes = 4 << 20

// ReadBody decodes a request's JSON body into m. On failure it returns ErrInvalid with a list of the expected fields.
func ReadBody(w http.ResponseWriter, r *http.Request, m proto.Message) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBodyBytes))
	if err == nil {
		err = Unmarshal(body, m)
	}
	if err == nil {
		return nil
	}
	var names []string
	fields := m.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if field := fields.Get(i); r.PathValue(string(field.Name())) == "" {
			names = append(names, field.JSONName())
		}
	}
	//nolint:errorlint // only the message is wanted
	return fmt.Errorf("%w: the body is not a JSON object with the fields {%s}: %v",
		inspection.ErrInvalid, strings.Join(names, ", "), err)
}

// Unmarshal decodes the JSON that a client has sent, which may have a byte-order mark.
func Unmarshal(body []byte, m proto.Message) error {
	text, err := inspection.DecodeText(body)
	if err != nil {
		return err
	}
	return protojson.Unmarshal(text, m)
}

// Write sends m as a JSON response. Fields with zero values are included, because some zero values carry meaning, such
// as VERDICT_UNDETERMINED.
func Write(errs *apierror.Reporter, w http.ResponseWriter, r *http.Request, httpStatus int, m proto.Message) {
	b, err := protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(m)
	if err != nil {
		errs.WriteHTTP(w, r, fmt.Errorf("write %s: %w", m.ProtoReflect().Descriptor().Name(), err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(httpStatus)
	_, _ = w.Write(b)
}

// Answer returns a handler that calls the given function and writes the result as JSON. It is for routes that parse
// their own request, such as uploads.
func Answer[A proto.Message](
	errs *apierror.Reporter,
	call func(http.ResponseWriter, *http.Request) (A, error),
) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, err := call(w, r)
		if err != nil {
			errs.WriteHTTP(w, r, err)
			return
		}
		Write(errs, w, r, http.StatusOK, answer)
	})
}
