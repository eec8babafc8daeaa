package interlock

import "testing"

func TestRuleWrongRecipe(t *testing.T) {
	testRule(t, "RECIPE", []ruleCase{
		{
			name:   "the right recipe",
			change: func(e *evidence) { e.question.Recipe = "board" },
		},
		{
			name:   "another recipe",
			change: func(e *evidence) { e.question.Recipe = "boards" },
			want:   "the part was judged by recipe \"board\", not by \"boards\"",
		},
		{
			name: "one frame had another recipe",
			change: func(e *evidence) {
				e.question.Recipe = "board"
				e.Run.OtherRecipe = "x"
			},
			want: "a frame of the part was judged by recipe \"x\", not by \"board\"",
		},
		{
			name:   "the caller names no recipe",
			change: func(e *evidence) { e.Run.OtherRecipe = "x" },
		},
	})
}
