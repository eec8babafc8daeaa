package onnx

// CountOperator returns how many nodes of the main graph run the given operator.
func CountOperator(file []byte, op string) (count int) {
	for _, f := range graphFields(file) {
		if f.number == graphNodeField && stringField(f.body, nodeOpTypeField) == op {
			count++
		}
	}
	return count
}
