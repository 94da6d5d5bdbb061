package client

import (
	"encoding/json"
	"reflect"
	"testing"
)

var commonResponses = []string{
	`{"message":"Retrieved successfully","doesExist":true,"value":"a\\\"},\\","shard-id":"1","causal-metadata":"AcHe"}`,
	`{"message":"Retrieved successfully","doesExist":true,"value":{"a":[1,{"shard-id":"]"}],"b":null},"shard-id":"2",` +
		`"expires":"2030-01-02T03:04:05.006Z","causal-metadata":"AcHe","committed":true}`,
	`{"message":"Retrieved successfully","doesExist":true,"value":null,"shard-id":"1","causal-metadata":"AcHe"}`,
	`{"message":"Updated successfully","replaced":true,"value":-17,"committed":false,"shard-id":"1","causal-metadata":"AcHe"}`,
}

func TestCommonResponses(t *testing.T) {
	for _, text := range commonResponses {
		if !new(nodeResponse).decodeCommonFields([]byte(text)) {
			t.Errorf("%s is left to package json", text)
		}
		for n := range len(text) {
			if new(nodeResponse).decode([]byte(text[:n])) == nil {
				t.Errorf("the truncated response %s is accepted", text[:n])
			}
		}
	}
}

// FuzzDecode compares the shortcuts for responses and strings with package json.
func FuzzDecode(f *testing.F) {
	for _, text := range append([]string{
		`{"value": 1 ,"causal-metadata":"A"}`, `{"causal-metadata":"\u0041"}`, `{"causal-metadata":"A","error":"no"}`, `{}`,
		`{"causal-metadata":"A","committed":null}`, `"é"`, "\"\xff\"", `"a\nb"`, "\"a\nb\"", `"a"b"`, `"`, `null`,
	}, commonResponses...) {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var gotString, wantString string
		err, wantErr := decodeValue("k", text, &gotString), json.Unmarshal(text, &wantString)
		if gotString != wantString || (err == nil) != (wantErr == nil) {
			t.Errorf("the string is %q, %v; want %q, %v", gotString, err, wantString, wantErr)
		}
		var got, want nodeResponse
		err, wantErr = got.decode(text), json.Unmarshal(text, &want)
		if json.Valid(text) && (!reflect.DeepEqual(got, want) || (err == nil) != (wantErr == nil)) {
			t.Errorf("the response is %+v, %v; want %+v, %v", got, err, want, wantErr)
		}
	})
}
