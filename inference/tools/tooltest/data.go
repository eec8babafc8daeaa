package tooltest

import (
	"bytes"
	"encoding/csv"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
)

// Column reads numbers from a CSV file below $INSPECTION_DATA/gauging.
func Column(t testing.TB, file, name string) (numbers []float64) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(os.Getenv("INSPECTION_DATA"), "gauging", file))
	if err != nil {
		t.Fatalf("%v: run make eval SUITE=tools", err)
	}
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range rows[1:] {
		x, err := strconv.ParseFloat(row[slices.Index(rows[0], name)], 64)
		if err != nil {
			t.Fatal(err)
		}
		numbers = append(numbers, x)
	}
	return numbers
}
