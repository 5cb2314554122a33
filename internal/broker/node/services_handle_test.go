// SPDX-License-Identifier: Apache-2.0

package node

import (
	"reflect"
	"testing"

	"gregor/internal/broker/node/services"
)

// Services find some methods by a type assertion, so the compiler would not report one that is missing.
func TestHandleHasAllMethodsOfServices(t *testing.T) {
	for method := range reflect.TypeFor[*services.Services]().Methods() {
		if _, ok := reflect.TypeFor[*Services]().MethodByName(method.Name); !ok {
			t.Errorf("services.Handle lacks the method %s", method.Name)
		}
	}
}
