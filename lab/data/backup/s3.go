package backup

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab/data/backup/s3client"
)

// objects is a store in an S3-compatible object store, under a prefix.
type objects struct {
	client *minio.Client
	bucket string
	prefix string // empty, or with a slash at its end
}

// openBucket opens a store in S3. It gets the credentials, but doesn't connect to the store.
func openBucket(u *url.URL) (*objects, error) {
	client, err := s3client.New(u)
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
	case r.Region != "" && (r.Code == minio.AuthorizationHeaderMalformed || r.StatusCode == http.StatusMovedPermanently):
		err = fmt.Errorf("the bucket is in another region, so add region=%s to the store's URL: %w", r.Region, err)
	case strings.Contains(strings.ToLower(r.Message), "protected by object lock"), strings.Contains(r.Message, "WORM protected"):
		err = ErrLocked // servers have no common code for it
	}
	return fmt.Errorf("s3://%s/%s%s: %w", b.bucket, b.prefix, what, err)
}

func (b *objects) put(ctx context.Context, name, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it is only read
	info, err := f.Stat()
	if err != nil {
		return err
	}
	// For servers that ignore the condition below.
	if _, err := b.client.StatObject(ctx, b.bucket, b.prefix+name, minio.StatObjectOptions{}); err == nil {
		return b.told(name, fs.ErrExist)
	}
	mark := map[string]string{uploadKey: rand.Text()}
	if info.Size() > largestPut {
		err = b.putParts(ctx, b.prefix+name, f, info.Size(), mark)
	} else {
		err = b.create(ctx, b.prefix+name, func(o minio.PutObjectOptions) error {
			o.ContentType, o.UserMetadata, o.SendContentMd5 = contentType, mark, true // Object Lock needs a checksum
			_, err := b.client.PutObject(ctx, b.bucket, b.prefix+name, io.NewSectionReader(f, 0, info.Size()), info.Size(), o)
			return err
		})
	}
	if errors.As(err, new(minio.ErrorResponse)) { // if a response was lost, the retry runs into our own object
		if o, statErr := b.client.StatObject(ctx, b.bucket, b.prefix+name, minio.StatObjectOptions{}); statErr == nil && o.UserMetadata[uploadKey] == mark[uploadKey] {
			return nil
		}
	}
	return b.told(name, err)
}

const (
	contentType = "application/octet-stream"
	uploadKey   = "Etcdrill-Upload" // metadata that tells one upload from another
)

// largestPut is the size from which on a file is sent in parts. A server may refuse
// the condition of a large request before it has read all of it, and the client
// would only see a broken connection.
const largestPut = 5 << 20

// putParts sends a file in parts. The object is created by the last request, so that
// one has the condition.
func (b *objects) putParts(ctx context.Context, key string, f io.ReaderAt, size int64, metadata map[string]string) (err error) {
	count, length, _, err := minio.OptimalPartInfo(size, 0)
	if err != nil {
		return err
	}
	core := minio.Core{Client: b.client}
	id, err := core.NewMultipartUpload(ctx, b.bucket, key, minio.PutObjectOptions{ContentType: contentType, UserMetadata: metadata})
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
			sum := md5.New()
			if _, err := io.Copy(sum, io.NewSectionReader(f, at, n)); err != nil {
				return err
			}
			o := minio.PutObjectPartOptions{Md5Base64: base64.StdEncoding.EncodeToString(sum.Sum(nil))}
			p, err := core.PutObjectPart(sending, b.bucket, key, id, i+1, io.NewSectionReader(f, at, n), n, o)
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
// none. Some servers, such as Backblaze B2 and Alibaba OSS, refuse that condition. They
// are asked for the object right before.
func (b *objects) create(ctx context.Context, key string, send func(minio.PutObjectOptions) error) error {
	var o minio.PutObjectOptions
	o.SetMatchETagExcept("*")
	err := send(o)
	refusal := minio.ToErrorResponse(err)
	if refusal.StatusCode != http.StatusNotImplemented && refusal.Code != minio.NotImplemented {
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

func (b *objects) parent() (files, string) {
	prefix, name := path.Split(strings.TrimSuffix(b.prefix, "/"))
	return &objects{client: b.client, bucket: b.bucket, prefix: prefix}, name
}

func (b *objects) list(ctx context.Context, how depth) (all []StoredFile, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the listing when we do
	for o := range b.client.ListObjects(ctx, b.bucket, minio.ListObjectsOptions{Prefix: b.prefix, Recursive: how == deep}) {
		if o.Err != nil {
			return nil, b.told("", o.Err)
		}
		name := strings.TrimPrefix(o.Key, b.prefix)
		isTooDeep := how == flat && strings.Contains(name, "/")
		if !strings.HasSuffix(o.Key, "/") && !isTooDeep {
			all = append(all, StoredFile{name, o.Size, o.LastModified})
		}
	}
	if len(all) > 0 || b.prefix == "" || how == flat {
		return all, ctx.Err()
	}

	o, err := b.client.StatObject(ctx, b.bucket, strings.TrimSuffix(b.prefix, "/"), minio.StatObjectOptions{})
	switch {
	case err == nil:
		return []StoredFile{{Size: o.Size, Modified: o.LastModified}}, nil
	case minio.ToErrorResponse(err).StatusCode/100 == 4:
		return nil, ctx.Err()
	}
	return nil, b.told("", err)
}

// ErrLocked says that a file can't be deleted yet.
var ErrLocked = errors.New("it is protected by Object Lock")

// refuseLocked fails if one of the objects is locked. Amazon would accept the deletion, and only hide the object behind a
// delete marker.
func (b *objects) refuseLocked(ctx context.Context, names []string) error {
	days := 0 // of the bucket's default retention, which not every server shows on the objects
	if _, _, n, unit, err := b.client.GetObjectLockConfig(ctx, b.bucket); err == nil && n != nil && unit != nil {
		days = int(*n) * map[minio.ValidityUnit]int{minio.Days: 1, minio.Years: 365}[*unit]
	}
	for _, name := range names {
		o, _ := b.client.StatObject(ctx, b.bucket, b.prefix+name, minio.StatObjectOptions{}) // the deletion reports errors
		if o.Metadata.Get("X-Amz-Object-Lock-Legal-Hold") == "ON" {
			return b.told(name, fmt.Errorf("%w (legal hold)", ErrLocked))
		}
		until, err := time.Parse(time.RFC3339, o.Metadata.Get("X-Amz-Object-Lock-Retain-Until-Date"))
		if err != nil && days > 0 {
			until = o.LastModified.AddDate(0, 0, days)
		}
		if time.Until(until) > 0 {
			return b.told(name, fmt.Errorf("%w until %s", ErrLocked, until.Format(time.RFC3339)))
		}
	}
	return nil
}

func (b *objects) remove(ctx context.Context, name string) error {
	return b.told(name, b.client.RemoveObject(ctx, b.bucket, b.prefix+name, minio.RemoveObjectOptions{}))
}
