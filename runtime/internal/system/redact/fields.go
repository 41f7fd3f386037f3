package redact

import (
	"encoding/json/jsontext"
	"errors"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// These fields of reports have a file name, or one of Chancery's fixed words. The names are in lower case, for both Go and JSON.
var (
	placeFields = []string{"position", "file", "defaultfile", "line"}
	fixedFields = []string{"severity", "kind", "result", "verdict", "change", "state", "enforcement", "guard", "protocol", "rejectedby", "access"}
)

// redactField returns the value of a report's field without the secrets.
func (s *Secrets) redactField(name, value string) string {
	name = strings.ToLower(name)
	isFixed := slices.Contains(fixedFields, name) && plainWord.MatchString(value)
	if isFixed || slices.Contains(placeFields, name) {
		return value
	}
	return s.Redact(value)
}

// redactKey leaves the names of fields. Other keys come from the input, such as the address of a backend.
func (s *Secrets) redactKey(key string) string {
	if plainWord.MatchString(key) && !strings.Contains(key, "-") {
		return key
	}
	return s.Redact(key)
}

// Fields returns a copy of a report whose exported fields are redacted, and the writer for its formatted text, which is then not
// redacted again. The report must be plain data. If w is not a Writer, Fields returns its arguments.
func Fields[T any](w io.Writer, report T) (io.Writer, T) {
	redacting, ok := w.(*Writer)
	if !ok {
		return w, report
	}
	_ = redacting.Flush() // the next write fails too
	redacting.Secrets.replace("", reflect.ValueOf(&report).Elem())
	return redacting.To, report
}

// replace redacts a value in place. It first copies the memory that the value shares with the original.
func (s *Secrets) replace(name string, v reflect.Value) {
	redactedCopy := func(original reflect.Value) reflect.Value {
		value := reflect.New(original.Type()).Elem()
		value.Set(original)
		s.replace(name, value)
		return value
	}
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		for i := range v.NumField() {
			s.replace(v.Type().Field(i).Name, v.Field(i))
		}
	case !v.CanSet(), v.IsZero(), v.Type() == reflect.TypeFor[*snapshot.Code]():
	case kind == reflect.String:
		v.SetString(s.redactField(name, v.String()))
	case kind == reflect.Pointer:
		v.Set(redactedCopy(v.Elem()).Addr())
	case kind == reflect.Interface:
		v.Set(redactedCopy(v.Elem()))
	case kind == reflect.Slice:
		items := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		for i := range v.Len() {
			items.Index(i).Set(redactedCopy(v.Index(i)))
		}
		v.Set(items)
	case kind == reflect.Map:
		entries := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			if key.Kind() == reflect.String {
				key = reflect.ValueOf(s.redactKey(key.String())).Convert(key.Type())
			}
			entries.SetMapIndex(key, redactedCopy(value))
		}
		v.Set(entries)
	case v.CanUint(): // such as a port; counts are signed
		if number := strconv.FormatUint(v.Uint(), 10); s.Redact(number) != number {
			v.SetZero()
		}
	}
}

// JSON writes a document with its values redacted, and indents it. Unlike Fields, it covers types that encode themselves.
func (w *Writer) JSON(document io.Reader) error {
	err := w.Flush()
	in := jsontext.NewDecoder(document)
	out := jsontext.NewEncoder(w.To, jsontext.WithIndent("  "), jsontext.AllowDuplicateNames(true)) // two keys can become equal
	field := ""
	for err == nil {
		var token jsontext.Token
		token, err = in.ReadToken()
		if err != nil {
			break
		}
		container, length := in.StackIndex(in.StackDepth())
		text, name := token.String(), field
		field = ""
		switch {
		case token.Kind() == '"' && container == '{' && length%2 == 1:
			field, token = text, jsontext.String(w.Secrets.redactKey(text))
		case token.Kind() == '"':
			token = jsontext.String(w.Secrets.redactField(name, text))
		case token.Kind() == '0' && w.Secrets.redactField(name, text) != text:
			token = jsontext.Int(0)
		}
		err = out.WriteToken(token)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
