// Package delivery sends parts and alarms to webhooks, MQTT and IPC-CFX brokers, and folders, at least once. The
// store's parts, in event order, are the outbox. Nothing is copied, so a receiver that is down for a week costs no
// storage. The package does not know images, cameras or models.
//
// A consumer is a cursor into the events, with its lease, redelivery and failure state. Its feed decides the order: a
// sliding window of parallel requests, a strict sequence, or batches for files. A sink implements the receiver's
// protocol. A part that a healthy receiver refuses becomes a dead letter, and is retried in the background. Messages
// for users call such a part "set aside".
package delivery
