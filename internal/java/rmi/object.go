package rmi

import (
	"crypto/rand"
	"crypto/sha1"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"hopwire/internal/java/serial"
)

// ObjectID names a remote object: a number of 8 bytes, and the UID of its address space.
type ObjectID [8 + uidBytes]byte

// The objects that every server has.
var (
	Registry  = ObjectID{7: 0}
	Collector = ObjectID{7: 2} // the distributed garbage collector
)

// NewObjectID returns an id that cannot be guessed.
func NewObjectID() (id ObjectID) {
	_, _ = rand.Read(id[:]) // it never fails
	return id
}

// ObjectIDOf converts a java.rmi.server.ObjID. Any other value gives the id of the Registry.
func ObjectIDOf(v serial.Value) (id ObjectID) {
	o, isObject := v.(*serial.Object)
	if !isObject {
		return id
	}
	space, isObject := o.Field("space").(*serial.Object)
	if !isObject {
		return id
	}
	number, _ := o.Field("objNum").(int64)
	unique, _ := space.Field("unique").(int32)
	created, _ := space.Field("time").(int64)
	count, _ := space.Field("count").(int16)
	binary.BigEndian.PutUint64(id[0:], uint64(number))
	binary.BigEndian.PutUint32(id[8:], uint32(unique))
	binary.BigEndian.PutUint64(id[12:], uint64(created))
	binary.BigEndian.PutUint16(id[20:], uint16(count))
	return id
}

// MethodHash returns the number by which a call names a method with that JVM descriptor.
func MethodHash(name, descriptor string) int64 {
	digest := sha1.Sum(serial.AppendUTF(nil, name+descriptor))
	return int64(binary.LittleEndian.Uint64(digest[:]))
}

// parameterCodes returns the first character of the type of each parameter in a JVM descriptor.
func parameterCodes(descriptor string) (codes []byte) {
	for rest := descriptor[1:]; rest[0] != ')'; rest = rest[1:] {
		codes = append(codes, rest[0])
		if rest = strings.TrimLeft(rest, "["); rest[0] == 'L' {
			rest = rest[strings.IndexByte(rest, ';'):]
		}
	}
	return codes
}

var (
	remoteObject = &serial.Class{Name: "java.rmi.server.RemoteObject", UID: -3215090123894869218,
		Custom: true}
	tlsSockets = &serial.Class{Name: "javax.rmi.ssl.SslRMIClientSocketFactory",
		UID: -8310631444933958385}
	lease = &serial.Class{Name: "java.rmi.dgc.Lease", UID: -5713411624328831948,
		Fields: []string{"J value", "L vmid"}}
	ioException = &serial.Class{Name: "java.io.IOException", UID: 7818375828146090155,
		Super: serial.Exception}
	remoteException = &serial.Class{Name: "java.rmi.RemoteException", UID: -5148567311918794206,
		Super: ioException}
)

// RemoteStub is the superclass of stubs.
var RemoteStub = &serial.Class{Name: "java.rmi.server.RemoteStub", UID: -1585587260594494182,
	Super: remoteObject}

// The exceptions of RMI, for serial.Throwable.
var (
	NoSuchObjectException = &serial.Class{Name: "java.rmi.NoSuchObjectException",
		UID: 6619395951570472985, Super: remoteException}
	AccessException = &serial.Class{Name: "java.rmi.AccessException", UID: 6314925228044966088,
		Super: remoteException}
	UnmarshalException = &serial.Class{Name: "java.rmi.UnmarshalException", UID: 594380845140740218,
		Super: remoteException}
	NotBoundException = &serial.Class{Name: "java.rmi.NotBoundException", UID: -1857741824849069317,
		Super: serial.Exception}
)

// Endpoint is where a client connects to call an object.
type Endpoint struct {
	Host string
	Port int
	TLS  bool
}

// Stub returns an instance of a subclass of RemoteStub, with which a client calls an object.
func Stub(c *serial.Class, at Endpoint, id ObjectID) *serial.Object {
	address := binary.BigEndian.AppendUint32(serial.AppendUTF(nil, at.Host), uint32(at.Port))
	object := slices.Concat(id[:], []byte{0}) // 0 spares the client the acknowledgement
	if !at.TLS {
		data := append(append(serial.AppendUTF(nil, "UnicastRef"), address...), object...)
		return &serial.Object{Class: c, Extra: []serial.Value{serial.Block(data)}}
	}
	const withSocketFactory = 1
	data := append(append(serial.AppendUTF(nil, "UnicastRef2"), withSocketFactory), address...)
	return &serial.Object{Class: c,
		Extra: []serial.Value{serial.Block(data), serial.New(tlsSockets), serial.Block(object)}}
}

// Lease returns the collector's promise to keep a client's objects for that long. The client
// renews it after half of the time.
func Lease(d time.Duration) *serial.Object { return serial.New(lease, d.Milliseconds(), nil) }
