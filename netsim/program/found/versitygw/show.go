//go:build ignore

// After a power loss, an object has the size and ETag of the last PUT, and consists of zeros.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/versity/versitygw/backend/meta"
	"github.com/versity/versitygw/backend/posix"
	"github.com/versity/versitygw/s3response"
)

func main() {
	ctx, bucket := context.Background(), "bucket"
	var opts posix.PosixOpts
	json.Unmarshal([]byte(`{"EnableFsync": true}`), &opts) // no effect without the patch
	backend := must(posix.New(".", meta.XattrMeta{}, opts))
	put := func(key, body string) {
		must(backend.PutObject(ctx, s3response.PutObjectInput{
			Bucket: &bucket, Key: &key, Body: strings.NewReader(body),
			ContentLength: aws.Int64(int64(len(body))),
		}))
	}

	if os.Args[1] == "before" {
		os.Mkdir(bucket, 0o755)
		put("replaced", "old")
		must(exec.Command("sync", "-f", ".").Output()) // the old object is safely on disk
		put("replaced", "two")
		put("created", "one")
	}
	for _, key := range []string{"created", "replaced"} {
		object := must(backend.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key}))
		fmt.Printf("%-8s ETag %s, body %q\n", key, *object.ETag, must(io.ReadAll(object.Body)))
		object.Body.Close()
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
