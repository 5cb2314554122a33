// SPDX-License-Identifier: Apache-2.0

package convert

import "gregor/connect"

// Verbatim returns the kind of value that a pair of converters writes unchanged, if the record has no key.
func Verbatim(key, value connect.Converter) (_ connect.Kind, ok bool) {
	switch key.(type) {
	case stringConverter, byteArray, *jsonConverter:
		ok = true
	}
	if s, isString := value.(stringConverter); isString {
		return connect.KindString, ok && s.encoding == nil
	}
	_, isBytes := value.(byteArray)
	return connect.KindBytes, ok && isBytes
}
