package routes

import (
	"slices"
	"strings"
)

// recordMethodComparison records that the handler compares the request's method with a literal.
func (v *handlerAnalysis) recordMethodComparison(literal string) {
	if method := strings.ToUpper(literal); slices.Contains(reportedMethods, method) {
		v.mentioned = appendUnique(v.mentioned, method)
	}
}

// recordRejectionStatus marks the request as rejected if a call's arguments include a status code that rejects the
// method.
func (v *handlerAnalysis) recordRejectionStatus(args []abstractValue) {
	for _, a := range args {
		status, _ := scalarOf[int](a)
		if v.routed && slices.Contains([]int{301, 400, 404, 405, 500, 501}, status) {
			v.rejected = true
		}
	}
}

// findAcceptedRequests analyzes the handler of r once for each HTTP method that r is registered for. If r specifies no
// methods, it uses those that the handler's code checks for.
func (w *interpreter) findAcceptedRequests(r *routeRegistration, path string) (accepted []*handlerAnalysis) {
	for _, m := range r.methods {
		if slices.Contains(reportedMethods, m) {
			accepted = append(accepted, w.analyzeRequest(r, m, path))
		}
	}
	if len(r.methods) > 0 {
		return accepted
	}
	other := w.analyzeRequest(r, "OTHER", path)
	named := other.mentioned
	if len(named) == 0 || other.delegate != nil {
		other.method = ""
		return []*handlerAnalysis{other}
	}
	for i := 0; i < len(named); i++ {
		v := w.analyzeRequest(r, named[i], path)
		named, accepted = appendUnique(named, v.mentioned...), append(accepted, v)
	}
	switch { // the default branch serves GET or POST, whichever is not mentioned
	case !other.responded:
	case !slices.Contains(named, "GET"):
		other.method, accepted = "GET", append(accepted, other)
	case !slices.ContainsFunc(named, isWriteMethod) && other.body != None:
		other.method, accepted = "POST", append(accepted, other)
	}
	// A handler that reads the path may reject a method for some paths only.
	return slices.DeleteFunc(accepted, func(v *handlerAnalysis) bool { return v.rejected && (v == other || !v.readsPath) })
}
