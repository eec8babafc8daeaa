// Package learn teaches products on a running node, and improves them with operator decisions (ADR 0046).
//
// A product is a taught model with the recipes that follow its active version. A candidate is the next version while it
// is replayed beside the active one; a proposal is a candidate that won and waits for activation. A restart loses only
// the request that was running.
//
// Package worker trains, and package replay judges.
package learn
