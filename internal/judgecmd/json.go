package judgecmd

import (
	"encoding/json"
	"io"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// resultJSON is the output of --json for one history.
type resultJSON struct {
	Verdict     string `json:"verdict"`             // holds, violated or undecided; among several also error
	Guarantee   string `json:"guarantee,omitempty"` // of the weakest level that is violated
	Operations  int    `json:"operations"`
	Sessions    int    `json:"sessions"`
	Explanation string `json:"explanation"`

	File      string        `json:"file"`
	Format    string        `json:"format,omitempty"`
	Remarks   []string      `json:"remarks,omitempty"`
	Levels    []levelJSON   `json:"levels"`
	Strongest []string      `json:"strongest"`
	Weaker    []levelJSON   `json:"weaker,omitempty"` // without --level, if it is violated; without witnesses
	Anomalies []anomalyJSON `json:"anomalies"`
}

type levelJSON struct {
	Level     string          `json:"level"`
	Verdict   string          `json:"verdict"`
	Reason    string          `json:"reason,omitempty"`
	Rule      string          `json:"rule,omitempty"`
	Guarantee string          `json:"guarantee,omitempty"`
	Witness   []operationJSON `json:"witness,omitempty"`
}

type anomalyJSON struct {
	Name        string          `json:"name"`
	Count       int             `json:"count"`
	Explanation string          `json:"explanation"`
	Witness     []operationJSON `json:"witness"`
}

type operationJSON struct {
	Line        int      `json:"line,omitempty"`
	Session     string   `json:"session"`
	Transaction int      `json:"transaction,omitempty"`
	Op          string   `json:"op"`
	Key         string   `json:"key"`
	Expected    string   `json:"expected,omitempty"`
	Version     string   `json:"version,omitempty"`
	Value       string   `json:"value,omitempty"`
	List        []string `json:"list,omitempty"`
	Outcome     string   `json:"outcome"`
	Invoked     int64    `json:"invoked,omitempty"`
	Returned    int64    `json:"returned,omitempty"`
}

func (r *checkResult) asJSON(explanation string) resultJSON {
	out := resultJSON{
		Verdict: r.status().String(), Operations: r.operations, Sessions: r.sessions,
		Explanation: explanation, File: r.path, Format: string(r.format), Remarks: r.remarks,
		Levels: []levelJSON{}, Strongest: []string{}, Anomalies: []anomalyJSON{},
	}
	if v, violated := r.weakestViolation(); violated && v.Guarantee != 0 {
		out.Guarantee = v.Guarantee.String()
	}
	for _, v := range r.report.Verdicts {
		level := levelJSON{Level: levelFlagName(v.Level), Verdict: v.Status.String(), Reason: v.Reason}
		if v.Status == checker.Violated {
			level.Rule, level.Witness = v.Rule.String(), witnessJSON(r.history, v.Witness)
			if v.Guarantee != 0 {
				level.Guarantee = v.Guarantee.String()
			}
		}
		out.Levels = append(out.Levels, level)
	}
	for _, level := range r.report.Strongest() {
		out.Strongest = append(out.Strongest, levelFlagName(level))
	}
	if r.weaker != nil {
		for _, v := range r.weaker.Verdicts {
			out.Weaker = append(out.Weaker, levelJSON{Level: levelFlagName(v.Level), Verdict: v.Status.String()})
		}
	}
	for _, a := range r.report.Anomalies {
		out.Anomalies = append(out.Anomalies, anomalyJSON{a.Name, a.Count, a.Story, witnessJSON(r.history, a.Witness)})
	}
	return out
}

func witnessJSON(h checker.History, witness []int) []operationJSON {
	all := []operationJSON{}
	for _, i := range witness {
		op := &h.Operations[i]
		all = append(all, operationJSON{
			Line: op.Line, Session: h.SessionName(op.Session), Transaction: op.Transaction, Op: op.Kind.String(),
			Key: op.Key, Expected: op.Expected, Version: op.Version, Value: op.Value, List: slices.Collect(op.List.All()),
			Outcome: op.Outcome.String(), Invoked: op.Invoked, Returned: op.Returned,
		})
	}
	return all
}

func printJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}
