package kmsg

// maxMessage is the length in bytes at which the kernel truncates a message.
const maxMessage = 1024

// lineJoiner restores messages that a source has split into lines. Such lines have the same priority and timestamp. So
// can separate messages, so each line also remains a record of its own.
type lineJoiner struct {
	previous line
	message  []byte
}

// join sets l.joined if l may continue the previous line.
func (j *lineJoiner) join(l *line) {
	if l.at == 0 || l.at != j.previous.at || l.priority != j.previous.priority || len(j.message) > maxMessage {
		j.previous, j.message = line{at: l.at, priority: l.priority}, append(j.message[:0], l.text...)
		return
	}
	j.message = append(append(j.message, '\n'), l.text...)
	l.joined = j.message
}
