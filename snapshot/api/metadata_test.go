package api

import (
	"encoding/json/v2"
	"reflect"
	"testing"
)

func TestReadNamesAndLabels(t *testing.T) {
	for text, simple := range map[string]bool{
		`{}`: true, `{"labels":{},"name":""}`: true, `{"labels":{"a\"":"é\n","b":""},"name":"a","namespace":"b"}`: true,
		`null`: false, `[]`: false, `{"name":null}`: false, `{"name":"a","uid":"b"}`: false, `{"labels":{"a":1}}`: false,
		`{"labels":null}`: false, `{"labels":[]}`: false, `{"Name":"a"}`: false,
	} {
		var got, want metadata
		if simple {
			if err := json.Unmarshal([]byte(text), &want, lax); err != nil {
				t.Fatal(err)
			}
		}
		if ok := got.readNamesAndLabels([]byte(text)); ok != simple || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v and %t, want %+v and %t", text, got, ok, want, simple)
		}
	}
}
