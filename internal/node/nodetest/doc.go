// Package nodetest starts real nodes inside a test's process: the real engine, store, server and configuration, on
// ports of their own and in a directory that ends with the test. It also writes the recipes that such nodes judge by.
//
// It fakes no component. Tests cause failures from outside, through files, frames and configuration.
package nodetest
