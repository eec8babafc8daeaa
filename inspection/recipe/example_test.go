package recipe_test

import (
	"fmt"

	"github.com/assay-vision/assay/inspection/recipe"
)

func ExampleParse() {
	const text = `name: board
model: pcb-pair
classes:
  scratch: {review_at: 0.4, reject_at: 0.8}
budget: 150ms
`
	r, err := recipe.Parse("board.yaml", []byte(text), nil)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(r.Name, r.Model.Name, r.Budget, r.Classes["scratch"].RejectAt)
	// Output: board pcb-pair 150ms 0.8
}
