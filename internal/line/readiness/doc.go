// Package readiness says whether a station can inspect the next part, and if not, why. It does no I/O: the node
// collects the inputs, and the PLC, MQTT, the page and the status API all report the same outcome.
package readiness
