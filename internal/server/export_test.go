package server

import (
	"net"
	"net/http"

	"github.com/assay-vision/assay/internal/access"
)

// Calls returns the right of each gRPC method and each HTTP pattern that the server answers.
func (s *Server) Calls() map[string]access.Right {
	all := rules()
	calls := map[string]access.Right{}
	for _, call := range s.routes {
		calls[call] = all[call].right
	}
	return calls
}

// Handler returns the HTTP handler with all its middleware.
func (s *Server) Handler() http.Handler { return s.http.Handler }

// Listeners returns the gRPC and the HTTP listener.
func (s *Server) Listeners() []net.Listener {
	return []net.Listener{s.listeners.grpc, s.listeners.http}
}

// Rules returns how many rules there are.
func Rules() int { return len(rules()) }

// The budget of callers without a credential.
const AnonymousSlots, AnonymousBytes = anonymousSlots, anonymousBytes

// DeclaredMethods returns the calls of the package assay.v1.
var DeclaredMethods = declaredMethods
