// SPDX-License-Identifier: Apache-2.0

package span

import (
	"fmt"
	"math/big"
	"strings"
	"time"

	"gregor/internal/base/lazyregexp"
)

// isoDuration has numbers of at most as many digits as a long.
var isoDuration = lazyregexp.New(`(?i)^([-+]?)P(?:([-+]?0*\d{1,19})D)?(T(?:([-+]?0*\d{1,19})H)?(?:([-+]?0*\d{1,19})M)?(?:([-+]?0*\d{1,19}(?:[.,]\d{0,9})?)S)?)?$`)

// ParseISO reads what java.time.Duration reads: P1DT2H3M4.5S. A longer time than Forever becomes that.
func ParseISO(s string) (time.Duration, error) {
	m := isoDuration().FindStringSubmatch(s)
	if m == nil || strings.HasSuffix(strings.ToUpper(s), "T") || m[2]+m[4]+m[5]+m[6] == "" {
		return 0, fmt.Errorf("Text cannot be parsed to a Duration") //nolint:staticcheck // Java's words, which the tools print
	}

	// The parts may have different signs, so only their sum is limited.
	nanos := new(big.Rat)
	for i, unit := range map[int]time.Duration{2: 24 * time.Hour, 4: time.Hour, 5: time.Minute, 6: time.Second} {
		if n, given := new(big.Rat).SetString(strings.ReplaceAll(m[i], ",", ".")); given {
			nanos.Add(nanos, n.Mul(n, big.NewRat(int64(unit), 1)))
		}
	}
	if m[1] == "-" {
		nanos.Neg(nanos)
	}

	sum := nanos.Num() // Seconds have at most nine decimals, so it is whole.
	if sum.CmpAbs(big.NewInt(int64(Forever))) > 0 {
		return time.Duration(sum.Sign()) * Forever, nil
	}
	return time.Duration(sum.Int64()), nil
}
