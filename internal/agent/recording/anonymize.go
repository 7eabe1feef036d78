package recording

import (
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// anonymizer replaces identifiers with numbered placeholders. An identifier gets the same one in every text, so that a
// check still finds the server of a log message in the mount table.
type anonymizer struct {
	labels                       []*regexp.Regexp
	hex, ipv4, ipv6, commandLine *regexp.Regexp
	countryName, routes          *regexp.Regexp
	// words maps each learned identifier, in lower case, to its placeholder. longest is the length of the longest.
	words   map[string]string
	longest int
	// numbers holds the number of each identifier that has a shape.
	numbers map[string]uint32
}

func newAnonymizer() *anonymizer {
	a := &anonymizer{
		hex: regexp.MustCompile(hexShape), ipv4: regexp.MustCompile(ipv4Shape), ipv6: regexp.MustCompile(ipv6Shape),
		commandLine: regexp.MustCompile(commandLineShape), words: map[string]string{}, numbers: map[string]uint32{},
		countryName: regexp.MustCompile(countryNameShape), routes: regexp.MustCompile(routesShape),
	}
	for _, l := range labels {
		a.labels = append(a.labels, regexp.MustCompile(l.pattern))
	}
	return a
}

// learnHost learns the names and serial numbers of the host itself.
func (a *anonymizer) learnHost(host *hostfs.Root, nodeName string) {
	own, _ := os.Hostname() // an empty name is ignored
	a.add(kindNode, own)
	a.add(kindNode, nodeName)
	for _, file := range identityFiles {
		content, _ := host.ReadFile(file.path) // not every host has each
		a.add(file.kind, string(content))
	}
}

// learn learns the labeled identifiers in a text, and returns it unchanged.
func (a *anonymizer) learn(text string) string {
	lower := strings.ToLower(text)
	for i, l := range labels {
		if !strings.Contains(lower, l.hint) {
			continue
		}
		for _, match := range a.labels[i].FindAllStringSubmatch(lower, -1) {
			a.add(l.kind, match[1])
		}
	}
	for _, match := range a.countryName.FindAllStringSubmatch(lower, -1) {
		if !isFileOrVersion(match[1]) {
			a.add(kindHost, match[1])
		}
	}
	for line := range strings.Lines(lower) {
		for _, server := range serversOf(mountIn(line)) {
			a.add(kindHost, server)
		}
	}
	return text
}

// maxWord is the length of the longest host name.
const maxWord = 253

func (a *anonymizer) add(kind, word string) {
	word = strings.ToLower(strings.TrimSpace(word))
	if a.words[word] != "" || !isIdentifying(kind, word) {
		return
	}
	placeholder := fmt.Sprintf("anon-%s%d", kind, len(a.words)+1)
	escaped := strings.ReplaceAll(word, "-", "--") // LVM often names a volume group after the host
	a.words[escaped] = placeholder
	a.words[word] = placeholder
	a.longest = max(a.longest, len(escaped))
	short, _, qualified := strings.Cut(word, ".")
	// The name of another host can start with an ordinary word, as in disk.csi.azure.com.
	distinctive := kind == kindNode || kind == kindHost && strings.ContainsAny(short, "0123456789-")
	if qualified && distinctive {
		a.add(kind, short)
	}
}

// isIdentifying is false for words that would also match unrelated text, and for addresses, which keep their shape.
func isIdentifying(kind, word string) bool {
	_, notAnAddress := netip.ParseAddr(word)
	switch {
	case notAnAddress == nil, len(word) > maxWord, slices.Contains(commonWords, word):
		return false
	case len(word) <= 4 && strings.TrimFunc(word, isHexDigit) == "": // it may be part of a PCI address
		return false
	case kind == kindSerial:
		return len(word) > 4 && strings.Trim(word, "0") != ""
	}
	return true
}

// replace returns a text without the learned identifiers and those that have a shape.
func (a *anonymizer) replace(text string) string {
	if a.routes.MatchString(text) {
		return a.replaceRoutes(text)
	}
	return a.replaceInText(text)
}

func (a *anonymizer) replaceInText(text string) string {
	text = a.commandLine.ReplaceAllString(text, "$1 (removed)")
	text = a.replaceWords(text)
	text = a.ipv6.ReplaceAllStringFunc(text, a.replaceAddress)
	text = a.hex.ReplaceAllStringFunc(text, a.replaceHex)
	return a.ipv4.ReplaceAllStringFunc(text, a.replaceAddress)
}

func (a *anonymizer) replaceWords(text string) string {
	var out strings.Builder
	for at := 0; at < len(text); {
		if placeholder, end := a.wordAt(text, at); end > at {
			out.WriteString(placeholder)
			at = end
		} else {
			out.WriteByte(text[at])
			at++
		}
	}
	return out.String()
}

// wordAt returns the placeholder and the end of the longest learned word that starts at a position. end is 0 if there
// is none.
func (a *anonymizer) wordAt(text string, start int) (placeholder string, end int) {
	afterPrefix := slices.ContainsFunc(attachedPrefixes, func(prefix string) bool { return strings.HasSuffix(text[:start], prefix) })
	if start > 0 && isAlphanumeric(text[start-1]) && !afterPrefix {
		return "", 0
	}
	for end = min(len(text), start+a.longest); end > start; end-- {
		if end < len(text) && isAlphanumeric(text[end]) {
			continue
		}
		if placeholder, found := a.words[strings.ToLower(text[start:end])]; found {
			return placeholder, end
		}
	}
	return "", 0
}

func (a *anonymizer) numberOf(identifier string) uint32 {
	if a.numbers[identifier] == 0 {
		a.numbers[identifier] = uint32(len(a.numbers) + 1)
	}
	return a.numbers[identifier]
}

// replaceHex replaces the digits of an identifier with its number, and keeps the separators.
func (a *anonymizer) replaceHex(identifier string) string {
	if gid, err := netip.ParseAddr(identifier); err == nil && len(identifier) == gidLength {
		return a.standIn(gid).StringExpanded()
	}
	number := a.numberOf(strings.ToLower(identifier))
	out := []rune(identifier)
	for i, r := range slices.Backward(out) {
		if isHexDigit(r) {
			out[i] = '0' + rune(number%10)
			number /= 10
		}
	}
	return string(out)
}

func isHexDigit(r rune) bool { return strings.ContainsRune("0123456789abcdefABCDEF", r) }

func isAlphanumeric(b byte) bool {
	return unicode.IsDigit(rune(b)) || b <= unicode.MaxASCII && unicode.IsLetter(rune(b))
}
