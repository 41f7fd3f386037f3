package gateway

import (
	"strings"
	"testing"
)

func TestPortCheckDoesNotReadConnections(t *testing.T) {
	const listening = "0: 00000000:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 4711\n"
	table := strings.NewReader("sl local_address\n" + listening + strings.Repeat(strings.Replace(listening, " 0A ", " 01 ", 1), 8000))
	sockets := readListening(table)
	if len(sockets) != 1 || sockets[0].address.Port() != 8080 || sockets[0].inode != "4711" {
		t.Errorf("got %v", sockets)
	}
	if read := int(table.Size()) - table.Len(); read > 8<<10 {
		t.Errorf("read %d bytes", read)
	}
}
