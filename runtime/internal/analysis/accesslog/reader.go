package accesslog

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const maxLineBytes = 64 << 10

var gzipMagic = []byte{0x1f, 0x8b}

// Read passes each line to use, with the reason if it is unreadable. It skips blank lines and audit records. The log can be
// compressed with gzip. An error of use ends the reading. custom is nil for the built-in formats.
func Read(log io.Reader, custom *NginxFormat, use func(l Line, unreadable error) error) error {
	err := read(log, custom, use)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the gzip stream is cut off; copy the file again")
	}
	return err
}

func read(log io.Reader, custom *NginxFormat, use func(Line, error) error) error {
	lines, err := decode(log)
	if err != nil {
		return err
	}
	for number := 1; ; number++ {
		text, isTooLong, err := nextLine(lines)
		if err != nil && err != io.EOF {
			return err
		}
		var stop error
		if isTooLong {
			stop = use(Line{Number: number}, errLineLength)
		} else if len(text) > 0 {
			l, unreadable := Parse(string(text), custom)
			l.Number = number
			if unreadable != errAuditRecord {
				stop = use(l, unreadable)
			}
		}
		if stop != nil || err == io.EOF {
			return stop
		}
	}
}

func decode(log io.Reader) (*bufio.Reader, error) {
	buffered := bufio.NewReader(log)
	start, err := buffered.Peek(len(gzipMagic))
	if err != nil && err != io.EOF {
		return nil, err
	}
	log = buffered
	if bytes.Equal(start, gzipMagic) {
		if log, err = gzip.NewReader(buffered); err != nil {
			return nil, err
		}
	}
	// PowerShell saves the output of kubectl as UTF-16.
	log = transform.NewReader(log, unicode.BOMOverride(transform.Nop))
	return bufio.NewReaderSize(log, maxLineBytes+len("\r\n")), nil
}

// nextLine returns a line without the space around it. It never holds more of a long line than the buffer does.
func nextLine(lines *bufio.Reader) (text []byte, isTooLong bool, err error) {
	text, err = lines.ReadSlice('\n')
	for err == bufio.ErrBufferFull {
		isTooLong = true
		_, err = lines.ReadSlice('\n')
	}
	text = bytes.TrimSpace(text)
	return text, isTooLong || len(text) > maxLineBytes, err
}
