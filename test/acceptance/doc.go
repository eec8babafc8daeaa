// Package acceptance holds the tests that need root, brokers or third-party clients. They have the
// build tag "acceptance", and make targets run them: see test/README.md.
package acceptance
