package inspection

// ProblemError is an error for which the page has a sentence of its own. The HTTP API sends the Problem beside the
// error's text.
type ProblemError struct {
	Kind    error // Kind is a sentinel such as ErrRefused, which decides the status code.
	Problem Problem
}

func (e *ProblemError) Error() string { return e.Kind.Error() + ": " + e.Problem.Text }

func (e *ProblemError) Unwrap() error { return e.Kind }
