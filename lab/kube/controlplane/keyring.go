package controlplane

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"golang.org/x/crypto/nacl/secretbox"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// The name of an encryption key says nothing about the key: most are called key1. So values are
// decrypted to find out whether API servers can read them. Keys and plain text stay in this file.

// keyring is the providers of one API server's encryption configuration.
type keyring []provider

type provider struct {
	kind, name string // such as aescbc and key1
	secret     []byte // empty for a KMS
	forSecrets bool   // it is configured for Secrets, not only for other resources
}

// errBadConfig stands for the errors of the parsers, because those quote the file with its keys.
var errBadConfig = errors.New("it is not a valid EncryptionConfiguration")

func parseKeyring(config []byte) (keyring, error) {
	var c struct {
		Resources []struct {
			Resources []string
			Providers []map[string]struct {
				Name string
				Keys []struct{ Name, Secret string }
			}
		}
	}
	if lab.DecodeYAML(config, &c) != nil {
		return nil, errBadConfig
	}
	var ring keyring
	for _, r := range c.Resources {
		forSecrets := slices.ContainsFunc(r.Resources, func(name string) bool {
			resource, _, _ := strings.Cut(name, ".")
			return resource == "secrets" || resource == "*"
		})
		for _, p := range r.Providers {
			for kind, of := range p {
				if kind == "kms" {
					ring = append(ring, provider{kind: kind, name: of.Name, forSecrets: forSecrets})
				}
				for _, k := range of.Keys {
					secret, err := base64.StdEncoding.DecodeString(k.Secret)
					if err != nil {
						return nil, errBadConfig
					}
					ring = append(ring, provider{kind, k.Name, secret, forSecrets})
				}
			}
		}
	}
	return ring, nil
}

// readability says whether API servers can read a value. A higher one is worse.
type readability int

const (
	readable  readability = iota
	behindKMS             // they have a KMS plugin of that name, and only it knows its keys
	keyLost
)

// IsEncrypted tells whether an API server has encrypted a value.
func IsEncrypted(value []byte) bool { return bytes.HasPrefix(value, []byte("k8s:enc:")) }

// try tries all keys that have the name in the value, as API servers do.
func (ring keyring) try(key string, value []byte) readability {
	if !IsEncrypted(value) {
		return readable
	}
	best, isSecret := keyLost, IsSecret(key, nil)
	for _, p := range ring {
		for _, version := range []string{"v1", "v2"} {
			sealed, found := bytes.CutPrefix(value, []byte("k8s:enc:"+p.kind+":"+version+":"+p.name+":"))
			switch {
			case !found, isSecret && !p.forSecrets:
			case p.kind == "kms":
				best = behindKMS
			case p.opens(key, sealed):
				return readable
			}
		}
	}
	return best
}

// opens tells whether the provider's key decrypts a value. Each format begins with its nonce.
func (p provider) opens(key string, sealed []byte) bool {
	if p.kind == "secretbox" {
		if len(p.secret) != 32 || len(sealed) < 24 {
			return false
		}
		_, ok := secretbox.Open(nil, sealed[24:], (*[24]byte)(sealed), (*[32]byte)(p.secret))
		return ok
	}
	block, err := aes.NewCipher(p.secret)
	if err != nil {
		return false
	}
	switch p.kind {
	case "aesgcm":
		gcm, err := cipher.NewGCMWithRandomNonce(block)
		if err == nil {
			_, err = gcm.Open(nil, nil, sealed, []byte(key))
		}
		return err == nil
	case "aescbc":
		return opensCBC(block, sealed)
	}
	return false
}

// cborMagic begins objects that are stored as CBOR.
const cborMagic = "\xd9\xd9\xf7"

// opensCBC also looks at the plain text. CBC has no checksum, and one wrong key in 256 gives a valid padding.
func opensCBC(block cipher.Block, sealed []byte) bool {
	if len(sealed) < 2*aes.BlockSize || len(sealed)%aes.BlockSize != 0 {
		return false
	}
	plain := make([]byte, len(sealed)-aes.BlockSize)
	cipher.NewCBCDecrypter(block, sealed[:aes.BlockSize]).CryptBlocks(plain, sealed[aes.BlockSize:])
	pad := plain[len(plain)-1]
	plain, padded := bytes.CutSuffix(plain, bytes.Repeat([]byte{pad}, int(pad)))
	return padded && pad > 0 && pad <= aes.BlockSize &&
		(bytes.HasPrefix(plain, kube.ProtoMagic) || bytes.HasPrefix(plain, []byte(cborMagic)) || json.Valid(plain))
}
