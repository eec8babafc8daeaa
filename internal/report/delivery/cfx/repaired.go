package cfx

import (
	"cmp"
	"time"

	"github.com/assay-vision/assay/inspection/trace"
)

// repairSuccessful is the RepairResult sent for every repair. It means just that the repair was carried out. The next
// run shows whether the part is good.
const repairSuccessful = "RepairSuccessful"

type unitsRepaired struct {
	TransactionID  string `json:"TransactionId"`
	RepairOperator struct {
		OperatorIdentifier string `json:"OperatorIdentifier"`
		ActorType          string `json:"ActorType"`
	} `json:"RepairOperator"`
	RepairedUnits []repairedUnit `json:"RepairedUnits"`
}

type repairedUnit struct {
	UnitIdentifier string   `json:"UnitIdentifier"`
	OverallResult  string   `json:"OverallResult"`
	Repairs        []repair `json:"Repairs"`
}

type repair struct {
	UniqueIdentifier string    `json:"UniqueIdentifier"`
	RepairName       string    `json:"RepairName"`
	RepairEndTime    time.Time `json:"RepairEndTime"`
	Comments         string    `json:"Comments,omitempty"`
	Result           string    `json:"Result"`
}

// UnitsRepaired returns one CFX message for each repair that followed the run. The messages have the same TransactionId
// as the message about that run.
func UnitsRepaired(source string, run trace.Run) (messages []Envelope) {
	for _, r := range run.Repairs {
		if r.After != run.Number {
			continue
		}
		body := unitsRepaired{TransactionID: guid("part/" + string(run.ID))}
		body.RepairOperator.OperatorIdentifier = r.By
		body.RepairOperator.ActorType = "Human"
		body.RepairedUnits = []repairedUnit{{
			UnitIdentifier: run.Serial,
			OverallResult:  repairSuccessful,
			Repairs: []repair{{
				UniqueIdentifier: r.ID,
				RepairName:       cmp.Or(r.Code, "repair"),
				RepairEndTime:    r.At.UTC(),
				Comments:         r.Note,
				Result:           repairSuccessful,
			}},
		}}
		id := "repair/" + string(run.ID) + "/" + r.ID
		messages = append(messages, envelope("CFX.Production.ReworkAndRepair.UnitsRepaired", source, id, body))
	}
	return messages
}
