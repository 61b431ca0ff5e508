package codec

// SASLMechanisms lists the server's mechanisms, the preferred one first.
type SASLMechanisms struct{ Mechanisms []string }

// Descriptor implements Performative.
func (*SASLMechanisms) Descriptor() Descriptor { return descSASLMechanisms }

func (p *SASLMechanisms) read(f Fields) error {
	p.Mechanisms = f.symbols("sasl-server-mechanisms")
	return f.err
}

func (p *SASLMechanisms) write(b []byte) []byte {
	l := BeginComposite(b, descSASLMechanisms)
	l.symbols(p.Mechanisms)
	return l.End()
}

// SASLInit selects a mechanism.
type SASLInit struct {
	Mechanism string
	Response  []byte
}

// Descriptor implements Performative.
func (*SASLInit) Descriptor() Descriptor { return descSASLInit }

func (p *SASLInit) read(f Fields) error {
	p.Mechanism, p.Response = f.Text("mechanism"), f.Bytes("initial-response", Binary)
	return f.err
}

func (p *SASLInit) write(b []byte) []byte {
	l := BeginComposite(b, descSASLInit)
	l.Symbol(p.Mechanism)
	l.Binary(p.Response)
	return l.End()
}

// SASLChallenge is an empty challenge, which asks for the response that SASLInit has left out.
type SASLChallenge struct{}

// Descriptor implements Performative.
func (*SASLChallenge) Descriptor() Descriptor { return descSASLChallenge }

func (*SASLChallenge) read(f Fields) error { return f.err }

func (*SASLChallenge) write(b []byte) []byte {
	l := BeginComposite(b, descSASLChallenge)
	l.Binary([]byte{})
	return l.End()
}

// SASLResponse answers a challenge.
type SASLResponse struct{ Response []byte }

// Descriptor implements Performative.
func (*SASLResponse) Descriptor() Descriptor { return descSASLResponse }

func (p *SASLResponse) read(f Fields) error {
	p.Response = f.Bytes("response", Binary)
	return f.err
}

func (p *SASLResponse) write(b []byte) []byte {
	l := BeginComposite(b, descSASLResponse)
	l.Binary(p.Response)
	return l.End()
}

// SASLCode is the result of an authentication.
type SASLCode uint8

// The results that the broker uses.
const (
	SASLOK   SASLCode = 0
	SASLAuth SASLCode = 1 // the credentials are wrong
)

// SASLOutcome ends the SASL layer.
type SASLOutcome struct{ Code SASLCode }

// Descriptor implements Performative.
func (*SASLOutcome) Descriptor() Descriptor { return descSASLOutcome }

func (p *SASLOutcome) read(f Fields) error {
	p.Code = SASLCode(f.Number("code", Ubyte).N)
	return f.err
}

func (p *SASLOutcome) write(b []byte) []byte {
	l := BeginComposite(b, descSASLOutcome)
	l.Ubyte(uint8(p.Code))
	return l.End()
}
