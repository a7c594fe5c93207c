// SPDX-License-Identifier: Apache-2.0

// Package expr is the expression language of transforms.
//
// Compile parses an expression with expr-lang/expr, resolves its names, rejects functions whose
// result is not deterministic, and compiles the tree to closures. Constant parts are evaluated at
// that time, so that errors in them are found when the connector is validated, not at the first
// record. A transform compiles its expressions once and evaluates them for each record.
//
// Evaluation works on connect.Value directly. The virtual machine of expr-lang would need the
// record as maps of boxed values; its integers overflow silently, it has no decimals, and its maps
// have no order. Here fields are read in place, integer overflows are errors, decimals are exact,
// and maps keep their order. Each evaluation has a limited number of steps and bytes.
//
// README.md in this directory documents the language.
package expr
