// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// defaultWorker is where the commands of connectd look for a worker.
const defaultWorker = "http://127.0.0.1:8083"

var (
	customers = []string{"ann", "bob", "cid", "dan", "eve", "fay", "gus"}
	// special matches the characters that may mean something to a shell.
	special = regexp.MustCompile(`[^\pL\pN/._-]`)
)

// keep changes the tables until ctx is done.
func (d *demo) keep(ctx context.Context, binary string) error {
	rest := d.worker.at.REST
	worker := ""
	if rest != defaultWorker || os.Getenv("CONNECTD_WORKER") != "" {
		worker = " --worker " + rest
	}
	say("\nChanges keep flowing. Open the page: %s/ui/", rest)
	for _, args := range []string{"get", "topics read valid-orders --follow"} {
		say("%s", continued("   "+shellWord(binary)+" "+args+worker))
	}
	say("Next: follow docs/guides/. Ctrl-C stops and removes everything.")
	random := rand.New(rand.NewPCG(1, 2))
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-d.worker.process.Exited():
			return errors.New("the worker has exited")
		case <-tick.C:
		}
		if err := d.exec(ctx, traffic(n, random)); err != nil {
			return err
		}
	}
}

// traffic returns transaction number n. The tables stay small, and so do the carts.
func traffic(n int, random *rand.Rand) string {
	var sql []string
	add := func(format string, args ...any) { sql = append(sql, fmt.Sprintf(format, args...)) }
	const insert = "INSERT INTO orders (customer, quantity) VALUES ('%s', %d)"
	for range 1 + random.IntN(2) {
		add(insert, customers[random.IntN(len(customers))], 1+random.IntN(9))
	}
	if random.IntN(2) == 0 {
		add("UPDATE orders SET discount = %d WHERE id = (SELECT max(id) FROM orders)", 5+5*random.IntN(4))
	}
	if n%80 == 20 {
		add(insert, customers[random.IntN(len(customers))], 0)
	}
	add("DELETE FROM orders WHERE id < (SELECT max(id) FROM orders) - 20")
	if n%1000 == 999 {
		add("TRUNCATE cart_events") // unlike DELETE, it is not captured
	}
	user, order := n/8, 1000+n
	add("INSERT INTO cart_events VALUES ('guest-%d', 'order', %d)", user, order)
	if n%8 > 0 && random.IntN(3) > 0 {
		add("INSERT INTO cart_events VALUES ('guest-%d', 'payment', %d)", user, order-1)
	}
	return strings.Join(sql, "; ")
}

// shellWord returns what a shell needs to run the program at path.
func shellWord(path string) string {
	if filepath.Base(path) == path {
		path = "./" + path
	}
	return special.ReplaceAllString(path, `\$0`)
}

// continued breaks a long command with backslashes, which a shell removes even within a word.
func continued(command string) string {
	runes, out := []rune(command), ""
	for len(runes) > width {
		line := strings.TrimRight(string(runes[:width-1]), `\`) // an escape stays with its character
		out, runes = out+line+"\\\n", runes[len([]rune(line)):]
	}
	return out + string(runes)
}
