// Package node assembles a running node from its configuration. It opens the components in order, and closes them in
// reverse. Start reading at New.
//
// The package only wires components together. Logic about frames belongs in the components.
package node
