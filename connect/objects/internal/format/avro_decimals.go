// SPDX-License-Identifier: Apache-2.0

package format

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// PrecisionSetting has the precision that Avro files give to decimals that declare none. Java's converter gives them
// 64, for which Spark refuses the whole file.
const PrecisionSetting = "gregor.avro.decimal.precision"

const precisionAdvice = "raise " + PrecisionSetting + ", but Spark reads at most 38 digits"

// undeclaredScale returns the scale of a decimal that needs a precision. Avro has no decimals with a negative scale.
func undeclaredScale(s *connect.Schema) (scale int32, ok bool) {
	if s.Name != connect.DecimalName || s.Kind != connect.KindBytes {
		return 0, false
	}
	precision, _ := strconv.Atoi(s.Params[connect.PrecisionParam])
	scale, _ = s.Scale()
	return scale, precision == 0 && scale >= 0
}

// withPrecision returns a copy of a finite schema in which each decimal has a precision, unless that is 0.
func withPrecision(s *connect.Schema, precision int) (_ *connect.Schema, err error) {
	if s == nil {
		return nil, nil
	}
	c := *s
	if scale, undeclared := undeclaredScale(s); undeclared && precision > 0 {
		if int(scale) > precision {
			return nil, fmt.Errorf("a decimal with the scale %d does not fit the precision %d; %s", scale, precision, precisionAdvice)
		}
		c.Params = connect.Config(s.Params).With(connect.PrecisionParam, strconv.Itoa(precision))
	}
	if c.Key, err = withPrecision(s.Key, precision); err != nil {
		return nil, err
	}
	if c.Elem, err = withPrecision(s.Elem, precision); err != nil {
		return nil, err
	}
	c.Fields = slices.Clone(s.Fields)
	for i, f := range s.Fields {
		if c.Fields[i].Schema, err = withPrecision(f.Schema, precision); err != nil {
			return nil, values.InField(f.Name, err)
		}
	}
	return &c, nil
}

// digitsCheck returns a function that refuses a value with a decimal that has more digits than withPrecision declares for it.
// It is nil if a finite schema has no such decimal.
func digitsCheck(s *connect.Schema, precision int) func(v any) error {
	if s == nil || precision == 0 {
		return nil
	}
	check := physicalDigitsCheck(s, precision)
	if check == nil {
		return nil
	}
	return func(v any) error {
		v, err := s.Physical(v)
		if err != nil || v == nil {
			return err
		}
		return check(v)
	}
}

func physicalDigitsCheck(s *connect.Schema, precision int) func(v any) error {
	if scale, undeclared := undeclaredScale(s); undeclared {
		limit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
		return func(v any) error {
			b, _ := v.([]byte)
			if d := connect.DecimalFromBytes(b, scale); d.Unscaled.CmpAbs(limit) >= 0 {
				return fmt.Errorf("%.80s has more than %d digits; %s", d, precision, precisionAdvice)
			}
			return nil
		}
	}
	if s.Kind == connect.KindStruct {
		return fieldsDigitsCheck(s.Fields, precision)
	}
	checkKey, checkElement := digitsCheck(s.Key, precision), digitsCheck(s.Elem, precision)
	if checkKey == nil && checkElement == nil {
		return nil
	}
	return func(v any) error {
		var keys []any
		elements, _ := v.([]any)
		if s.Kind == connect.KindMap {
			for _, e := range values.Entries(v) {
				keys, elements = append(keys, e.Key), append(elements, e.Value)
			}
		}
		if err := checkEach(checkKey, keys); err != nil {
			return err
		}
		return checkEach(checkElement, elements)
	}
}

func checkEach(check func(any) error, all []any) error {
	for i := 0; check != nil && i < len(all); i++ {
		if err := check(all[i]); err != nil {
			return err
		}
	}
	return nil
}

func fieldsDigitsCheck(fields []connect.Field, precision int) func(v any) error {
	checks := make([]func(any) error, len(fields))
	needed := false
	for i, f := range fields {
		checks[i] = digitsCheck(f.Schema, precision)
		needed = needed || checks[i] != nil
	}
	if !needed {
		return nil
	}
	return func(v any) error {
		record, _ := v.(connect.Struct)
		for i, value := range record.Values {
			if err := checkEach(checks[i], []any{value}); err != nil {
				return values.InField(fields[i].Name, err)
			}
		}
		return nil
	}
}
