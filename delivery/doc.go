// Package delivery tells others what became of parts, without loss. The store's parts in the order of their events are
// the outbox, and a consumer is a place in that order: nothing is copied, and who is away for a week costs nothing. It
// knows no frames, no cameras and no models.
package delivery
