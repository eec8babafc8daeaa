package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
)

// maxBodyBytes limits a JSON request body, in bytes.
const maxBodyBytes = 4 << 20

// MaxBodyMemory is the most that a handler holds of a request body, in bytes.
const MaxBodyMemory = max(maxBodyBytes, productFormMemory)

// withBody serves a call with a JSON body and an optional id in the path. fields lists the required fields for the
// error message.
func withBody[T any, Q interface {
	*T
	pb.Message
}, A pb.Message](errs *apierror.Reporter, fields string, call func(r *http.Request, body Q) (A, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := Q(new(T))
		var answer A
		err := readBody(w, r, q, fields)
		if err == nil {
			answer, err = call(r, q)
		}
		if err != nil {
			errs.WriteHTTP(w, r, err)
			return
		}
		writeMessage(errs, w, r, answer)
	})
}

// withoutBody serves a call that takes all it needs from the URL.
func withoutBody[A pb.Message](errs *apierror.Reporter, call func(r *http.Request) (A, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, err := call(r)
		if err != nil {
			errs.WriteHTTP(w, r, err)
			return
		}
		writeMessage(errs, w, r, answer)
	})
}

// overHTTP is withBody for a call that overGRPC serves too. As there, the body's reason reaches the audit log.
func overHTTP[T any, Q interface {
	*T
	pb.Message
}, A pb.Message](errs *apierror.Reporter, fields string, call func(context.Context, Q) (A, error)) http.Handler {
	return withBody(errs, fields, func(r *http.Request, body Q) (none A, _ error) {
		ctx, err := WithReason(r.Context(), body)
		if err != nil {
			return none, err
		}
		return call(ctx, body)
	})
}

// withoutParams serves a call whose request has no fields.
func withoutParams[Q, A pb.Message](errs *apierror.Reporter, call func(context.Context, Q) (A, error)) http.Handler {
	return withoutBody(errs, func(r *http.Request) (none A, _ error) {
		if err := readQuery(r.URL.RawQuery, nil); err != nil {
			return none, err
		}
		var empty Q
		return call(r.Context(), empty)
	})
}

func readBody(w http.ResponseWriter, r *http.Request, m pb.Message, fields string) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if err == nil {
		err = protojson.Unmarshal(body, m)
	}
	if err != nil {
		//nolint:errorlint // only the message is wanted
		return fmt.Errorf("%w: the body is not a JSON object with %s: %v", inspection.ErrInvalid, fields, err)
	}
	id := r.PathValue("id")
	if id == "" {
		return nil
	}
	field := m.ProtoReflect().Descriptor().Fields().ByName("id")
	if m.ProtoReflect().Has(field) {
		return fmt.Errorf("%w: the id is part of the path: leave it out of the body", inspection.ErrInvalid)
	}
	m.ProtoReflect().Set(field, protoreflect.ValueOfString(id))
	return nil
}

// writeMessage writes a message as JSON. Fields at zero are written too: a reader must see VERDICT_UNDETERMINED.
func writeMessage(errs *apierror.Reporter, w http.ResponseWriter, r *http.Request, m pb.Message) {
	writeMessageAs(errs, w, r, http.StatusOK, m)
}

func writeMessageAs(errs *apierror.Reporter, w http.ResponseWriter, r *http.Request, httpStatus int, m pb.Message) {
	b, err := protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(m)
	if err != nil {
		errs.WriteHTTP(w, r, fmt.Errorf("write %s: %w", m.ProtoReflect().Descriptor().Name(), err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(httpStatus)
	_, _ = w.Write(b)
}

func orEmpty(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}

// longRunning gives a request an hour in place of the server's timeouts.
func longRunning(errs *apierror.Reporter, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := http.NewResponseController(w)
		end := time.Now().Add(time.Hour)
		if err := errors.Join(c.SetReadDeadline(end), c.SetWriteDeadline(end)); err != nil {
			errs.WriteHTTP(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// abortOnDrain runs work that takes too long for a shutdown to wait for it.
func abortOnDrain[T any](
	ctx context.Context,
	drain *transport.Drain,
	work func(context.Context) (T, error),
) (T, error) {
	ctx, cancel := drain.Context(ctx)
	defer cancel()
	out, err := work(ctx)
	if err != nil && drain.Draining() {
		err = inspection.ErrClosed
	}
	return out, err
}
