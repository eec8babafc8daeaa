// Package code is the kind of tool that reads Data Matrix, QR and Code 128 symbols, with zxing-cpp. It prepares what
// that library cannot read as it is: dotted marks, and bars that are turned or light on dark. It cuts the serial and
// the lot out of the text, but does not compare them with the frame's: see inspection.IdentityRule.
//
// The library is loaded on first use, so a program builds and runs without it. See ADR 0071.
package code
