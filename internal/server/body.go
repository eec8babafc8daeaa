package server

import (
	"fmt"
	"io"
	"net/http"

	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/assay-vision/assay/inspection"
)

// maxBody limits a JSON request body, in bytes.
const maxBody = 4 << 20

// withBody serves a call with a JSON body and an optional id in the path. fields lists the required fields for the
// error message.
func withBody[T any, Q interface {
	*T
	pb.Message
}, A pb.Message](s *Server, fields string, call func(r *http.Request, body Q) (A, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := Q(new(T))
		var answer A
		err := readBody(w, r, q, fields)
		if err == nil {
			answer, err = call(r, q)
		}
		if err != nil {
			s.failHTTP(w, r, err)
			return
		}
		s.writeMessage(w, r, answer)
	})
}

// withoutBody serves a call that takes all it needs from the URL.
func withoutBody[A pb.Message](s *Server, call func(r *http.Request) (A, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, err := call(r)
		if err != nil {
			s.failHTTP(w, r, err)
			return
		}
		s.writeMessage(w, r, answer)
	})
}

func readBody(w http.ResponseWriter, r *http.Request, m pb.Message, fields string) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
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
