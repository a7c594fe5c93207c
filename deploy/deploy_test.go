// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
	"github.com/connectd/connectd/internal/testkit"
)

func noPlugins(server.Shared) *connect.Plugins { return &connect.Plugins{} }

// The commands of the systemd unit exist, with their flags, and the settings that a package installs are valid.
func TestServiceUnit(t *testing.T) {
	unit, err := os.ReadFile("packages/connectd.service")
	testkit.Must(t, err)
	found := 0
	for line := range strings.Lines(string(unit)) {
		name, command, _ := strings.Cut(strings.TrimSpace(line), "=")
		if !strings.HasPrefix(name, "Exec") {
			continue
		}
		found++
		args := strings.Fields(command)
		if args[0] != "/usr/bin/connectd" {
			t.Errorf("%s: the package installs /usr/bin/connectd", line)
		}
		checkCommand(t, args[1:])
	}
	if found != 1 || !strings.Contains(string(unit), "Type=notify") || !strings.Contains(string(unit), fmt.Sprintf("\nRestartPreventExitStatus=%d\n", exit.BadInput)) {
		t.Errorf("%d commands in\n%s", found, unit)
	}
	if text, err := execute("validate", "-c", "../config/connectd.properties"); err != nil {
		t.Errorf("%s, error %v", text, err)
	}
}

// checkCommand checks that a command exists, and returns the values of its flags.
func checkCommand(t *testing.T, args []string) (flag func(string) string) {
	t.Helper()
	cmd, rest, err := cli.New(noPlugins).Find(args)
	testkit.Must(t, err)
	if err := cmd.ParseFlags(rest); err != nil || cmd.Name() == "connectd" {
		t.Errorf("%v: %v", args, err)
	}
	return func(name string) string { return cmd.Flag(name).Value.String() }
}

// instructions matches those of a Dockerfile whose arguments the image refers to.
var instructions = regexp.MustCompile(`(?m)^(HEALTHCHECK.* CMD|CMD|USER|VOLUME|EXPOSE|FROM .*golang:) ?(.*?)(?: AS build)?$`)

// The commands of the container image exist, and its volume has the data.
func TestContainerImage(t *testing.T) {
	text, err := os.ReadFile("Dockerfile")
	testkit.Must(t, err)
	found := map[string]string{}
	for _, m := range instructions.FindAllStringSubmatch(string(text), -1) {
		found[strings.Fields(m[1])[0]] = m[2]
	}
	var run, health []string
	testkit.Must(t, errors.Join(json.Unmarshal([]byte(found["CMD"]), &run), json.Unmarshal([]byte(found["HEALTHCHECK"]), &health)))
	if dir := checkCommand(t, run)("data-dir"); dir != found["VOLUME"] {
		t.Errorf("the data is in %s, the volume at %s", dir, found["VOLUME"])
	}
	if checkCommand(t, health[1:])("ready") != "true" {
		t.Errorf("the health check is %v", health)
	}
	if !strings.Contains(string(text), "'listeners=http://0.0.0.0:"+found["EXPOSE"]+"'") || !strings.HasPrefix(found["USER"], "65532") {
		t.Errorf("port and user: %v", found)
	}
	module, err := os.ReadFile("../go.mod")
	testkit.Must(t, err)
	if version := found["FROM"]; version == "" || !strings.Contains(string(module), "\ngo "+version+".") {
		t.Errorf("the image is built with Go %s, which is not the version in go.mod", version)
	}
}

func execute(args ...string) (string, error) {
	var out bytes.Buffer
	root := cli.New(noPlugins)
	root.SetOut(&out)
	root.SetArgs(args)
	err := root.Execute()
	return out.String(), err
}
