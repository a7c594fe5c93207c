// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	_ "embed"
	"net/http"
)

// openAPI describes the API. `make reference` generates it from the routes and the types of the responses.
//
//go:embed openapi.json
var openAPI []byte

func getOpenAPI(context.Context, *Herder, *http.Request) (any, error) { return openAPI, nil }
