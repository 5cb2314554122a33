// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"fmt"
	"net/http"
)

// Error is a refused request with its HTTP status. Where Kafka has the case the text is Kafka's, since
// clients match on it.
type Error struct {
	Status  int
	Message string
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an *Error.
func Errorf(status int, format string, args ...any) error {
	return &Error{status, fmt.Sprintf(format, args...)}
}

// WrongWorkerError says that the worker at URL has to handle the request.
type WrongWorkerError struct{ URL string }

func (e *WrongWorkerError) Error() string { return "the request is for the worker at " + e.URL }

func notFound(name string) error { return Errorf(http.StatusNotFound, "Connector %s not found", name) }

var errRebalancing = &Error{http.StatusConflict, "Request cannot be completed because a rebalance is expected"}
