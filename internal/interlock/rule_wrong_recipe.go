package interlock

var wrongRecipe = rule{
	code:    RefusalRecipe,
	problem: "PART_WRONG_RECIPE",
	when:    "The caller gave `recipe`, and another recipe judged the run or one of its frames.",
	remedy:  "Select the right recipe, and inspect the part again.",
	check: withRun(func(e evidence) Fact {
		const remedy = "select the right recipe, and measure the part again"
		switch want := e.question.Recipe; {
		case want == "":
		case e.Run.Recipe != want:
			return refusef("the part was judged by recipe %q, not by %q: %s", e.Run.Recipe, want, remedy)
		case e.Run.OtherRecipe != "":
			return refusef(
				"a frame of the part was judged by recipe %q, not by %q: %s",
				e.Run.OtherRecipe,
				want,
				remedy,
			)
		}
		return Clear()
	}),
}
