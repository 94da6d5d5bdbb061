package checker

import "slices"

// JudgeRuledOut returns a verdict for each write that is ruled out for a read: with that write chosen,
// and all other choices open.
func JudgeRuledOut(history History, level Level) (verdicts []Verdict) {
	check, err := newHistoryCheck(history, Limits{})
	if err != nil || check.chooser == nil {
		return nil
	}
	c := check.chooser
	c.level, c.budget = level, newBudget(c.historyIndex, c.limits)
	g, v := c.checkGuess(nil)
	if !v.OK() {
		return nil
	}
	c.certain = g.transactionAt
	for i, choice := range c.choices {
		ruledOut := c.impossibleWriteFilter(c.links[choice.link].operation)
		for _, write := range choice.writes {
			if ruledOut(write) {
				guess := slices.Repeat([]int32{unpicked}, len(c.choices))
				guess[i] = write
				_, v := c.checkGuess(guess)
				verdicts = append(verdicts, v)
			}
		}
	}
	return verdicts
}
