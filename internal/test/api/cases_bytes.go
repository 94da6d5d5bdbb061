package api

// BytesPath is like KeysPath, for raw bodies.
const BytesPath = "/key-value-store-bytes/"

// bytesCases returns test cases that write bytes on one route, and read them on the other.
func bytesCases() []Case {
	const (
		raw     = BytesPath + "bytes-{node}"
		key     = KeysPath + "bytes-{node}"
		token   = "{b}"
		fields  = `"message":"*","causal-metadata":"*","shard-id":"*"`
		found   = `{` + fields + `,"doesExist":true,"value":`
		updated = `{` + fields + `,"replaced":true}`
	)
	return []Case{
		{Method: "POST", Path: raw, Body: "\x89PNG", Header: "Content-Type: image/png", Status: 201, Want: AddedBody, Save: "b"},
		{Method: "GET", Path: key, Token: token, Status: 200, Want: found + `{"$bytes":"iVBORw==","content-type":"image/png"}}`},
		{Method: "HEAD", Path: raw, Token: token, Status: 200},
		{Method: "PUT", Path: raw, Token: token, Status: 200, Want: updated, Save: "b"},
		{Method: "GET", Path: key, Token: token, Status: 200, Want: found + `{"$bytes":"","content-type":"application/octet-stream"}}`},
		{Method: "PUT", Path: key, Body: `{"value":{"content-type":"application/json","$bytes":"eyJhIjoxfQ=="}}`, Token: token,
			Status: 200, Want: updated, Save: "b"},
		{Method: "GET", Path: raw, Token: token, Status: 200, Want: `{"a":1}`},
		{Method: "DELETE", Path: raw, Token: token, Status: 200, Want: `{` + fields + `,"doesExist":true}`, Save: "b"},
		{Method: "HEAD", Path: raw, Token: token, Status: 404},
	}
}
