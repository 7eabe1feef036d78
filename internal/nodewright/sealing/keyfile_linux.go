package sealing

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fettle-dev/fettle/internal/statefile"
)

// keyFormat is the format version of keyFile.
const keyFormat = 1

// keyFile is the private key on disk. It is created once and never replaced, because no other key opens the values
// sealed to it.
type keyFile struct {
	Suite   string `json:"suite"`
	Private []byte `json:"private"`
}

func keyPath(stateDir string) string { return filepath.Join(stateDir, "sealing.key") }

// LoadOrCreate reads the key from a state directory, or creates one and stores it before returning. The caller must
// hold the directory's lock; see statefile.Lock. An existing key that cannot be read is an error and is never replaced.
func LoadOrCreate(stateDir string) (*Key, error) {
	key, err := Load(stateDir)
	if err == nil || !statefile.IsNotExist(err) {
		return key, err
	}
	kem, _, _ := suite()
	private, err := kem.GenerateKey()
	if err != nil {
		return nil, fmt.Errorf("generate sealing key: %w", err)
	}
	raw, err := private.Bytes()
	if err != nil {
		return nil, fmt.Errorf("generate sealing key: %w", err)
	}
	if err := statefile.Write(keyPath(stateDir), keyFormat, keyFile{Suite: keyPrefix, Private: raw}); err != nil {
		return nil, fmt.Errorf("store sealing key: %w", err)
	}
	return &Key{private}, nil
}

// Load reads the key from a state directory. If no key exists yet, statefile.Missing is true for the error.
func Load(stateDir string) (*Key, error) {
	path := keyPath(stateDir)
	var f keyFile
	if err := statefile.Read(path, keyFormat, &f); err != nil {
		return nil, fmt.Errorf("read sealing key: %w%s", err, advice(err))
	}
	if mode, err := os.Stat(path); err == nil && mode.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("the sealing key is accessible to other users: mode %04o; "+
			"treat it as compromised: remove %s and restart the agent to generate a new key", mode.Mode().Perm(), path)
	}
	kem, _, _ := suite()
	private, err := kem.NewPrivateKey(f.Private)
	if f.Suite != keyPrefix {
		err = fmt.Errorf("unsupported suite %q", f.Suite)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w: %w", path, statefile.ErrDamaged, err)
		return nil, fmt.Errorf("read sealing key: %w%s", err, advice(err))
	}
	return &Key{private}, nil
}

// advice returns the recovery instructions for a damaged key file, or "" for other errors.
func advice(err error) string {
	if !errors.Is(err, statefile.ErrDamaged) {
		return ""
	}
	return "; restore the file, or remove it and restart the agent: it generates a new key, and existing values " +
		"are sealed again to that key"
}
