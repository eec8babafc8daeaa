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

// ReadBody replaces m by a request's JSON body. The error is ErrInvalid, and lists the fields of m.
func ReadBody(w http.ResponseWriter, r *http.Request, m proto.Message) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBodyBytes))
	if err == nil {
		err = protojson.Unmarshal(body, m)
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

// Write answers with a message as JSON. Fields at zero are written too: a reader must see VERDICT_UNDETERMINED.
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

// Answer serves a route whose request is read by hand, such as an upload.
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
