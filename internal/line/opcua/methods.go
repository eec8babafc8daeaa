package opcua

import (
	"context"
	"errors"

	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/opcua/ua"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type method struct {
	name, description string
	right             access.Right
	in, out           []ua.Field
	answer            func(context.Context, access.Principal, []any) ([]any, error)
}

func (s *Station) methods() []method {
	serial := []ua.Field{{Name: "Serial", Like: ""}}
	number := []ua.Field{{Name: "Number", Like: uint16(0), Description: "The verdict comes in slot Number mod 8"}}
	detail := ua.Field{Name: "Detail", Like: "", Description: "Why not, for a person"}
	return []method{
		{"Request", "Announces a part. Trigger when it returns", access.Assign, serial, number, s.request(false)},
		{"RequestAndTrigger", "Also fires the software trigger", access.Assign, serial, number, s.request(true)},
		{"Withdraw", "Makes the last request of a serial UNDETERMINED", access.Assign, serial, nil, s.withdraw},
		{
			"SelectProduct", "Selects a recipe by name or number, and waits until its models are warm", access.Dispatch,
			[]ua.Field{{Name: "Recipe", Like: ""}, {Name: "RecipeNumber", Like: uint16(0)}, {Name: "Lot", Like: ""}},
			[]ua.Field{{Name: "Status", Like: uint16(0), Description: "2 ready, from 10 refused"}, detail},
			s.selectProduct,
		},
		{
			"MayPass", "Asks the interlock of a node", access.Read, serial,
			[]ua.Field{{Name: "MayPass", Like: false}, {Name: "Refusal", Like: ""}, detail},
			s.mayPass,
		},
		{
			"GetResult", "Asks a node for the last run of a serial", access.Read, serial,
			[]ua.Field{
				{Name: "Result", Like: resultOf(nil), Description: resultLayout},
				{Name: "Text", Like: textOf(nil), Description: textLayout},
			},
			s.getResult,
		},
	}
}

func addMethods(space ua.Space, s *Station) (View, error) {
	var errs []error
	for _, m := range s.methods() {
		node := ua.Method{
			ID:          s.ID(m.name),
			Parent:      s.ID(""),
			Name:        m.name,
			Description: m.description,
			In:          m.in,
			Out:         m.out,
		}
		errs = append(errs, space.AddMethod(node), s.Bind(space, node.Parent, node.ID, m.right, m.answer))
	}
	return nil, errors.Join(errs...)
}

// The function `as` returns value as a T, or the zero T if value is nil. The OPC UA server has already checked the
// type.
func as[T any](value any) T {
	typed, _ := value.(T)
	return typed
}

func (s *Station) request(trigger bool) func(context.Context, access.Principal, []any) ([]any, error) {
	return func(ctx context.Context, user access.Principal, in []any) ([]any, error) {
		slot, err := s.Request(ctx, user, as[string](in[0]), trigger)
		return []any{uint16(slot.GetNumber())}, err
	}
}

func (s *Station) withdraw(ctx context.Context, user access.Principal, in []any) ([]any, error) {
	command := &assayv1.WriteHandshakeRequest_WithdrawSerial{WithdrawSerial: as[string](in[0])}
	_, err := s.Write(ctx, user, &assayv1.WriteHandshakeRequest{Command: command})
	return nil, err
}

func (s *Station) selectProduct(ctx context.Context, user access.Principal, in []any) ([]any, error) {
	selection, err := s.Select(ctx, user, &assayv1.SelectProductRequest{
		Recipe:       as[string](in[0]),
		RecipeNumber: uint32(as[uint16](in[1])),
		Lot:          as[string](in[2]),
		Wait:         true,
	})
	return []any{uint16(selection.GetStatus()), selection.GetDetail()}, err
}

func (s *Station) mayPass(ctx context.Context, _ access.Principal, in []any) ([]any, error) {
	answer, err := s.checkInterlock(ctx, as[string](in[0]), false)
	return []any{answer.GetAllowed(), answer.GetRefusal(), answer.GetDetail()}, err
}

func (s *Station) getResult(ctx context.Context, _ access.Principal, in []any) ([]any, error) {
	slot, err := s.lookUp(ctx, 0, as[string](in[0]))
	return []any{resultOf(slot), textOf(slot)}, err
}

// lookUp fetches the result of a serial's latest run, in the form that PLCs read. The result is OK only if the node
// says that the part may pass.
func (s *Station) lookUp(ctx context.Context, number uint16, serial string) (*assayv1.HandshakeSlot, error) {
	answer, err := s.checkInterlock(ctx, serial, true)
	if err != nil {
		return nil, err
	}
	slot := &assayv1.HandshakeSlot{
		Number:   uint32(number),
		Serial:   serial,
		PartId:   answer.GetPart().GetId(),
		Ok:       answer.GetAllowed(),
		Verdict:  answer.GetPart().GetVerdict(),
		Flags:    flagNG,
		Detail:   answer.GetDetail(),
		Defects:  answer.GetDefects(),
		Findings: answer.GetFindings(),
	}
	switch {
	case slot.GetOk():
		slot.Flags = flagOK
	// The run passed, but the part is not OK to go on. Report UNDETERMINED, because some clients read only the verdict.
	case slot.GetVerdict() == assayv1.Verdict_VERDICT_PASS:
		slot.Verdict = assayv1.Verdict_VERDICT_UNDETERMINED
		slot.Flags |= flagError
	case slot.GetVerdict() == assayv1.Verdict_VERDICT_UNDETERMINED:
		slot.Flags |= flagError
	}
	return slot, nil
}
