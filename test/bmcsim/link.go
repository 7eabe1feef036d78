package bmcsim

import (
	"bufio"
	"net"
	"sync"
)

// Special bytes of the protocol between ipmi_sim and a VM.
const (
	endOfMessage = 0xa0
	endOfCommand = 0xa1
	escape       = 0xaa
	escapedBit   = 0x10
)

// unspecifiedError is a completion code.
const unspecifiedError = 0xff

// link is the VM's side of that protocol.
type link struct {
	mu    sync.Mutex
	conn  net.Conn
	input *bufio.Reader
}

func newLink(conn net.Conn) *link { return &link{conn: conn, input: bufio.NewReader(conn)} }

// roundTrip returns the completion code and the data. A message has three bytes of header, and ends with a checksum.
func (l *link) roundTrip(netFn, command byte, data []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, _ = l.conn.Write(frame(append([]byte{0, netFn << 2, command}, data...))) // the read fails too
	response := l.read()
	if len(response) < 5 {
		return []byte{unspecifiedError}
	}
	return response[3 : len(response)-1]
}

func frame(message []byte) (framed []byte) {
	var sum byte
	for _, b := range message {
		sum += b
	}
	for _, b := range append(message, -sum) {
		if b == endOfMessage || b == endOfCommand || b == escape {
			framed = append(framed, escape)
			b |= escapedBit
		}
		framed = append(framed, b)
	}
	return append(framed, endOfMessage)
}

// read returns the next message, or nil after an error. It skips commands for the VM's hardware.
func (l *link) read() (message []byte) {
	var mask byte
	for {
		switch b, err := l.input.ReadByte(); {
		case err != nil:
			return nil
		case b == endOfMessage:
			return message
		case b == endOfCommand:
			message = nil
		case b == escape:
			mask = escapedBit
		default:
			message = append(message, b&^mask)
			mask = 0
		}
	}
}
