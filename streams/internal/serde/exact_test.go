// SPDX-License-Identifier: Apache-2.0

package serde

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// fill gives a variable a random value, mostly an extreme one.
func fill(r *rand.Rand, v reflect.Value) {
	bits := pick(r, 0, 1, math.MaxUint64, 1<<53+1, r.Uint64())
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(pick[int64](r, 0, -1, 1e9, 253402300799, 253402300800), pick[int64](r, 0, 1, 999999999)).UTC()))
	case v.CanInt():
		v.SetInt(pick(r, int64(bits), -1<<(v.Type().Bits()-1), 1<<(v.Type().Bits()-1)-1))
	case v.CanUint():
		v.SetUint(bits)
	case v.CanFloat():
		finite := pick(r, 0, math.Copysign(0, -1), 0.1, math.MaxFloat32, math.SmallestNonzeroFloat64, r.NormFloat64())
		v.SetFloat(pick(r, finite, finite, finite, finite, finite, finite, pick(r, math.NaN(), math.Inf(-1), math.MaxFloat64)))
	case v.Kind() == reflect.Bool:
		v.SetBool(bits&1 == 1)
	case v.Kind() == reflect.String:
		v.SetString(pick(r, "", "a", "\x00", "<\u2028>", "\ufffd", `\ufffd`, "😀", "12345678901234567890", pick(r, "b", "é"[:1])))
	default:
		fillComposite(r, v)
	}
}

func fillComposite(r *rand.Rand, v reflect.Value) {
	made := func(t reflect.Type) reflect.Value {
		part := reflect.New(t).Elem()
		fill(r, part)
		return part
	}
	switch v.Kind() {
	case reflect.Interface:
		v.Set(reflect.ValueOf(pick[any](r, int64(math.MaxInt64), uint64(1<<53+1), 1.5, "a", []any{int64(math.MinInt64), 2.0})))
	case reflect.Pointer:
		v.Set(made(v.Type().Elem()).Addr())
	case reflect.Slice:
		v.Set(reflect.Append(v, made(v.Type().Elem())))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(made(v.Type().Key()), made(v.Type().Elem()))
	case reflect.Struct:
		for _, field := range v.Fields() {
			fill(r, field)
		}
	}
}

// printed is the same for equal values, also for NaN and for an integer in an interface that has another Go type.
func printed(v any) string { return fmt.Sprintf("%+v", reflect.Indirect(reflect.ValueOf(v))) }

// keeps requires that the default serde returns a random T, or names the field that it refuses. It reports which.
func keeps[T any](t *testing.T, seed uint64) bool {
	var v T
	fill(rand.New(rand.NewPCG(seed, 0)), reflect.ValueOf(&v).Elem())
	what := fmt.Sprintf("seed %d: %T %q", seed, v, printed(v))

	b, err := Default[T]().Append(nil, v)
	if err != nil {
		assert.Result(t, what, "", err, "error: the field F")
		return false
	}
	back, err := Default[T]().Decode(b)
	assert.Result(t, what, printed(back), err, printed(v))
	return true
}

type in[T any] struct{ F T }

func TestSimDefaultSerdesKeepValuesOrNameTheField(t *testing.T) {
	type name string
	type cents int64
	checks := []func(*testing.T, uint64) bool{
		keeps[string], keeps[[]byte], keeps[bool], keeps[float32], keeps[float64], keeps[name], keeps[cents],
		keeps[*cents], keeps[*float32],
		keeps[int], keeps[int8], keeps[int16], keeps[int32], keeps[int64],
		keeps[uint], keeps[uint8], keeps[uint16], keeps[uint32], keeps[uint64],
		keeps[in[string]], keeps[in[[]byte]], keeps[in[int64]], keeps[in[uint64]], keeps[in[float32]], keeps[in[float64]],
		keeps[in[time.Time]], keeps[in[any]], keeps[in[map[string]any]], keeps[in[map[int64][]name]], keeps[*in[[]in[any]]],
		keeps[in[map[name]in[any]]],
	}

	kept := make([]bool, len(checks))
	for seed := range seeds.All(t, 200, 1) {
		for i, check := range checks {
			kept[i] = check(t, seed) || kept[i]
		}
	}
	for i := range checks {
		assert.Equal(t, fmt.Sprint("some value of type number ", i, " was kept"), kept[i] || seeds.One(), true)
	}
}

func TestJSONNamesWhatItRefuses(t *testing.T) {
	_, err := JSON[in[[]in[string]]]{}.Append(nil, in[[]in[string]]{[]in[string]{{"a"}, {"\xff"}}})
	assert.Result(t, "a string that is not UTF-8", "", err, "error: the field F[1].F: the string is not valid UTF-8")

	type cycle struct{ Left, Right *cycle }
	endless := &cycle{}
	endless.Left, endless.Right = endless, endless
	_, err = JSON[*cycle]{}.Append(nil, endless)
	assert.Result(t, "a cycle", "", err, "error: cycle")
}

func TestOnlyIntegersThatAFloatWouldChangeBecomeNumbers(t *testing.T) {
	for padding := range 17 {
		text := strings.Repeat(" ", padding) + `[9007199254740993,9007199254740992,0.1,7]`
		got, err := JSON[any]{}.Decode([]byte(text))
		assert.NoError(t, err)
		assert.Equal[any](t, text, got, []any{json.Number("9007199254740993"), 9007199254740992.0, 0.1, 7.0})
	}
}
