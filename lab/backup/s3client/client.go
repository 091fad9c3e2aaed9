// Package s3client connects to an object store with the variables, profiles and roles of the AWS tools.
package s3client

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"github.com/etcdrill/etcdrill/lab"
)

// New takes what the URL of a store leaves open from the variables and files of the AWS tools.
func New(u *url.URL) (*minio.Client, error) {
	host, secure, typedRegion, err := ParseEndpoint(u)
	if err != nil {
		return nil, err
	}
	profile, err := readProfile(os.Getenv("AWS_PROFILE"))
	if err != nil && os.Getenv("AWS_ACCESS_KEY_ID") == "" { // with keys, a profile is optional
		return nil, err
	}
	region := cmp.Or(typedRegion, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), profile["region"])
	creds, err := findCredentials(profile, region)
	if err != nil {
		return nil, err
	}
	endpoint, ok := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), profile["endpoint_url"]), true
	switch {
	case host != "":
	case endpoint != "":
		host, secure, ok = splitEndpoint(endpoint)
	case strings.HasPrefix(region, "cn-"), strings.HasPrefix(region, "us-gov-"):
		host, secure = awsHost("s3", region), true
	default: // Amazon tells the region of a bucket, which need not be that of the machine
		host, secure, region = awsHost("s3", ""), true, typedRegion
	}
	if !ok {
		return nil, errors.New("AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or the profile's endpoint_url: expected a URL such as https://s3.example.com:9000")
	}
	return minio.New(host, &minio.Options{Creds: creds, Secure: secure, Region: region, MaxRetries: Attempts})
}

// ParseEndpoint reads the address of the object store from a URL. The host is empty if it has none.
func ParseEndpoint(u *url.URL) (host string, secure bool, region string, err error) {
	q := u.Query()
	for key := range q {
		if key != "endpoint" && key != "region" {
			return "", false, "", fmt.Errorf("%s: expected endpoint and region after ?", key)
		}
	}
	host, secure, ok := splitEndpoint(q.Get("endpoint"))
	if !ok && q.Get("endpoint") != "" {
		return "", false, "", lab.KeyErrorf("{endpoint}: expected a URL such as https://s3.example.com:9000")
	}
	return host, secure, q.Get("region"), nil
}

func splitEndpoint(endpoint string) (host string, secure, ok bool) {
	at, err := url.Parse(endpoint)
	if err != nil || at.Host == "" || at.Scheme != "https" && at.Scheme != "http" || strings.Trim(at.Path, "/") != "" || at.User != nil {
		return "", false, false
	}
	return at.Host, at.Scheme == "https", true
}

// Attempts is how often a request is sent before its error counts. The backoff adds up to a few seconds.
const Attempts = 7

func awsHost(service, region string) string {
	host := strings.TrimSuffix(service+"."+region, ".") + ".amazonaws.com"
	if strings.HasPrefix(region, "cn-") {
		host += ".cn"
	}
	return host
}

// readProfile reads the settings of a profile, because minio-go only reads its keys. The default profile may be missing.
func readProfile(name string) (map[string]string, error) {
	home, _ := os.UserHomeDir()
	config := cmp.Or(os.Getenv("AWS_CONFIG_FILE"), filepath.Join(cmp.Or(home, "/"), ".aws", "config"))
	keys := cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(cmp.Or(home, "/"), ".aws", "credentials"))
	profile := map[string]string{}
	for _, file := range []string{config, keys} {
		data, err := os.ReadFile(file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		parsed, err := ini.Load(data)
		if err != nil { // it quotes the line, which may be a key
			return nil, fmt.Errorf("%s is malformed: expected only [sections] and lines such as name = value", file)
		}
		for _, section := range []string{cmp.Or(name, "default"), "profile " + cmp.Or(name, "default")} {
			maps.Copy(profile, parsed.Section(section).KeysHash())
		}
	}
	if len(profile) == 0 && name != "" && name != "default" {
		return nil, fmt.Errorf("the AWS profile %q is neither in %s nor in %s", name, config, keys)
	}
	return profile, nil
}

// findCredentials uses the first source that is configured, in the order of the AWS SDKs. If that one fails, it doesn't
// try the next, as minio-go's chain would: that hides the cause, and ends with another identity or none.
func findCredentials(profile map[string]string, region string) (*credentials.Credentials, error) {
	const missing = "no S3 credentials: AWS_ACCESS_KEY_ID is not set, and there is no profile or role. Set it and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE"
	client := &http.Client{Timeout: 30 * time.Second}
	sts := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"), profile["endpoint_url"], "https://"+awsHost("sts", region))
	failed := fmt.Sprintf("can't log in with the AWS profile %q", cmp.Or(os.Getenv("AWS_PROFILE"), "default"))
	role := &credentials.IAM{Client: client}
	var provider credentials.Provider = role
	switch id, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"); {
	case id != "" && secret == "":
		return nil, errors.New("AWS_SECRET_ACCESS_KEY is not set, although AWS_ACCESS_KEY_ID is: set both, or neither")
	case id != "":
		provider = &credentials.EnvAWS{}
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		role.Endpoint, failed = sts, "can't assume AWS_ROLE_ARN with AWS_WEB_IDENTITY_TOKEN_FILE"
	case profile["web_identity_token_file"] != "":
		role.Endpoint, role.EKSIdentity.TokenFile, role.EKSIdentity.RoleARN = sts, profile["web_identity_token_file"], profile["role_arn"]
	case profile["role_arn"] != "":
		source, err := readProfile(profile["source_profile"])
		if err != nil || profile["source_profile"] == "" || source["role_arn"] != "" && source["aws_access_key_id"] == "" {
			return nil, fmt.Errorf("%s: its role_arn needs a source_profile that has keys", failed)
		}
		keys, err := (&credentials.FileAWSCredentials{Profile: profile["source_profile"]}).RetrieveWithCredContext(&credentials.CredContext{Client: client})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", failed, err)
		}
		provider = &credentials.STSAssumeRole{Client: client, STSEndpoint: sts, Options: credentials.STSAssumeRoleOptions{
			AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken, Location: cmp.Or(region, "us-east-1"),
			RoleARN: profile["role_arn"], RoleSessionName: cmp.Or(profile["role_session_name"], "etcdrill"), ExternalID: profile["external_id"]}}
	case cmp.Or(profile["aws_access_key_id"], profile["credential_process"], profile["sso_role_name"]) != "":
		provider = &credentials.FileAWSCredentials{}
	case cmp.Or(os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")) != "":
		failed = "can't get the credentials of the container's role"
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return nil, errors.New(missing)
	default: // outside of EC2 nothing answers, and a proxy would have a role of its own
		role.Client = &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
		role.Endpoint, failed = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/"), missing+". Asking for an instance role failed"
	}
	creds := credentials.New(provider)
	if _, err := creds.GetWithContext(&credentials.CredContext{Client: client}); err != nil {
		return nil, fmt.Errorf("%s: %w", failed, err)
	}
	return creds, nil
}
