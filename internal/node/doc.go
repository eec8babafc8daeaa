// Package node is one running node: it reads the configuration, opens the components in order and closes them in
// reverse. Start reading at New.
//
// It decides nothing about frames: logic that is worth a test of its own belongs in the package whose job it is. It
// does not know the camera's side of the stream.
package node
