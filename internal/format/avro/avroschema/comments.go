// SPDX-License-Identifier: Apache-2.0

package avroschema

// blankComments replaces comments outside of strings by spaces, since Java's parser accepts them in
// schema files. Offsets in errors stay correct.
func blankComments(text string) []byte {
	b := []byte(text)
	for i := 0; i < len(b); i++ {
		switch {
		case b[i] == '"':
			i = stringEnd(b, i)
		case b[i] == '/' && i+1 < len(b) && (b[i+1] == '*' || b[i+1] == '/'):
			i = blankComment(b, i)
		}
	}
	return b
}

// stringEnd returns the index of the closing quote of the string that starts at i.
func stringEnd(b []byte, i int) int {
	for i++; i < len(b) && b[i] != '"'; i++ {
		if b[i] == '\\' {
			i++
		}
	}
	return i
}

// blankComment blanks the comment at i and returns its last index. An unterminated comment is left
// for the parser to reject.
func blankComment(b []byte, i int) int {
	end := i
	if b[i+1] == '/' {
		for end < len(b) && b[end] != '\n' {
			end++
		}
	} else {
		for end = i + 3; end < len(b) && (b[end-1] != '*' || b[end] != '/'); end++ {
		}
		if end++; end > len(b) {
			return len(b)
		}
	}
	for j := i; j < end; j++ {
		b[j] = ' '
	}
	return end - 1
}
