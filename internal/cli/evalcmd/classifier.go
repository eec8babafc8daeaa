package evalcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/teach/eval"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// sortMetrics are the metrics of a taught classifier, for which an unsure answer is neither right nor wrong.
type sortMetrics struct {
	classMetrics
	right, wrong, unsure int
}

// isClassifier reports whether a model's labels are those of a taught classifier.
func isClassifier(labels []string) bool {
	return slices.Contains(labels, inspection.ClassUnsure)
}

// evalClassifier compares the recorded class of each region with the name of its image's folder.
func evalClassifier(ctx context.Context, a *cli.App, rec *recordedSet, run *evalRun) (metrics, error) {
	answers := slices.Repeat([][]string{{""}}, len(run.set.Images))
	err := eachResult(ctx, a, rec, run, func(image int, _ *assayv1.Result, j *assayv1.Judgement) error {
		answers[image] = sortAnswers(j, run.set.Images[image].File)
		return nil
	})
	if err != nil {
		return nil, err
	}
	var m sortMetrics
	var truths, predictions []string
	classes := slices.Clone(run.set.Classes)
	for i, im := range run.set.Images {
		for _, answer := range answers[i] {
			switch answer {
			case im.Class:
				m.right++
			case "": // The summary counts the images that were not judged.
			case inspection.ClassUnsure:
				answer = ""
				m.unsure++
			default:
				m.wrong++
				if !slices.Contains(classes, answer) {
					classes = append(classes, answer)
				}
			}
			truths = append(truths, im.Class)
			predictions = append(predictions, answer)
		}
	}
	m.Confusion, err = eval.NewConfusion(classes, truths, predictions)
	return m, err
}

// sortAnswers returns the class of each region. For a file in CLASS/REGION/, it returns only that region's class.
func sortAnswers(j *assayv1.Judgement, file string) (answers []string) {
	_, belowClass, _ := strings.Cut(file, "/")
	for _, g := range j.GetRegions() {
		for _, v := range g.GetValues() {
			if v.GetName() != inspection.ValueClass {
				continue
			}
			if strings.HasPrefix(belowClass, g.GetName()+"/") {
				return []string{v.GetText()}
			}
			answers = append(answers, v.GetText())
		}
	}
	if len(answers) == 0 { // An imported classifier may have a label "unsure" too.
		return []string{topCandidate(j).GetClass()}
	}
	return answers
}

func (m sortMetrics) print(a *cli.App) error {
	err := m.classMetrics.print(a)
	fmt.Fprintf(a.Out, "\nAnswers: %d right, %d wrong, %d unsure. Column %s has the unsure and the unjudged.\n\n",
		m.right, m.wrong, m.unsure, noClass)
	return err
}

func (m sortMetrics) json() map[string]any {
	out := m.classMetrics.json()
	out["right"] = m.right
	out["wrong"] = m.wrong
	out["unsure"] = m.unsure
	return out
}
