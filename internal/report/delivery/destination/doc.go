// Package destination describes and validates the places to which parts and alarms are sent. It sends nothing and does
// not know the store, so the settings can import it. Package delivery does the sending.
package destination
