package recent

import (
	"bytes"
	"encoding/gob"
	"slices"
	"time"

	"github.com/klauspost/compress/snappy"
)

// Each cause has its own bound, so that teams cannot push the platform's changes out of the list.
const maxPlatformChanges, maxTeamChanges = 20, 50

// record is a change as the history keeps it. It is compressed, because it can name thousands of routes and is rarely read.
type record struct {
	time       time.Time
	cause      string
	compressed []byte
}

func newRecord(change Change) (record, error) {
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(change); err != nil {
		return record{}, err
	}
	compressed := bytes.Clone(snappy.Encode(nil, encoded.Bytes())) // The encoder's buffer is larger than its input.
	return record{time: change.Time, cause: change.Cause, compressed: compressed}, nil
}

func (r record) change() (change Change, err error) {
	encoded, err := snappy.Decode(nil, r.compressed)
	if err != nil {
		return Change{}, err
	}
	err = gob.NewDecoder(bytes.NewReader(encoded)).Decode(&change)
	return change, err
}

// withNewest returns a new list that starts with the record, and lacks those beyond the bound of their cause.
func withNewest(newest record, older []record) (kept []record) {
	room := map[string]int{Platform: maxPlatformChanges, Team: maxTeamChanges}
	for _, r := range slices.Concat([]record{newest}, older) {
		if room[r.cause] > 0 {
			room[r.cause]--
			kept = append(kept, r)
		}
	}
	return kept
}
