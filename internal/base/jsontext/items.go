// SPDX-License-Identifier: Apache-2.0

package jsontext

import "iter"

// Items yields the members of an object with their quoted names, or the elements of an array with nil, as
// they were written. The container must be valid and begin at the first byte; Items ends at what is not.
func Items(container []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(quotedName, value []byte) bool) {
		s := Scanner[[]byte]{Text: container, Pos: 1}
		if c := s.Peek(); c == '}' || c == ']' {
			return
		}
		for more := true; more; more = s.Accept(',') {
			var name []byte
			if container[0] == '{' {
				name, _ = s.Raw() // After an error there is no colon.
				if !s.Accept(':') {
					return
				}
			}
			value, err := s.Raw()
			if err != nil || !yield(name, value) {
				return
			}
		}
	}
}
