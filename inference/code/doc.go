// Package code reads Data Matrix, QR and Code 128 symbols from grey images, with zxing-cpp. It prepares what that
// library cannot read as it is: dotted marks, and bars that are turned or light on dark. It does not know what a code
// means: see inspection.CodeSpec.
//
// The library is loaded on first use, so a program builds and runs without it. See ADR 0071.
package code
