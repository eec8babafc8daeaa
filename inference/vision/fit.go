package vision

import "gonum.org/v1/gonum/floats"

// Solve solves a system of linear equations in place, by Gauss-Jordan elimination. Each row contains an equation's
// coefficients followed by its right-hand side. Afterwards, the last element of row i is the value of unknown i. The
// matrix must be positive definite. Unlike gonum's solvers, Solve allocates nothing, which suits the path of a frame.
func Solve(rows ...[]float64) {
	for i, pivot := range rows {
		scale := 1 / pivot[i]
		for k := range pivot {
			pivot[k] *= scale
		}
		for j, row := range rows {
			if j == i {
				continue
			}
			factor := row[i]
			for k := range row {
				row[k] -= factor * pivot[k]
			}
		}
	}
}

// LeastSquares returns the coefficients of the linear combination of columns that best approximates the vector `want`.
// It solves the normal equations, after adding `damping` to their diagonal as in Levenberg's method.
func LeastSquares(columns [][]float64, want []float64, damping float64) []float64 {
	n := len(columns)
	rows := make([][]float64, n)
	for i, column := range columns {
		rows[i] = make([]float64, n+1)
		for j := range i + 1 {
			rows[i][j] = floats.Dot(column, columns[j])
			rows[j][i] = rows[i][j]
		}
		rows[i][i] += damping
		rows[i][n] = floats.Dot(column, want)
	}
	Solve(rows...)
	x := make([]float64, n)
	for i, row := range rows {
		x[i] = row[n]
	}
	return x
}
