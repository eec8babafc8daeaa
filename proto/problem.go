package proto

import (
	"strings"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromProblem returns the message for a problem, or nil for the zero Problem. It replaces invalid UTF-8, for example
// in the name of a file, because one invalid string would make the whole response fail.
func FromProblem(p inspection.Problem) *assayv1.Problem {
	if p.IsZero() {
		return nil
	}
	m := &assayv1.Problem{Code: string(p.Code), Text: strings.ToValidUTF8(p.Text, "?")}
	if len(p.Params) > 0 {
		m.Params = make(map[string]string, len(p.Params))
	}
	for key, value := range p.Params {
		m.Params[key] = strings.ToValidUTF8(value, "?")
	}
	return m
}

// ToProblem is the inverse of FromProblem.
func ToProblem(m *assayv1.Problem) inspection.Problem {
	return inspection.Problem{Code: inspection.ProblemCode(m.GetCode()), Params: m.GetParams(), Text: m.GetText()}
}

func fromRefusal(r *inspection.Refusal) *assayv1.PartRefusal {
	if r == nil {
		return nil
	}
	return &assayv1.PartRefusal{
		Code:    r.Code,
		Problem: FromProblem(r.Problem),
		Detail:  strings.ToValidUTF8(r.Detail, "?"),
	}
}

func toRefusal(m *assayv1.PartRefusal) *inspection.Refusal {
	if m == nil {
		return nil
	}
	return &inspection.Refusal{Code: m.GetCode(), Problem: ToProblem(m.GetProblem()), Detail: m.GetDetail()}
}
