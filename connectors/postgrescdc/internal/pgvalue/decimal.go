// SPDX-License-Identifier: Apache-2.0

package pgvalue

import (
	"math/big"
	"math/bits"
	"sync/atomic"

	"github.com/connectd/connectd/connect"
)

// wide is an unsigned number of 128 bits.
type wide struct{ hi, lo uint64 }

// maxWideDigits is how many decimal digits fit into a wide, with room for a sign.
const maxWideDigits = 38

// shift returns w*10^n + add, for n up to 19.
func (w wide) shift(n int, add uint64) wide {
	hi, lo := bits.Mul64(w.lo, powersOfTen[n])
	hi += w.hi * powersOfTen[n]
	lo, carry := bits.Add64(lo, add, 0)
	return wide{hi: hi + carry, lo: lo}
}

var powersOfTen = [...]uint64{
	1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19,
}

// appendDigits returns w with further digits.
func (w wide) appendDigits(digits []byte) wide {
	for len(digits) > 0 {
		n := min(len(digits), 19)
		chunk := uint64(0)
		for _, c := range digits[:n] {
			chunk = chunk*10 + uint64(c-'0')
		}
		w, digits = w.shift(n, chunk), digits[n:]
	}
	return w
}

// appendZeros returns w*10^n.
func (w wide) appendZeros(n int) wide {
	for n > 0 {
		step := min(n, 19)
		w, n = w.shift(step, 0), n-step
	}
	return w
}

// wide returns the digits of n with its fraction padded to scale. ok is false if they do not fit.
func (n Number) wide(scale int) (wide, bool) {
	whole := trimLeadingZeros(n.whole)
	if len(n.Fraction) > scale || len(whole)+scale > maxWideDigits {
		return wide{}, false
	}
	return wide{}.appendDigits(whole).appendDigits(n.Fraction).appendZeros(scale - len(n.Fraction)), true
}

func trimLeadingZeros(digits []byte) []byte {
	for len(digits) > 0 && digits[0] == '0' {
		digits = digits[1:]
	}
	return digits
}

// bitsOfADigit is an upper bound of the bits per decimal digit.
const bitsOfADigit = 4

// big returns the unscaled value of n. Digits beyond the scale are rounded half away from zero, as
// PostgreSQL does.
func (n Number) big(scale int) *big.Int {
	digits := make([]byte, 0, len(n.whole)+scale+1)
	digits = append(digits, n.whole...)
	digits = append(digits, n.Fraction[:min(scale, len(n.Fraction))]...)
	for range scale - len(n.Fraction) {
		digits = append(digits, '0')
	}
	// SetString would otherwise reallocate every few words, which adds up to hundreds of times the
	// size of the longest numbers.
	u := new(big.Int).SetBits(make([]big.Word, 0, bitsOfADigit*len(digits)/bitsOfAWord+2))
	if len(digits) > 0 {
		u.SetString(string(digits), 10)
	}
	if len(n.Fraction) > scale && n.Fraction[scale] >= '5' {
		u.Add(u, big.NewInt(1))
	}
	if n.negative {
		u.Neg(u)
	}
	return u
}

// UnscaledBytes returns the digits of n as the shortest two's complement.
func (n Number) UnscaledBytes(a *connect.Arena) []byte {
	scale := len(n.Fraction)
	w, ok := n.wide(scale)
	if !ok {
		return (&connect.Decimal{Unscaled: n.big(scale)}).UnscaledBytes()
	}
	if n.negative {
		lo, borrow := bits.Sub64(0, w.lo, 0)
		hi, _ := bits.Sub64(0, w.hi, borrow)
		w = wide{hi: hi, lo: lo}
	}
	out := a.Bytes(16)
	for i := range 8 {
		out[i] = byte(w.hi >> (56 - 8*i))
		out[8+i] = byte(w.lo >> (56 - 8*i))
	}
	for len(out) > 1 && (out[0] == 0 && out[1] < 0x80 || out[0] == 0xff && out[1] >= 0x80) {
		out = out[1:]
	}
	return out
}

// Decimals allocates decimals in chunks. An arena cannot hold them, since they contain pointers,
// and three allocations per value would dominate the cost of a row. It is safe for concurrent use.
type Decimals struct{ chunk atomic.Pointer[decimalChunk] }

// DecimalsPerChunk is how many decimals share one allocation.
const DecimalsPerChunk = 64

const (
	wordsEach    = 128 / bits.UintSize
	bitsOfAWord  = bits.UintSize
	lowWordsMask = 1<<bitsOfAWord - 1
)

type decimalChunk struct {
	used     atomic.Int32
	decimals [DecimalsPerChunk]connect.Decimal
	ints     [DecimalsPerChunk]big.Int
	words    [DecimalsPerChunk * wordsEach]big.Word
}

// Make returns n as a decimal of this scale.
func (s *Decimals) Make(n Number, scale int) *connect.Decimal {
	w, ok := n.wide(scale)
	if !ok {
		return &connect.Decimal{Unscaled: n.big(scale), Scale: int32(scale)}
	}
	c, i := s.take()
	words := c.words[i*wordsEach : (i+1)*wordsEach : (i+1)*wordsEach]
	for k := range words {
		part := w.lo
		if k*bitsOfAWord >= 64 {
			part = w.hi
		}
		words[k] = big.Word(part >> (k * bitsOfAWord % 64) & lowWordsMask)
	}
	u := c.ints[i].SetBits(words)
	if n.negative {
		u.Neg(u)
	}
	c.decimals[i] = connect.Decimal{Unscaled: u, Scale: int32(scale)}
	return &c.decimals[i]
}

// take reserves a free slot.
func (s *Decimals) take() (*decimalChunk, int) {
	for {
		c := s.chunk.Load()
		if c != nil {
			if i := c.used.Add(1); i <= DecimalsPerChunk {
				return c, int(i - 1)
			}
		}
		s.chunk.CompareAndSwap(c, new(decimalChunk))
	}
}
