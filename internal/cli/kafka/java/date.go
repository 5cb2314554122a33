// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"strings"
	"time"
)

// DateFormat prints times by a pattern of Java's SimpleDateFormat; letters that
// it does not know stay as they are.
func DateFormat(pattern string) func(time.Time) string {
	return func(t time.Time) string {
		var b strings.Builder
		rs := []rune(pattern)
		for i := 0; i < len(rs); {
			n := i
			for n < len(rs) && rs[n] == rs[i] {
				n++
			}
			width := n - i
			num := func(v int) { fmt.Fprintf(&b, "%0*d", width, v) }

			switch rs[i] {
			case '\'':
				end := i + 1
				for end < len(rs) && rs[end] != '\'' {
					b.WriteRune(rs[end])
					end++
				}
				i = min(end+1, len(rs))
				continue
			case 'y':
				if width == 2 {
					num(t.Year() % 100)
				} else {
					num(t.Year())
				}
			case 'M':
				switch {
				case width >= 4:
					b.WriteString(t.Month().String())
				case width == 3:
					b.WriteString(t.Month().String()[:3])
				default:
					num(int(t.Month()))
				}
			case 'd':
				num(t.Day())
			case 'H':
				num(t.Hour())
			case 'h':
				num((t.Hour()+11)%12 + 1)
			case 'm':
				num(t.Minute())
			case 's':
				num(t.Second())
			case 'S':
				num(t.Nanosecond() / 1e6)
			case 'a':
				b.WriteString(t.Format("PM"))
			case 'E':
				b.WriteString(t.Format("Mon"))
			case 'Z':
				b.WriteString(t.Format("-0700"))
			case 'z':
				b.WriteString(t.Format("MST"))
			case 'X':
				b.WriteString(t.Format("Z07:00"))
			default:
				b.WriteString(strings.Repeat(string(rs[i]), width))
			}

			i = n
		}

		return b.String()
	}
}
