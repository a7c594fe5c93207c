// SPDX-License-Identifier: Apache-2.0

package pgvalue

// Malformed is the reason why bytes are not a value of the type.
type Malformed string

func (m Malformed) Error() string { return string(m) }

// The reasons that the parsers give.
const (
	ErrNotFinite  = Malformed("must be a finite number")
	errNotANumber = Malformed("must be a number")
	ErrIntRange   = Malformed("must be in the range of the type")
	errLength     = Malformed("must have the length of the type")
	errDate       = Malformed("must be a date as YYYY-MM-DD")
	errClock      = Malformed("must be a time of day as HH:MM:SS")
	errZone       = Malformed("must end in a UTC offset as +HH:MM")
	ErrTrailing   = Malformed("must end here")
	ErrBinary     = Malformed("must be a binary value of the length that the type has")
	ErrInterval   = Malformed("must be an interval as 1 year 2 mons 3 days 04:05:06, the format of intervalstyle=postgres")
	errBytea      = Malformed("must be bytea in hex or escape format")
	ErrHstore     = Malformed(`must be an hstore as "key"=>"value"`)
	ErrRow        = Malformed("must be a row as (a,b) with all fields of the type")
)
