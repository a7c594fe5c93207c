// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"net/http"
	"strings"
	"testing"
)

func TestPanicOfAHandlerIsAnswered(t *testing.T) {
	got := ask(server(&herder{}), http.MethodGet, "/connectors/a/offsets", "") // the herder does not have the operation
	if got.Code != http.StatusInternalServerError || !strings.Contains(got.Body.String(), "internal error") {
		t.Errorf("%d %s", got.Code, got.Body)
	}
}
