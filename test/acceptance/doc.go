// Package acceptance holds the tests that need root, brokers, third-party clients or an idle machine. They have the
// build tag "acceptance", and make targets run them: see docs/testing.md.
package acceptance
