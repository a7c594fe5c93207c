// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"strings"
	"testing"
)

// TestCommaDoesNotChangeAPattern has, in each setting with a list of expressions, some that the comma would cut in two.
func TestCommaDoesNotChangeAPattern(t *testing.T) {
	t.Parallel()
	forms := map[string]string{"message.key.columns": "public.pay:%s", "replica.identity.autoset.values": "%s:FULL"}
	for _, key := range strings.Fields(`schema.include.list schema.exclude.list table.include.list table.exclude.list column.include.list
		column.exclude.list message.prefix.include.list message.prefix.exclude.list snapshot.include.collection.list column.mask.with.3.chars
		column.truncate.to.3.chars column.mask.hash.MD5.with.salt.x column.propagate.source.type datatype.propagate.source.type`) {
		forms[key] = "%s"
	}
	for key, form := range forms {
		for expr, valid := range map[string]bool{`card_\d{2}`: true, `card_\d{1,2}`: false, `card_\d{1,}`: false, `card[_,]1`: false, `(a,b)`: false, `\Qa,b\E`: false} {
			c, errs := Declaration.Parse(map[string]string{
				"topic.prefix": "p", "database.hostname": "h", "database.user": "u", "database.dbname": "d", key: strings.Replace(form, "%s", expr, 1),
			})
			if _, more := Parse(c); valid != (len(errs)+len(more) == 0) {
				t.Errorf("%s with %s: errors %v %v", key, expr, errs, more)
			}
		}
	}
}
