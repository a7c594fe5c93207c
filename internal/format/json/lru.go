// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"container/list"

	"github.com/connectd/connectd/internal/budget"
)

// lru keeps the most recently used entries, of [budget.Cache] bytes at most.
type lru[K comparable, V any] struct {
	most  int
	bytes int
	order *list.List // of *lruEntry, the most recently used first
	byKey map[K]*list.Element
}

type lruEntry[K comparable, V any] struct {
	key   K
	value V
	bytes int
}

func newLRU[K comparable, V any](most int) *lru[K, V] {
	return &lru[K, V]{most: most, order: list.New(), byKey: make(map[K]*list.Element)}
}

func (l *lru[K, V]) get(key K) (V, bool) {
	e, ok := l.byKey[key]
	if !ok {
		var none V
		return none, false
	}
	l.order.MoveToFront(e)
	return e.Value.(*lruEntry[K, V]).value, true
}

func (l *lru[K, V]) put(key K, value V, bytes int) {
	if l.most <= 0 {
		return
	}
	l.bytes += bytes
	for l.order.Len() >= l.most || l.order.Len() > 0 && l.bytes > budget.Cache {
		oldest := l.order.Remove(l.order.Back()).(*lruEntry[K, V])
		delete(l.byKey, oldest.key)
		l.bytes -= oldest.bytes
	}
	l.byKey[key] = l.order.PushFront(&lruEntry[K, V]{key, value, bytes})
}
