package camera

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Labels are default metadata for all frames of a source. Empty fields are ignored.
type Labels struct {
	View, Reference, RunID, Lot, WorkOrder, Product, Recipe string
	// Fields are the plant's own fields, from inspection.NewFields. A frame's field of the same name overrides one.
	Fields inspection.Fields
	// Budget is the time allowed from sending a frame to its verdict. If it is 0, the recipe's budget applies.
	Budget time.Duration
}

// Validate returns an error for the first invalid label.
func (l Labels) Validate() error {
	var f inspection.Frame
	for _, x := range l.fields(&f) {
		if err := inspection.ValidName(x.name, inspection.CleanName(x.label)); err != nil {
			return err
		}
	}
	return nil
}

type labelField struct {
	name, label string
	field       *string
}

func (l Labels) fields(f *inspection.Frame) []labelField {
	return []labelField{
		{"view", l.View, &f.View},
		{"reference", l.Reference, &f.Reference},
		{"run_id", l.RunID, &f.RunID},
		{"lot", l.Lot, &f.Lot},
		{"work_order", l.WorkOrder, &f.WorkOrder},
		{"product", l.Product, &f.Product},
		{"recipe", l.Recipe, &f.Recipe},
	}
}

// Labelled is a Source that fills in the metadata that the wrapped source leaves empty.
type Labelled struct {
	sourceWrapper
	labels Labels
}

// NewLabelled wraps source and takes ownership of it.
func NewLabelled(source Source, labels Labels) (*Labelled, error) {
	if err := labels.Validate(); err != nil {
		return nil, fmt.Errorf("labels of a source: %w", err)
	}
	return &Labelled{sourceWrapper{source}, labels}, nil
}

// Next returns the next acquisition with the labels applied. The labels are applied even if the image could not be read
// (ErrAcquisition).
func (l *Labelled) Next(ctx context.Context) (Acquisition, error) {
	acq, err := l.source.Next(ctx)
	for _, x := range l.labels.fields(&acq.Frame) {
		if *x.field == "" {
			*x.field = inspection.CleanName(x.label)
		}
	}
	acq.Frame.Fields = acq.Frame.Fields.Or(l.labels.Fields)
	if acq.Frame.Budget == 0 {
		acq.Frame.Budget = l.labels.Budget
	}
	return acq, err
}

var (
	_ Source  = (*Labelled)(nil)
	_ Settler = (*Labelled)(nil)
	_ Sized   = (*Labelled)(nil)
)
