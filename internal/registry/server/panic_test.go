// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

type panickingStore struct{ Store }

func (panickingStore) Sync(context.Context) error { panic("broken") }

func TestPanicOfAHandlerIsAnswered(t *testing.T) {
	s, err := New(t.Context(), Options{Store: panickingStore{NewMemoryStore()}})
	testkit.Must(t, err)
	got := httptest.NewRecorder()
	s.ServeHTTP(got, httptest.NewRequest(http.MethodGet, "/schemas/ids/1", nil))
	if got.Code != http.StatusInternalServerError {
		t.Errorf("%d %s", got.Code, got.Body)
	}
}
