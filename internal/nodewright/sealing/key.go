package sealing

import "crypto/hpke"

// Key is an agent's key pair.
type Key struct {
	private hpke.PrivateKey
}

// PublicKey returns the key to which values for this agent are sealed: "hpke-x25519:" followed by the key in base64, 56
// characters in total.
func (k *Key) PublicKey() string { return encode(keyPrefix, k.private.PublicKey().Bytes()) }
