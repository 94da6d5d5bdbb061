// Command s3 writes objects by path, by virtual host and in parts, without creating their bucket.
package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"clients/drive"
)

var byPath, byHost = connect(minio.BucketLookupPath), connect(minio.BucketLookupDNS)

func connect(lookup minio.BucketLookupType) *minio.Client {
	dial := func(context.Context, string, string) (net.Conn, error) {
		return net.DialTimeout("tcp", "s31:9000", 300*time.Millisecond)
	}
	client, err := minio.New("minio:9000", &minio.Options{
		Creds: credentials.NewStaticV4("any", "thing", ""), BucketLookup: lookup, MaxRetries: 1,
		Transport: &http.Transport{DialContext: dial, ResponseHeaderTimeout: 300 * time.Millisecond},
	})
	drive.Expect(err == nil, "%v", err)
	return client
}

func main() {
	drive.Run(drive.Client{Prepare: prepare, Write: write, Read: read})
}

func put(ctx context.Context, client *minio.Client, key string) error {
	_, err := client.PutObject(ctx, "numbers", key, strings.NewReader(key), int64(len(key)), minio.PutObjectOptions{})
	return err
}

func prepare(ctx context.Context) error {
	if err := put(ctx, byPath, "a deleted/one"); err != nil {
		return err
	}
	return byHost.RemoveObject(ctx, "numbers", "a deleted/one", minio.RemoveObjectOptions{})
}

func write(ctx context.Context, n int) error {
	key := strconv.Itoa(n)
	switch n % drive.Writers {
	case 0:
		return put(ctx, byPath, key)
	case 1:
		return put(ctx, byHost, key)
	}
	core := minio.Core{Client: byPath}
	id, err := core.NewMultipartUpload(ctx, "numbers", key, minio.PutObjectOptions{})
	if err != nil {
		return err
	}
	part, err := core.PutObjectPart(ctx, "numbers", key, id, 1, strings.NewReader(key), int64(len(key)), minio.PutObjectPartOptions{})
	if err != nil {
		return err
	}
	_, err = core.CompleteMultipartUpload(ctx, "numbers", key, id, []minio.CompletePart{{PartNumber: 1, ETag: part.ETag}}, minio.PutObjectOptions{})
	return err
}

func read(ctx context.Context) (found []int, err error) {
	for o := range byHost.ListObjects(ctx, "numbers", minio.ListObjectsOptions{Recursive: true}) {
		if o.Err != nil {
			return nil, o.Err
		}
		n, err := strconv.Atoi(o.Key)
		drive.Expect(err == nil, "the deletion of %s is lost", o.Key)
		found = append(found, n)
	}
	for _, n := range found[:min(len(found), 10)] {
		object, err := byPath.GetObject(ctx, "numbers", strconv.Itoa(n), minio.GetObjectOptions{})
		if err != nil {
			return nil, err
		}
		data, err := io.ReadAll(object)
		drive.Expect(string(data) == fmt.Sprint(n), "object %d has %q (%v)", n, data, err)
	}
	return found, nil
}
