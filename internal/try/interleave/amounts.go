package interleave

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Two calls exceed a balance, a stock or a quota only if each takes more than half of it. This file finds such
// amounts by trying them, so the limit may also be a constant in the source, or the result of a calculation.

var (
	// notAnAmount matches the folded names of numbers that identify or describe something.
	notAnAmount = regexp.MustCompile(`^(from|to|age|year|month|day|page|lat|lon|lng)$|phone|mobile|zip|postal|itude$|(status|type|timestamp)$`)
	// number captures a number in a result or a response, and its name if it has one.
	number  = regexp.MustCompile(`(?:(\w+)"?[=:]\s*"?|^|\s)-?(\d{1,12}(?:\.\d+)?)(?:$|[\s,;"}\]])`)
	rowsTag = regexp.MustCompile(`^(?:INSERT 0|UPDATE|DELETE|SELECT) (\d+)$`)
)

func isAmountName(name string) bool {
	return !identifierName.MatchString("."+name) && !notAnAmount.MatchString(fold(name))
}

// An amount is a field with a number.
type amount struct {
	field
	usual float64
}

func (a amount) of(n float64) string { return a.with(strconv.FormatFloat(n, 'f', -1, 64)) }

// amounts returns the fields of a request that may be amounts. It returns nil if the request only inserts rows.
func (s *search) amounts(step int) (all []amount) {
	isInsert := func(s statement) bool {
		return s.Changed && mentions(s.Text, "insert") && !mentions(s.Text, "where") && !readsAndWrites(s)
	}
	if every(s.profiles[step].statements, isInsert) {
		return nil
	}
	for _, in := range s.inputs(s.Script[step]) {
		n, err := strconv.ParseFloat(strings.Replace(in.value(), "$number", strconv.Itoa(racingValues), 1), 64)
		if err == nil && n >= 0 && n < 1e12 && isAmountName(in.name) && in.declared.OneOf == nil && len(all) < maxFields {
			all = append(all, amount{in.field, n})
		}
	}
	return all
}

// numbersSeen returns the amounts in the results of a request's statements, in its response and in the responses of its
// providers, followed by their differences, such as the remainder of a quota.
func (s *search) numbersSeen(step int) (all []float64) {
	const most = 6
	var texts []string
	for _, statement := range s.profiles[step].statements {
		if !rowsTag.MatchString(statement.Result) {
			texts = append(texts, statement.Result)
		}
	}
	for _, i := range append([]int{step}, s.providers(step)...) {
		texts = append(texts, s.profiles[i].response.Body)
	}
	add := func(n float64) {
		if n = math.Round(n*1e6) / 1e6; n > 0 && !slices.Contains(all, n) {
			all = append(all, n)
		}
	}
	for _, m := range number.FindAllStringSubmatch(strings.Join(texts, " "), -1) {
		if n, _ := strconv.ParseFloat(m[2], 64); len(all) < most && isAmountName(m[1]) && !timeName.MatchString(m[1]) {
			add(n)
		}
	}
	seen := slices.Clone(all)
	for _, a := range seen {
		for _, b := range seen {
			add(a - b)
		}
	}
	return all
}

func halfPlusOne(n float64) float64 { return math.Floor(n/2) + 1 }

// fitAmount looks for an amount with which a write that has no effect has one. It returns the step that it has added,
// or -1.
func (s *search) fitAmount(step int) int {
	return s.deriveFirstEffective(step, s.profiles[step].setup, s.fittingAmounts(step))
}

// fittingAmounts returns the texts of a request with amounts that its data may demand: the total of an invoice, the
// version of a row, or more than the highest bid.
func (s *search) fittingAmounts(step int) (texts []string) {
	const most = 12
	seen := s.numbersSeen(step)
	seen = seen[:min(most, len(seen))]
	for _, n := range slices.Clone(seen) {
		seen = append(seen, math.Floor(n)+1)
	}
	for _, a := range s.amounts(step) {
		for _, n := range without(append(seen, 1), a.usual) {
			texts = append(texts, a.of(n))
		}
	}
	return texts
}

// addLimits adds variants of a write whose amounts are near the most that the service accepts.
func (s *search) addLimits(step int) {
	seen := s.numbersSeen(step)
	for _, a := range s.amounts(step) {
		var chosen []float64
		if largest := s.largestAccepted(step, a, seen); slices.Contains(seen, largest) {
			chosen = []float64{halfPlusOne(largest), largest} // taking everything may run other code
		} else if largest > 0 {
			chosen = []float64{largest}
		} else if limit := slices.Max(append(seen, 0)); limit > 2*a.usual && limit < maxAmount { // it may change only the result
			chosen = []float64{halfPlusOne(limit)}
		}
		for _, n := range slices.Compact(chosen) {
			if n > a.usual {
				if i := s.derive(step, a.of(n), s.profiles[step].setup); !s.profiles[i].tookEffect() {
					s.profiles[i].role = unused
				}
			}
		}
	}
}

// maxAmount bounds the search for a limit. The sum of the amounts up to it fits in 32 bits.
const maxAmount = 1 << 28

// isAccepted reports whether a call had the effects of the profiled one. A service may respond to an excessive amount
// with 200, and only record that it was declined.
func (p *profile) isAccepted(e exchange) bool {
	return e.tookEffect() && len(without(tablesIn(p.statements, true), tablesIn(e.statements, true)...)) == 0
}

// work returns a measure of the cost of a call.
func (e *exchange) work() int {
	total := len(e.response.Body)
	for _, s := range e.statements {
		total += len(s.Text) + len(strings.Join(s.Parameters, " "))
		if m := rowsTag.FindStringSubmatch(s.Result); m != nil {
			rows, _ := strconv.Atoi(m[1]) // 0 if it overflows
			total += rows
		}
	}
	return total
}

// upperBound sends growing amounts until one is rejected, and returns their sum. It returns 0 if there is no limit, or
// if the cost of a call grows with the amount, as for a number of tickets to print.
func (s *search) upperBound(step int, a amount, seen []float64) (sum float64) {
	p := &s.profiles[step]
	r := s.startAfter(p.setup)
	defer r.sim.Close()
	for i, n := 0, 4*max(1, math.Ceil(a.usual)); n <= max(maxAmount, 4*slices.Max(append(seen, 0))); i, n = i+1, 4*n {
		e := r.sendText(step, a.of(n), i)
		switch sum += n; {
		case e.response.Status == 0 || r.hasCrashed() || e.work() > 8*p.work()+10_000:
			return 0
		case !p.isAccepted(e):
			return sum
		}
	}
	return 0
}

// largestAccepted returns an amount that the service accepts, and that is more than half of the most that it accepts.
// It returns 0 if there is no limit. It sends shrinking amounts in one run, because a rejected call takes nothing.
func (s *search) largestAccepted(step int, a amount, seen []float64) float64 {
	bound := s.upperBound(step, a, seen)
	if bound == 0 {
		return 0
	}
	candidates := filter(seen, func(n float64) bool { return a.usual < n && n < bound })
	for n := bound; n > max(1, a.usual); n = math.Ceil(n / 2) {
		candidates = append(candidates, n)
	}
	slices.Sort(candidates)
	r := s.startAfter(s.profiles[step].setup)
	defer r.sim.Close()
	for i, n := range slices.Backward(slices.Compact(candidates)) {
		if e := r.sendText(step, a.of(n), i); r.hasCrashed() || n == bound && s.profiles[step].isAccepted(e) {
			return 0 // the amount was not the reason for the rejection
		} else if s.profiles[step].isAccepted(e) {
			return n
		}
	}
	return a.usual
}
