package demo

import "github.com/assay-vision/assay/internal/synthetic"

// demoMarks is how many harmless marks a board of the faulty line has at most.
const demoMarks = 3

// demoSource returns the boards of the demo's line. They follow a schedule, so that a short demo shows each kind too.
func demoSource(opts Options) synthetic.SourceConfig {
	line := synthetic.DefaultSource(synthetic.SetDemo, opts.Boards)
	if opts.faulty {
		line.Series.Spec.Marks = demoMarks
		return line
	}
	line.Series.Schedule = []synthetic.Flaws{
		3:  {Defects: 1},
		8:  {Marks: 1},
		14: {Defects: 2},
		20: {},
	}
	return line
}
