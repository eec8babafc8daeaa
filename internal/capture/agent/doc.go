// Package agent runs all cameras of one computer from one configuration file. Each camera has its own source, stream
// and goroutines, so one that fails affects no other.
//
// Load reads the file, Agent runs it and follows its changes, and Check tries one camera with one image. sources.go is
// the only file that opens sources. Over a link to the nodes, the console gets previews and edits the file. The package
// knows neither the command line nor HTTP.
package agent
