package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/synthetic"
)

// boardLot lists the boards of a lot by what is true of them. A dusty board is good too.
type boardLot struct {
	name                   string
	good, dusty, defective []int
}

func (l boardLot) boards() []int {
	return slices.Sorted(slices.Values(slices.Concat(l.good, l.dusty, l.defective)))
}

// releaseSeries is one product. Its boards are in turn clean, with one defect, and with one harmless mark.
func releaseSeries() (*synthetic.Series, error) {
	config := synthetic.DefaultSeries(synthetic.SetDemo)
	config.Products = 1
	config.Schedule = []synthetic.Flaws{{}, {Defects: 1}, {Marks: 1}}
	return synthetic.NewSeries(config)
}

func boardSerial(board int) string { return fmt.Sprintf("SN-%03d", board) }

func serials(boards []int) []string {
	names := make([]string, len(boards))
	for i, board := range boards {
		names[i] = boardSerial(board)
	}
	return names
}

// writeReleaseFiles writes the node's first recipe, and a folder of images for each lot.
func writeReleaseFiles(dir string) error {
	series, err := releaseSeries()
	if err != nil {
		return err
	}
	recipes := filepath.Join(dir, "recipes")
	if err := demo.WriteRecipe(recipes, series); err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(recipes, releaseRecipe+".yaml"))
	if err != nil {
		return err
	}
	if err := writeInFolder(recipes, releaseRecipe+".yaml", append(text, releaseRule...)); err != nil {
		return err
	}
	return errors.Join(firstLot.write(dir, series), secondLot.write(dir, series))
}

func (l boardLot) write(dir string, series *synthetic.Series) error {
	for _, number := range l.boards() {
		board, err := series.Board(number)
		if err != nil {
			return err
		}
		data, err := board.JPEG(95)
		if err != nil {
			return err
		}
		if err := writeInFolder(filepath.Join(dir, l.name), boardSerial(number)+".jpg", data); err != nil {
			return err
		}
	}
	return nil
}
