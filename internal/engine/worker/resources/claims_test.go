// SPDX-License-Identifier: Apache-2.0

package resources

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
)

// TestFilesAreComparedOffline has the exclusive resource that the setting file names.
func TestFilesAreComparedOffline(t *testing.T) {
	plugins := catalogtest.Plugins(nil)
	plugins.Sources[0].Resources = &connect.Resources{
		List: func(c connect.Config) []connect.Resource {
			system, name, _ := strings.Cut(c.String("file"), "/")
			return []connect.Resource{{Kind: "disk", Name: name, System: system, Key: "file", Exclusive: true, Conflict: "It breaks"}}
		},
		Identify: func(context.Context, connect.Config, connect.Resource) (string, error) {
			t.Error("a system was asked")
			return "", nil
		},
	}
	var configs []map[string]string
	for i, file := range []string{"a/x", "a/y", "b/x", "a/x"} {
		configs = append(configs, catalogtest.Source("name", fmt.Sprint("c", i), "file", file))
	}
	want := [][]validate.Conflict{3: {{Key: "file", Message: `Connector c0 uses the disk x at a. It breaks. Set another "file".`, Refused: true}}}
	if got := Compare(plugins, nil, configs); !reflect.DeepEqual(got, want) {
		t.Errorf("the conflicts are %+v", got)
	}
}
