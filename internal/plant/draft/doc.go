// Package draft defines drafts, which are changes of recipes and model versions that are not released yet, and the
// gate's objections to them (ADR 0074). It does no I/O. Package draftservice stores and serves drafts.
package draft
