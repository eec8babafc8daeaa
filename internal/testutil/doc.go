// Package testutil is the harness of the end-to-end tests.
package testutil
