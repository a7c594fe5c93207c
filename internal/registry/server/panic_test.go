// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/connectd/connectd/internal/registry/registrytest"
	"github.com/connectd/connectd/internal/registry/server"
	"github.com/connectd/connectd/internal/testkit"
)

type panickingStore struct{ server.Store }

func (panickingStore) Sync(context.Context) error { panic("broken") }

func TestPanicOfAHandlerIsAnswered(t *testing.T) {
	s, err := server.New(t.Context(), server.Options{Store: panickingStore{registrytest.NewMemoryStore()}})
	testkit.Must(t, err)
	got := httptest.NewRecorder()
	s.ServeHTTP(got, httptest.NewRequest(http.MethodGet, "/schemas/ids/1", nil))
	if got.Code != http.StatusInternalServerError {
		t.Errorf("%d %s", got.Code, got.Body)
	}
}
