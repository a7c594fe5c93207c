// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
)

// OffsetReset is a value of auto.offset.reset: earliest, latest, none or by_duration:DURATION, in any case.
type OffsetReset string

// ErrNoOffset is the result of auto.offset.reset=none.
var ErrNoOffset = errors.New("auto.offset.reset is none")

const byDuration = "by_duration"

// isoDuration has the durations of ISO 8601 that Kafka accepts, in lower case.
var isoDuration = regexp.MustCompile(`^\+?p(?:(\d+)d)?(?:t(?:(\d+)h)?(?:(\d+)m)?(?:(\d+(?:[.,]\d{0,9})?)s)?)?$`)

func (r OffsetReset) is(name string) bool {
	return strings.EqualFold(strings.TrimSpace(string(r)), name)
}

// millis returns the duration of by_duration. It is a float, since it may have any number of digits.
func (r OffsetReset) millis() (ms float64, ok bool) {
	text, ok := strings.CutPrefix(strings.ToLower(strings.TrimSpace(string(r))), byDuration+":")
	parts := isoDuration.FindStringSubmatch(text)
	if !ok || parts == nil || strings.HasSuffix(text, "p") || strings.HasSuffix(text, "t") {
		return 0, false
	}
	for i, unit := range []float64{86_400_000, 3_600_000, 60_000, 1000} {
		n, _ := strconv.ParseFloat(strings.Replace(parts[i+1], ",", ".", 1), 64) // 0 if the part is missing
		ms += n * unit
	}
	return ms, true
}

// Moves reports whether the start depends on when it is looked up, so that a later one can skip records.
func (r OffsetReset) Moves() bool {
	_, relative := r.millis()
	return relative || r.is("latest")
}

// CheckOffsetReset is the validator of auto.offset.reset.
func CheckOffsetReset(v any) (rule, hint string) {
	text, _ := v.(string)
	if _, ok := OffsetReset(text).millis(); ok {
		return "", ""
	}
	if strings.HasPrefix(strings.ToLower(text), byDuration) {
		return "by_duration needs a duration of ISO 8601 in days, hours, minutes and seconds that is not negative", "write for example by_duration:PT1H or by_duration:P7D"
	}
	return connect.OneOf("earliest", "latest", "none", byDuration+":PnDTnHnMn.nS")(v)
}

// StartOffset returns where to read a partition that has no valid offset. An empty rule means earliest.
func (c *Cluster) StartOffset(ctx context.Context, tp TopicPartition, rule OffsetReset, iso Isolation) (int64, error) {
	list := func(at int64) (int64, error) {
		found, err := c.ListOffsets(ctx, tp.Topic, []int32{tp.Partition}, at, iso)
		return found[tp.Partition], err
	}
	if rule.is("none") {
		return 0, ErrNoOffset
	}
	if !rule.Moves() {
		return list(Earliest)
	}
	end, err := list(Latest) // first, so that a record that arrives between the two requests is not skipped
	ms, relative := rule.millis()
	if err != nil || !relative {
		return end, err
	}
	at, err := list(int64(max(float64(time.Now().UnixMilli())-ms, 0)))
	if at < 0 {
		at = end
	}
	return at, err
}
