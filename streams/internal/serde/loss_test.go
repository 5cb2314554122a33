// SPDX-License-Identifier: Apache-2.0

package serde

import (
	"fmt"
	"math/big"
	"reflect"
	"sync"
	"testing"
	"time"
)

func TestLossOf(t *testing.T) {
	type (
		Open   struct{ Sum int }
		hidden struct{ sum int }
		half   struct{ Sum, n int }
		tree   struct {
			*tree
			Children []tree
		}
	)
	for _, c := range []struct {
		value any
		want  string
	}{
		{Open{}, "<nil> []"},
		{struct{}{}, "<nil> []"},
		{map[string]struct{}{}, "<nil> []"},
		{tree{tree: nil}, "<nil> []"},
		{struct{ At time.Time }{}, "<nil> []"},
		{struct{ N *big.Int }{}, "<nil> []"},
		{struct {
			sync.Mutex
			Open
			Cache hidden `json:"-"`
		}{}, "<nil> []"},
		{half{n: 1}, "<nil> [serde.half.n]"},
		{struct{ half }{}, "<nil> [serde.half.n]"},
		{hidden{sum: 1}, "serde.hidden [serde.hidden.sum]"},
		{map[string][]*hidden{}, "serde.hidden [serde.hidden.sum]"},
		{struct{ Inner hidden }{}, "serde.hidden [serde.hidden.sum]"},
		{struct {
			Count int
			Cache *hidden
		}{}, "<nil> [serde.hidden.sum]"},
		{struct {
			Cache hidden
			At    time.Time
		}{}, "<nil> [serde.hidden.sum]"},
		{struct{ Seen map[string]hidden }{}, "<nil> [serde.hidden.sum]"},
	} {
		loss := LossOf(reflect.TypeOf(c.value))
		if got := fmt.Sprint(loss.Empty, " ", loss.Fields); got != c.want {
			t.Errorf("%T: got %s, want %s", c.value, got, c.want)
		}
	}
}
