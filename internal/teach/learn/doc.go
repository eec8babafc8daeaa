// Package learn teaches products on a running node, and improves them with operator decisions (ADR 0046).
//
// A product is a taught model with the recipes that follow its active version. A candidate is the next version while it
// is compared with the active one; a proposal is a candidate that won and waits for activation. All state is in the
// versions' manifests, so a restart loses only the request that was running.
//
// Package worker does the computing. This package knows no transport and no credentials.
package learn
