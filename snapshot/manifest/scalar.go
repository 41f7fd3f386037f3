package manifest

import (
	"encoding/json/jsontext"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// scalarKind is the type that a plain scalar resolves to.
type scalarKind uint8

const (
	kindString scalarKind = iota
	kindNull
	kindBool
	kindInt
	kindFloat
	kindMerge
)

var yamlFloat = regexp.MustCompile(`^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$`)

// resolve determines the type of an unquoted scalar and appends its JSON to dst. It follows sigs.k8s.io/yaml, which
// kubectl uses: YAML 1.1 with its booleans (yes, no, on, off, y, n), octals and underscores. Timestamps stay strings. ok
// is false for a number that JSON cannot represent.
func resolve(dst []byte, in string) (out []byte, kind scalarKind, ok bool) {
	if in == "" {
		return append(dst, "null"...), kindNull, true
	}
	switch c := in[0]; {
	case c == '~' || startsKeyword(c):
		switch in {
		case "~", "null", "Null", "NULL":
			return append(dst, "null"...), kindNull, true
		case "true", "True", "TRUE", "y", "Y", "yes", "Yes", "YES", "on", "On", "ON":
			return append(dst, "true"...), kindBool, true
		case "false", "False", "FALSE", "n", "N", "no", "No", "NO", "off", "Off", "OFF":
			return append(dst, "false"...), kindBool, true
		}
	case c == '<':
		if in == "<<" {
			return dst, kindMerge, true
		}
	case c == '.':
		switch in {
		case ".nan", ".NaN", ".NAN", ".inf", ".Inf", ".INF":
			return dst, kindFloat, false
		}
		if f, err := strconv.ParseFloat(in, 64); err == nil {
			return appendFloat(dst, f)
		}
	case isDigit(c) || c == '-' || c == '+':
		return resolveNumber(dst, in)
	}
	return appendString(dst, in), kindString, true
}

// startsKeyword reports whether a boolean or null can start with the letter.
func startsKeyword(c byte) bool {
	c |= 0x20 // to lower case
	return c == 'n' || c == 't' || c == 'f' || c == 'y' || c == 'o'
}

// resolveNumber is resolve for a scalar that starts with a digit or a sign. Text such as 1.2.3 is a string.
func resolveNumber(dst []byte, in string) ([]byte, scalarKind, bool) {
	switch in {
	case "+.inf", "+.Inf", "+.INF", "-.inf", "-.Inf", "-.INF":
		return dst, kindFloat, false
	}
	if isTimestamp(in) {
		return appendString(dst, in), kindString, true
	}
	text := strings.ReplaceAll(in, "_", "")
	if i, err := strconv.ParseInt(text, 0, 64); err == nil {
		return strconv.AppendInt(dst, i, 10), kindInt, true
	}
	if u, err := strconv.ParseUint(text, 0, 64); err == nil {
		return strconv.AppendUint(dst, u, 10), kindInt, true
	}
	if yamlFloat.MatchString(text) {
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			return appendFloat(dst, f)
		}
	}
	if digits, found := strings.CutPrefix(text, "0b"); found { // a sign may follow the prefix
		if i, err := strconv.ParseInt(digits, 2, 64); err == nil {
			return strconv.AppendInt(dst, i, 10), kindInt, true
		}
	}
	return appendString(dst, in), kindString, true
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// isTimestamp reports whether the text is a YAML timestamp, which starts with a year of four digits.
func isTimestamp(in string) bool {
	if len(in) < 5 || in[4] != '-' {
		return false
	}
	for i := range 4 {
		if !isDigit(in[i]) {
			return false
		}
	}
	for _, layout := range []string{"2006-1-2T15:4:5.999999999Z07:00", "2006-1-2t15:4:5.999999999Z07:00", "2006-1-2 15:4:5.999999999", "2006-1-2"} {
		if _, err := time.Parse(layout, in); err == nil {
			return true
		}
	}
	return false
}

// appendFloat writes a float as encoding/json does.
func appendFloat(dst []byte, f float64) ([]byte, scalarKind, bool) {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return dst, kindFloat, false
	}
	format := byte('f')
	if abs := math.Abs(f); abs != 0 && (abs < 1e-6 || abs >= 1e21) {
		format = 'e'
	}
	dst = strconv.AppendFloat(dst, f, format, -1, 64)
	// Shorten the exponent e-07 to e-7.
	if n := len(dst); format == 'e' && n >= 4 && string(dst[n-4:n-1]) == "e-0" {
		dst[n-2] = dst[n-1]
		dst = dst[:n-1]
	}
	return dst, kindFloat, true
}

// appendString writes a JSON string with no more escapes than JSON needs.
func appendString[T string | []byte](dst []byte, s T) []byte {
	dst, _ = jsontext.AppendQuote(dst, s) // invalid UTF-8 becomes U+FFFD
	return dst
}
