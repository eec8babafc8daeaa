package modelcmd

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestModelsNameTheOperatorsLeftToTheCPU(t *testing.T) {
	var out strings.Builder
	err := printModelTable(&cli.App{Out: &out}, []*assayv1.Model{
		{Ref: &assayv1.ModelRef{Name: "cover", Version: "1"}, CpuOperators: []string{"NonZero", "TopK"}},
		{Ref: &assayv1.ModelRef{Name: "screws", Version: "1"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	const note = "operators left to the CPU"
	if text := out.String(); !strings.Contains(text, note+": NonZero, TopK") || strings.Count(text, note) != 1 {
		t.Errorf("got\n%s\nwant one note with the operators of cover", text)
	}
}

func TestModelsSayWhichGraphRuns(t *testing.T) {
	var out strings.Builder
	err := printModelTable(&cli.App{Out: &out}, []*assayv1.Model{
		{Ref: &assayv1.ModelRef{Name: "cover", Version: "1"}, Graph: "int8", GraphReason: "it is fastest"},
		{Ref: &assayv1.ModelRef{Name: "screws", Version: "1"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	const note = "runs graph"
	if text := out.String(); !strings.Contains(text, note+" int8: it is fastest") || strings.Count(text, note) != 1 {
		t.Errorf("got\n%s\nwant one note with the graph of cover", text)
	}
}
