package server

import "github.com/assay-vision/assay/internal/access"

// Calls returns the right of each gRPC method and each HTTP pattern that the server answers.
func (s *Server) Calls() map[string]access.Right {
	_, patterns := s.routes()
	calls := map[string]access.Right{}
	for _, call := range append(patterns, s.methods()...) {
		calls[call] = s.rights[call].right
	}
	return calls
}

// Rules returns how many rules there are.
func Rules() int { return len(rules.rights()) }

// The budget of callers without a credential.
const AnonymousSlots, AnonymousBytes = anonymousSlots, anonymousBytes
