// SPDX-License-Identifier: Apache-2.0

package route

import "net/http"

// A browser sends a request again, without telling the page, if a connection that it has used before closes without a response. If
// a node dies right after a change, one click then reaches a second node: a record is sent twice, or the user reads that nothing was
// changed. The ticket cannot prevent that, because the server keeps nothing between requests.
//
// So the response begins before the change does. Its status is then 200, and a failure of the change is told by its body, in which
// only a Failure has the field "status".

// clickResponse is the response of a Change.
type clickResponse struct {
	http.ResponseWriter
	begun bool
}

// begin sends the status and the headers. It fails if the browser has gone.
func (w *clickResponse) begin() error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusOK)
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func (w *clickResponse) WriteHeader(status int) {
	if !w.begun {
		w.begun = true
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *clickResponse) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// withOutcome tells what has become of a click, if the failure is one of the cluster and so does not tell it.
func withOutcome(f *Failure, outcome string) *Failure {
	if f.Status < http.StatusInternalServerError {
		return f
	}
	return &Failure{Status: f.Status, Message: outcome + " " + f.Message, Command: f.Command}
}
