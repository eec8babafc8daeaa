package inspection

import "slices"

// Interview collects the questions that Assistant.Propose has for the user, and supplies the answers given so far. The
// editor asks for a new proposal after each answer, so the node keeps no state. See ADR 0175.
type Interview struct {
	Answers   map[string]string // Answers maps a Question.ID to the ID of the chosen option.
	Questions []Question        // Questions lists what Ask has been called with, in order.
}

// Question is something that one image cannot tell, such as whether a printed number is the lot.
type Question struct {
	ID      string // ID is unique within a proposal, and is the same in each proposal for the same image.
	Kind    QuestionKind
	Subject string // Subject is the text that the question is about, if any.
	// Options must not be empty. The first option applies without an answer, so it must be a strict one.
	Options []QuestionOption
	Chosen  string // Chosen is the ID of the option that the proposal follows. Interview.Ask sets it.
}

// QuestionKind selects the words in which the editor asks a Question.
type QuestionKind string

// The kinds of Question.
const (
	QuestionNumber         QuestionKind = "number"          // what a printed or encoded number means
	QuestionDateRule       QuestionKind = "date_rule"       // whether a date moves on each day, or is rounded
	QuestionMonthNames     QuestionKind = "month_names"     // which list a month's name comes from
	QuestionCheckCharacter QuestionKind = "check_character" // whether a barcode ends in a check character
	QuestionObject         QuestionKind = "object"          // which outline is that of an object to count
	QuestionEdge           QuestionKind = "edge"            // which edge is that of the part to measure
)

// QuestionOption is one possible answer to a Question.
type QuestionOption struct {
	ID    string
	Date  string // Date is the day or month that the subject means with this answer, in ISO 8601, or empty.
	Marks []Mark // Marks shows what the tool would find with this answer.
}

// Ask records a question, and returns the index of the option that the user has chosen. It returns 0 if there is no
// valid answer, or if the receiver is nil. A question with a single option is not recorded.
func (i *Interview) Ask(q Question) int {
	if i == nil || len(q.Options) < 2 {
		return 0
	}
	chosen := max(slices.IndexFunc(q.Options, func(o QuestionOption) bool { return o.ID == i.Answers[q.ID] }), 0)
	q.Chosen = q.Options[chosen].ID
	i.Questions = append(i.Questions, q)
	return chosen
}
