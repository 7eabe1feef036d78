package memapi

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/http"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/util/json"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// format is a media type. Like a real API server, this one offers protobuf for the built-in kinds, which clients decode several
// times faster than JSON.
type format string

const (
	asJSON     = format(runtime.ContentTypeJSON)
	asProtobuf = format(runtime.ContentTypeProtobuf)
)

// protobufCodec needs no kinds, because its callers pass objects of the right type.
var protobufCodec = protobuf.NewSerializer(runtime.NewScheme(), runtime.NewScheme())

// formatFor returns the format of the response to a request for a kind. Lists and metadata are always JSON.
func formatFor(k kind, verb string, raw *http.Request) format {
	first, _, _ := strings.Cut(raw.Header.Get("Accept"), ",")
	if format(first) == asProtobuf && verb != "list" {
		return k.fastestFormat()
	}
	return asJSON
}

func (k kind) fastestFormat() format {
	if k.schema == nil {
		return asProtobuf
	}
	return asJSON
}

// encode cannot fail for an API object.
func (f format) encode(object runtime.Object) []byte {
	if f == asJSON {
		return encode(object)
	}
	var out bytes.Buffer
	utilruntime.Must(protobufCodec.Encode(object, &out))
	return out.Bytes()
}

// event returns a watch event for an encoded object.
func (f format) event(eventType watch.EventType, object []byte) []byte {
	if f == asJSON {
		return fmt.Appendf(nil, `{"type":%q,"object":%s}`, eventType, object)
	}
	event, err := (&metav1.WatchEvent{Type: string(eventType), Object: runtime.RawExtension{Raw: object}}).Marshal()
	utilruntime.Must(err)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(event))), event...)
}

// encode returns the JSON of an API value, which cannot fail.
func encode(value any) []byte {
	text, err := json.Marshal(value)
	utilruntime.Must(err)
	return text
}

// unmarshal parses a request body in either format.
func unmarshal(body []byte, into runtime.Object) error {
	if isProtobuf, _, _ := protobufCodec.RecognizesData(body); !isProtobuf {
		return json.Unmarshal(body, into)
	}
	_, _, err := protobufCodec.Decode(body, nil, into)
	return err
}
