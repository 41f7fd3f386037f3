// Scanner is the example's firewall, and is not fit for production. It is an external processor that rejects requests with "<script>".
// It writes its three protobuf messages as bytes, so that it needs no library.
package main

import (
	"bytes"
	"encoding/binary"
	"io"
	"log"
	"net/http"
	"os"
)

const acceptHeaders, acceptBody, reject403 = "\x0a\x00", "\x1a\x00", "\x3a\x05\x0a\x03\x08\x93\x03"

func scan(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("content-type", "application/grpc")
	w.Header().Set(http.TrailerPrefix+"grpc-status", "0")
	for _, reply := range []string{acceptHeaders, acceptBody} {
		frame := make([]byte, 5)
		if _, err := io.ReadFull(r.Body, frame); err != nil {
			return
		}
		message, err := io.ReadAll(io.LimitReader(r.Body, int64(binary.BigEndian.Uint32(frame[1:]))))
		if err != nil || bytes.Contains(message, []byte("<script>")) {
			reply = reject403
		}
		if _, err := w.Write(append([]byte{0, 0, 0, 0, byte(len(reply))}, reply...)); err != nil {
			return
		}
		w.(http.Flusher).Flush()
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: scanner HOST:PORT")
	}
	server := http.Server{Addr: os.Args[1], Handler: http.HandlerFunc(scan), Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	log.Fatal(server.ListenAndServe())
}
