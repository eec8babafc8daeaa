// Package code implements the tool that reads Data Matrix, QR and linear barcodes with zxing-cpp. It preprocesses
// images that the library cannot read directly, such as dotted marks and rotated or light-on-dark barcodes. It also
// extracts the serial number and lot from the text; inspection.IdentityRule then compares them with the frame's values.
//
// The library is loaded on first use, so programs build and run without it. See ADR 0071.
package code
