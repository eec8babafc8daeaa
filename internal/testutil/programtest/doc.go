// Package programtest builds this module's programs for tests that start them.
package programtest
