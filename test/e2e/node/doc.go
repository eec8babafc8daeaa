// Package node tests whole nodes and clusters inside the test's process, through their API.
package node
