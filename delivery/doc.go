// Package delivery notifies webhooks of part verdicts, at least once. The store's parts, in event order, are the
// outbox, and each consumer has a cursor into it. Nothing is copied, so a receiver that is down for a week costs no
// storage. The package does not know frames, cameras or models.
package delivery
