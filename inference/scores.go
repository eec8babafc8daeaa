package inference

import "github.com/assay-vision/assay/inspection"

// observeScore adds a production frame's highest defect score to its product's histogram. It skips frames that could
// not be fully inspected, because their scores say nothing about the product.
func (e *Engine) observeScore(job *inspection.Job, o *inspection.Observation, ruling *inspection.Ruling) {
	if !isProduction(job) || job.Frame.Simulated || ruling.Source != inspection.SourceModel {
		return
	}
	score, scored := highestScore(job.Recipe.Tool(""), o.Candidates)
	for _, region := range ruling.Regions {
		output := o.Regions[region.Name]
		if s, ok := highestScore(job.Recipe.Tool(region.Tool), output.Candidates); ok {
			score = max(score, s)
			scored = true
		}
		for _, object := range output.OfObjects {
			s, _ := highestScore(job.Recipe.Tool(region.Tool), object.Candidates)
			score = max(score, s)
		}
	}
	if !scored {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	// The recipe may have been unloaded during this frame. Do not create a series then, because nobody would delete it.
	if e.instances[instanceKey{job.Recipe.Digest, job.Model.Digest}] != nil {
		e.metrics.scores.WithLabelValues(job.Recipe.Name).Observe(score)
	}
}

// highestScore returns the highest score among the candidates, leaving out ignored classes such as a classifier's
// "good". It returns false for a tool that scores no defects, because it has no model or sorts parts into kinds.
func highestScore(tool inspection.Tool, candidates []inspection.Candidate) (score float64, scored bool) {
	if tool.Model.Name == "" || tool.Classifier != nil {
		return 0, false
	}
	for _, c := range candidates {
		if rule, _ := tool.Rule(c.Class); !rule.Ignore {
			score = max(score, c.Score)
		}
	}
	return score, true
}
