// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"errors"
	"math"
	"math/big"
	"strconv"
)

// The major types of RFC 8949.
const (
	cborUnsigned = iota
	cborNegative
	cborBytes
	cborText
	cborArray
	cborMap
	cborTag
	cborSimple

	cborIndefinite = 31
)

var errNotCBOR = errors.New("it is not CBOR")

func (t *transcoder) cborHead() (major, info, argument uint64) {
	first := t.unsigned(1)
	major, info = first>>5, first&31
	switch {
	case info < 24:
		argument = info
	case info < 28:
		argument = t.unsigned(1 << (info - 24))
	case info == cborIndefinite && cborBytes <= major && major <= cborMap:
		argument = untilBreak
	default:
		t.fail(errNotCBOR)
	}
	return major, info, argument
}

// cbor converts one item. Bytes become base64, and tags other than those of big integers are left out.
func (t *transcoder) cbor() {
	switch major, info, n := t.cborHead(); major {
	case cborUnsigned:
		t.out = strconv.AppendUint(t.out, n, 10)
	case cborNegative:
		t.write(new(big.Int).Not(new(big.Int).SetUint64(n)))
	case cborBytes:
		t.write(t.cborString(major, info, n))
	case cborText:
		t.write(string(t.cborString(major, info, n)))
	case cborArray:
		t.container("[]", n, t.cbor)
	case cborMap:
		t.container("{}", n, t.cbor)
	case cborTag:
		t.cborTagged(n)
	case cborSimple:
		t.cborScalar(info, n)
	}
}

func (t *transcoder) cborString(major, info, n uint64) []byte {
	if info != cborIndefinite {
		return t.take(n)
	}
	joined := []byte{}
	for t.more(0, untilBreak) {
		inner, _, n := t.cborHead()
		joined = append(joined, t.take(n)...)
		if inner != major {
			t.fail(errNotCBOR)
		}
	}
	return joined
}

func (t *transcoder) cborTagged(tag uint64) {
	const positive, negative = 2, 3
	if shortBytes := len(t.in) > 0 && 0x40 <= t.in[0] && t.in[0] <= 0x58; !shortBytes || (tag != positive && tag != negative) {
		t.nested(t.cbor)
		return
	}
	n := new(big.Int).SetBytes(t.cborString(t.cborHead()))
	if tag == negative {
		n.Not(n)
	}
	t.write(n)
}

func (t *transcoder) cborScalar(info, bits uint64) {
	switch info {
	case 20, 21:
		t.write(info == 21)
	case 25:
		// Half precision: its fields are moved into those of single precision, and the bias is corrected.
		single := uint32(bits&0x8000<<16 | bits&0x7fff<<13)
		if bits&0x7c00 == 0x7c00 {
			single |= 0x7f800000
		}
		t.float(float64(math.Float32frombits(single))*0x1p112, 64)
	case 26:
		t.float(float64(math.Float32frombits(uint32(bits))), 32)
	case 27:
		t.float(math.Float64frombits(bits), 64)
	default:
		t.write(nil)
	}
}
