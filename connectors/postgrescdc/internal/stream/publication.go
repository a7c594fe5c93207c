// SPDX-License-Identifier: Apache-2.0

package stream

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// missingPublication are the server functions that report a publication that did not exist when
// changes were written. Before version 18 that is an error, which repeats at each attempt; from
// then on it is a notice, and the changes are skipped. The message itself depends on lc_messages.
var missingPublication = []string{"LoadPublications", "GetPublicationByName", "get_publication_oid"}

// errOtherPublications ends a session so that the next one reads other publications.
var errOtherPublications = errors.New("the publications have changed")

// explainMissing returns a gap if the server reports that the main publication is missing, else err. Without the
// insert-only publication the stream continues: the gap is one of its tables only.
func (st *Reader) explainMissing(m *pgproto3.ErrorResponse, err error) error {
	if !slices.Contains(missingPublication, m.Routine) {
		return err
	}
	if st.Inserts != 0 && strings.Contains(m.Message, st.Settings.Publication.Inserts) {
		st.Inserts = 0
		st.offered.Store(nil)
		return errOtherPublications
	}
	return server.PublicationGap(st.Settings.Publication.Name)
}

// offer is an insert-only publication, and an LSN after which it exists for all transactions.
type offer struct {
	oid  uint32
	from lsn
}

// OfferInserts makes the stream read the insert-only publication, from the first transaction after an LSN on. It may be
// called from any goroutine.
func (st *Reader) OfferInserts(oid uint32, from lsn) {
	st.offered.Store(&offer{oid, from})
	st.RequestKeepalive()
}

// RenewAt makes the stream continue in a new session once it has reached an LSN, unless its session began there or later.
// It may be called from any goroutine.
func (st *Reader) RenewAt(at lsn) {
	st.renewAt.Store(uint64(at))
	st.RequestKeepalive()
}

// takeOffer returns errOtherPublications if the stream has reached the LSN of an offer, or of RenewAt.
func (st *Reader) takeOffer() error {
	if at := lsn(st.renewAt.Load()); st.from < at && at <= st.Next && !st.inTransaction {
		return errOtherPublications
	}
	o := st.offered.Load()
	if o == nil || o.oid == st.Inserts || st.inTransaction || st.Next < o.from {
		return nil
	}
	st.Inserts = o.oid
	return errOtherPublications
}

// publicationNames returns the value of the option publication_names.
func (st *Reader) publicationNames() string {
	names := postgres.QuoteIdent(st.Settings.Publication.Name)
	if st.Inserts != 0 {
		names += "," + postgres.QuoteIdent(st.Settings.Publication.Inserts)
	}
	return names
}

// Restart is the data of an ItemRestart.
type Restart struct {
	Timeline int64
	// Inserts is the OID of the insert-only publication that the session reads, 0 for none.
	Inserts uint32
}

// Bytes encodes the data.
func (r Restart) Bytes() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(r.Timeline)), r.Inserts)
}

// ParseRestart decodes the result of Restart.Bytes.
func ParseRestart(b []byte) Restart {
	return Restart{int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint32(b[8:])}
}
