package message

import "hopwire/openwire/primitive"

// lengthBytes is what stands before the characters of a text body.
const lengthBytes = 4

// Text gives the body of a text message, "" of any other. One of more than limitBytes, compressed
// or inflated, is an error.
func (v View) Text(limitBytes int) (string, error) {
	if v.Body != TextBody {
		return "", nil
	}
	raw, err := v.inflated(primitive.Inflate, lengthBytes+limitBytes)
	if err != nil {
		return "", err
	}
	return primitive.Text(raw)
}

// Bytes is Text for a bytes message. The result must not be changed.
func (v View) Bytes(limitBytes int) ([]byte, error) {
	if v.Body != BytesBody {
		return nil, nil
	}
	return v.inflated(primitive.InflateBytes, limitBytes)
}

func (v View) inflated(by func([]byte, int64) ([]byte, error), limitBytes int) ([]byte, error) {
	if len(v.Content) > limitBytes {
		return nil, Errorf(Limit, "the body of %s has more than %d bytes", v.ID, limitBytes)
	}
	if v.Compressed {
		return by(v.Content, int64(limitBytes))
	}
	return v.Content, nil
}
