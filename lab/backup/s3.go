package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
)

// objects is a store in an S3-compatible object store, under a prefix.
type objects struct {
	client *minio.Client
	bucket string
	prefix string // empty, or with a slash at its end
}

// s3Endpoint reads the address of the object store from a URL.
func s3Endpoint(u *url.URL) (host string, secure bool, region string, err error) {
	q := u.Query()
	for key := range q {
		if key != "endpoint" && key != "region" {
			return "", false, "", fmt.Errorf("%s: expected endpoint and region after ?", key)
		}
	}
	at, err := url.Parse(cmp.Or(q.Get("endpoint"), "https://s3.amazonaws.com"))
	if err != nil || at.Host == "" || at.Scheme != "https" && at.Scheme != "http" || strings.Trim(at.Path, "/") != "" || at.User != nil {
		return "", false, "", lab.KeyErrorf("{endpoint}: expected a URL such as https://s3.example.com:9000")
	}
	return at.Host, at.Scheme == "https", q.Get("region"), nil
}

// openBucket opens a store in S3, without a connection. The keys come from the same
// environment variables as for AWS's own tools.
func openBucket(u *url.URL) (*objects, error) {
	host, secure, region, err := s3Endpoint(u)
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"} {
		if os.Getenv(name) == "" {
			return nil, fmt.Errorf("store %s: %s is not set in the environment: expected the object store credentials there", u, name)
		}
	}
	client, err := minio.New(host, &minio.Options{Creds: credentials.NewEnvAWS(), Secure: secure, Region: region, MaxRetries: 3})
	if err != nil {
		return nil, fmt.Errorf("store %s: %w", u, err)
	}
	prefix := strings.TrimPrefix(path.Clean("/"+u.Path)+"/", "/")
	return &objects{client: client, bucket: u.Host, prefix: strings.TrimPrefix(prefix, "/")}, nil
}

// told turns an answer into the errors of files.
func (b *objects) told(what string, err error) error {
	if err == nil {
		return nil
	}
	var r minio.ErrorResponse
	errors.As(err, &r)
	switch {
	case r.Code == minio.NoSuchKey:
		err = fs.ErrNotExist
	case r.StatusCode == http.StatusPreconditionFailed, r.Code == "ConditionalRequestConflict":
		err = fs.ErrExist
	}
	return fmt.Errorf("s3://%s/%s%s: %w", b.bucket, b.prefix, what, err)
}

func (b *objects) put(ctx context.Context, name, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	// For servers that ignore the condition below.
	if _, err := b.client.StatObject(ctx, b.bucket, b.prefix+name, minio.StatObjectOptions{}); err == nil {
		return b.told(name, fs.ErrExist)
	}
	if info.Size() > largestPut {
		return b.told(name, b.putParts(ctx, b.prefix+name, f, info.Size()))
	}
	return b.told(name, b.create(ctx, b.prefix+name, func(o minio.PutObjectOptions) error {
		o.ContentType = contentType
		_, err := b.client.PutObject(ctx, b.bucket, b.prefix+name, io.NewSectionReader(f, 0, info.Size()), info.Size(), o)
		return err
	}))
}

const contentType = "application/octet-stream"

// largestPut is the size from which on a file is sent in parts. A server may refuse
// the condition of a large request before it has read all of it, and the client
// would only see a broken connection.
const largestPut = 5 << 20

// putParts sends a file in parts. The object is created by the last request, so that
// one has the condition.
func (b *objects) putParts(ctx context.Context, key string, f io.ReaderAt, size int64) (err error) {
	count, length, _, err := minio.OptimalPartInfo(size, 0)
	if err != nil {
		return err
	}
	core := minio.Core{Client: b.client}
	id, err := core.NewMultipartUpload(ctx, b.bucket, key, minio.PutObjectOptions{ContentType: contentType})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil { // parts that are left cost money
			err = errors.Join(err, core.AbortMultipartUpload(context.WithoutCancel(ctx), b.bucket, key, id))
		}
	}()
	parts := make([]minio.CompletePart, count)
	all, sending := errgroup.WithContext(ctx)
	all.SetLimit(4)
	for i := range parts {
		all.Go(func() error {
			at := int64(i) * length
			n := min(length, size-at)
			p, err := core.PutObjectPart(sending, b.bucket, key, id, i+1, io.NewSectionReader(f, at, n), n, minio.PutObjectPartOptions{})
			parts[i] = minio.CompletePart{PartNumber: i + 1, ETag: p.ETag}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	return b.create(ctx, key, func(o minio.PutObjectOptions) error {
		_, err := core.CompleteMultipartUpload(ctx, b.bucket, key, id, parts, o)
		return err
	})
}

// create sends the request that creates an object, on the condition that there is
// none. Some servers, such as Backblaze B2, refuse that condition. They are asked
// for the object right before.
func (b *objects) create(ctx context.Context, key string, send func(minio.PutObjectOptions) error) error {
	var o minio.PutObjectOptions
	o.SetMatchETagExcept("*")
	err := send(o)
	if minio.ToErrorResponse(err).StatusCode != http.StatusNotImplemented {
		return err
	}
	_, err = b.client.StatObject(ctx, b.bucket, key, minio.StatObjectOptions{})
	switch {
	case err == nil:
		return fs.ErrExist
	case minio.ToErrorResponse(err).Code != minio.NoSuchKey:
		return err
	}
	return send(minio.PutObjectOptions{})
}

func (b *objects) get(ctx context.Context, name string) (io.ReadCloser, error) {
	o, err := b.client.GetObject(ctx, b.bucket, b.prefix+name, minio.GetObjectOptions{})
	if err != nil {
		return nil, b.told(name, err)
	}
	if _, err := o.Stat(); err != nil { // nothing was asked before
		return nil, errors.Join(b.told(name, err), o.Close())
	}
	return o, nil
}

func (b *objects) list(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the listing when we do
	var out []string
	for o := range b.client.ListObjects(ctx, b.bucket, minio.ListObjectsOptions{Prefix: b.prefix}) {
		if o.Err != nil {
			return nil, b.told("", o.Err)
		}
		if name := strings.TrimPrefix(o.Key, b.prefix); name != "" && !strings.Contains(name, "/") {
			out = append(out, name)
		}
	}
	return out, ctx.Err()
}

func (b *objects) remove(ctx context.Context, name string) error {
	return b.told(name, b.client.RemoveObject(ctx, b.bucket, b.prefix+name, minio.RemoveObjectOptions{}))
}
