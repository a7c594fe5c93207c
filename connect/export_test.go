// SPDX-License-Identifier: Apache-2.0

package connect

// These are for the fuzz targets, which are outside the package since testkit imports it.

const MaxDecimalDigits = maxDecimalDigits

var (
	EveryType  = every
	Scientific = (*Decimal).scientific
)
