package backup

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/data/backup/s3client"
)

// serveAWS plays STS, the metadata services and S3. It lists one object, which is named after the login of the request.
func serveAWS(w http.ResponseWriter, r *http.Request) {
	const keys = `{"Code":"Success","AccessKeyId":"%s","SecretAccessKey":"hush","Token":"token","Expiration":"2099-01-01T00:00:00Z"}`
	_, signature, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	scope := append(strings.Split(signature, "/"), "", "")
	answer := "role"
	w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
	switch action := r.FormValue("Action"); {
	case strings.HasPrefix(r.URL.Path, "/broken"):
		w.WriteHeader(http.StatusNotFound)
	case action != "":
		answer = fmt.Sprintf(`<%[1]sResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><%[1]sResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>hush</SecretAccessKey>
			<SessionToken>token</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration></Credentials></%[1]sResult></%[1]sResponse>`,
			action, r.FormValue("RoleArn")+"-by-"+scope[0]+r.FormValue("WebIdentityToken"))
	case r.URL.Path == "/container":
		answer = fmt.Sprintf(keys, "container")
	case strings.HasSuffix(r.URL.Path, "/role"):
		answer = fmt.Sprintf(keys, "instance")
	case r.URL.Query().Has("location"):
		answer = "<LocationConstraint>asked</LocationConstraint>"
	case strings.HasPrefix(r.URL.Path, "/bucket"):
		answer = fmt.Sprintf("<ListBucketResult><Contents><Key>%s,%s,%s</Key></Contents></ListBucketResult>", scope[0], scope[2], r.Header.Get("X-Amz-Security-Token"))
	}
	_, _ = io.WriteString(w, answer)
}

func TestAWSLogin(t *testing.T) {
	mock := httptest.NewServer(http.HandlerFunc(serveAWS))
	defer mock.Close()
	dir := t.TempDir()
	empty := httptest.NewServer(http.NotFoundHandler())
	defer empty.Close()
	expand := strings.NewReplacer("EMPTY", empty.URL, "MOCK", mock.URL, "DIR", dir).Replace
	for name, text := range map[string]string{
		"config": `[default]
region = home
[profile work]
region = office
endpoint_url = MOCK
[profile admin]
role_arn = admin
source_profile = work
[profile orphan]
role_arn = admin
[profile machine]
role_arn = machine
credential_source = Ec2InstanceMetadata
[profile chained]
role_arn = chained
source_profile = admin
[profile talkative]
credential_process = echo hush
[profile onsite]
services = own
[services own]
s3 =
  endpoint_url = MOCK
[profile pod]
role_arn = pod
web_identity_token_file = DIR/jwt`,
		"keys":   "[default]\naws_access_key_id = me\naws_secret_access_key = hush\n[work]\naws_access_key_id = worker\naws_secret_access_key = hush\naws_session_token = token",
		"broken": "[default]\nhush",
		"jwt":    "jwt",
	} {
		testenv.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(expand(text)), 0o600))
	}
	const keys, files = "ACCESS_KEY_ID=env SECRET_ACCESS_KEY=hush ", "CONFIG_FILE=DIR/config SHARED_CREDENTIALS_FILE=DIR/keys "
	for _, c := range []struct{ env, query, want string }{
		{keys, "", "env,asked,"},
		{keys + files + "SESSION_TOKEN=token DEFAULT_REGION=b", "", "env,b,token"},
		{keys + "REGION=a DEFAULT_REGION=b ENDPOINT_URL=wrong ENDPOINT_URL_S3=MOCK", "", "env,a,"},
		{keys + "REGION=a ENDPOINT_URL=wrong", "?region=typed&endpoint=MOCK", "env,typed,"},
		{files, "", "me,home,"},
		{files + "PROFILE=work ENDPOINT_URL=", "", "worker,office,token"},
		{files + "PROFILE=admin", "", "admin-by-worker,asked,token"},
		{files + "PROFILE=machine EC2_METADATA_DISABLED=false", "", "machine-by-instance,asked,token"},
		{files + "PROFILE=chained", "", "chained-by-admin-by-worker,asked,token"},
		{files + "PROFILE=talkative", "", "credential_process has failed"},
		{keys + files + "PROFILE=onsite ENDPOINT_URL=", "", "env,asked,"},
		{keys + files + "PROFILE=typo", "", "env,asked,"},
		{files + "PROFILE=pod", "", "pod-by-jwt,asked,token"},
		{"WEB_IDENTITY_TOKEN_FILE=DIR/jwt ROLE_ARN=irsa", "", "irsa-by-jwt,asked,token"},
		{"CONTAINER_CREDENTIALS_FULL_URI=MOCK/container", "", "container,asked,token"},
		{"EC2_METADATA_DISABLED=false", "", "instance,asked,token"},

		{"", "", "no S3 credentials"},
		{"EC2_METADATA_DISABLED=false EC2_METADATA_SERVICE_ENDPOINT=EMPTY", "", "no S3 credentials"},
		{"EC2_METADATA_DISABLED=false CONTAINER_CREDENTIALS_FULL_URI=MOCK/broken", "", "can't log in"},
		{files + "ACCESS_KEY_ID=env", "", "AWS_SECRET_ACCESS_KEY is not set"},
		{files + "PROFILE=typo", "", "profile, typo"},
		{files + "PROFILE=orphan", "", "can't log in"},
		{"SHARED_CREDENTIALS_FILE=DIR/broken", "", "no S3 credentials"},
		{keys + "ENDPOINT_URL=http://key:hush@127.0.0.1", "", "expected a URL"},
	} {
		t.Run(c.want, func(t *testing.T) {
			testenv.IsolateAWS(t)
			for entry := range strings.FieldsSeq("ENDPOINT_URL=MOCK ENDPOINT_URL_STS=MOCK EC2_METADATA_SERVICE_ENDPOINT=MOCK " + c.env) {
				name, value, _ := strings.Cut(entry, "=")
				t.Setenv("AWS_"+name, expand(value))
			}
			u, err := url.Parse("s3://bucket" + expand(c.query))
			testenv.Must(t, err)
			var names []string
			b, err := openBucket(u)
			if err == nil {
				if at := b.client.EndpointURL().String(); at != mock.URL { // before any request
					t.Fatalf("the endpoint is %s", at)
				}
				names, err = listNames(t.Context(), b)
			}
			if got := fmt.Sprint(names, err); !strings.Contains(got, c.want) || strings.Contains(got, "hush") {
				t.Errorf("%s: got %s", c.env, got)
			}
		})
	}
}

// TestS3Retries: the server is busy at first, and then loses the response to the request that creates the object.
func TestS3Retries(t *testing.T) {
	server := &objectStore{objects: map[string][]byte{}}
	marks := make(chan string, s3client.Attempts)
	b := serveBucket(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const header = "X-Amz-Meta-" + uploadKey
		switch {
		case r.Method == http.MethodPut && r.Header.Get("Content-Md5") == "":
			w.WriteHeader(http.StatusBadRequest) // as with Object Lock
			return
		case r.Method == http.MethodPut:
			if marks <- r.Header.Get(header); len(marks) == 3 {
				server.ServeHTTP(httptest.NewRecorder(), r)
			}
			if len(marks) <= 3 {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
		case len(marks) > 0:
			w.Header().Set(header, <-marks)
		}
		server.ServeHTTP(w, r)
	}))
	file := testenv.TempFile(t, "file", "data")
	if err := b.put(t.Context(), "new", file); err != nil || !bytes.Equal(server.objects["new"], []byte("data")) {
		t.Errorf("stored %q, %v", server.objects["new"], err)
	}
}
