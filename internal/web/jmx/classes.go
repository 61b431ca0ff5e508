package jmx

import (
	"hopwire/internal/java/rmi"
	"hopwire/internal/java/serial"
)

// The classes of JMX's answers. Java checks each UID, and tolerates fields that are left out.

const (
	management = "javax.management."
	remote     = management + "remote."
	open       = management + "openmbean."
)

var (
	serverStub  = &serial.Class{Name: remote + "rmi.RMIServerImpl_Stub", UID: 2, Super: rmi.RemoteStub}
	sessionStub = &serial.Class{Name: remote + "rmi.RMIConnectionImpl_Stub", UID: 2,
		Super: rmi.RemoteStub}

	objectName = &serial.Class{Name: management + "ObjectName", UID: 1081892073854801359,
		Custom: true}
	objectInstance = &serial.Class{Name: management + "ObjectInstance", UID: -4099952623687795850,
		Fields: []string{"L className", "L name"}}
	attribute = &serial.Class{Name: management + "Attribute", UID: 2484220110589082382,
		Fields: []string{"L name", "L value"}}
	attributeList = &serial.Class{Name: management + "AttributeList", UID: -4077085769279709076,
		Super: serial.ArrayList}

	// healthStatus is the one class of ActiveMQ's own. Its UID is the same in versions 5 and 6.
	healthStatus = &serial.Class{Name: "org.apache.activemq.broker.jmx.HealthStatus",
		UID:    -4717070708578651455,
		Fields: []string{"L healthId", "L level", "L message", "L resource"}}
)

// The descriptions of MBeans.
var (
	beanInfo = &serial.Class{Name: management + "MBeanInfo", UID: -6451021435135161911,
		Fields: []string{"L attributes", "L className", "L constructors", "L description",
			"L notifications", "L operations"}}
	featureInfo = &serial.Class{Name: management + "MBeanFeatureInfo", UID: 3952882688968447265,
		Fields: []string{"L description", "L name"}}
	attributeInfo = &serial.Class{Name: management + "MBeanAttributeInfo", UID: 8644704819898565848,
		Super: featureInfo, Fields: []string{"Z is", "Z isRead", "Z isWrite", "L attributeType"}}
	operationInfo = &serial.Class{Name: management + "MBeanOperationInfo", UID: -6178860474881375330,
		Super: featureInfo, Fields: []string{"I impact", "L signature", "L type"}}
	parameterInfo = &serial.Class{Name: management + "MBeanParameterInfo", UID: 7432616882776782338,
		Super: featureInfo, Fields: []string{"L type"}}
	notificationInfo = &serial.Class{Name: management + "MBeanNotificationInfo",
		UID: -3888371564530107064, Super: featureInfo, Fields: []string{"L types"}}
)

// The open types and their values.
var (
	openType = &serial.Class{Name: open + "OpenType", UID: -9195195325186646468,
		Fields: []string{"L className", "L description", "L typeName"}}
	simpleType = &serial.Class{Name: open + "SimpleType", UID: 2215577471957694503, Super: openType}
	arrayType  = &serial.Class{Name: open + "ArrayType", UID: 720504429830309770, Super: openType,
		Fields: []string{"I dimension", "L elementType"}}
	compositeType = &serial.Class{Name: open + "CompositeType", UID: -5366242454346948798,
		Super: openType, Fields: []string{"L nameToDescription", "L nameToType"}}
	tabularType = &serial.Class{Name: open + "TabularType", UID: 6554071860220659261, Super: openType,
		Fields: []string{"L indexNames", "L rowType"}}
	compositeData = &serial.Class{Name: open + "CompositeDataSupport", UID: 8003518976613702244,
		Fields: []string{"L compositeType", "L contents"}}
	tabularData = &serial.Class{Name: open + "TabularDataSupport", UID: 5720150593236309827,
		Fields: []string{"L dataMap", "L tabularType"}}
)

// The notifications.
var (
	eventObject  = &serial.Class{Name: "java.util.EventObject", UID: 5516075349620653480}
	notification = &serial.Class{Name: management + "Notification", UID: -7516092053498031989,
		Super:  eventObject,
		Fields: []string{"J sequenceNumber", "J timeStamp", "L message", "L source", "L type"}}
	serverNotification = &serial.Class{Name: management + "MBeanServerNotification",
		UID: 2876477500475969677, Super: notification, Fields: []string{"L objectName"}}
	targetedNotification = &serial.Class{Name: remote + "TargetedNotification",
		UID: 7676132089779300926, Fields: []string{"L id", "L notif"}}
	notificationResult = &serial.Class{Name: remote + "NotificationResult", UID: 1191800228721395279,
		Fields: []string{"J earliestSequenceNumber", "J nextSequenceNumber", "L targetedNotifications"}}
)

// The exceptions.
var (
	securityException = &serial.Class{Name: "java.lang.SecurityException", UID: 6878364983674394167,
		Super: serial.RuntimeException}
	illegalArgument = &serial.Class{Name: "java.lang.IllegalArgumentException",
		UID: -5365630128856068164, Super: serial.RuntimeException}
	illegalState = &serial.Class{Name: "java.lang.IllegalStateException", UID: -1848914673093119416,
		Super: serial.RuntimeException}
	unsupportedOperation = &serial.Class{Name: "java.lang.UnsupportedOperationException",
		UID: -1242599979055084673, Super: serial.RuntimeException}
	noSuchMethod = &serial.Class{Name: "java.lang.NoSuchMethodException", UID: 5034388446362600923,
		Super: serial.Exception}

	jmException = &serial.Class{Name: management + "JMException", UID: 350520924977331825,
		Super: serial.Exception}
	operationsException = &serial.Class{Name: management + "OperationsException",
		UID: -4967597595580536216, Super: jmException}
	instanceNotFound = &serial.Class{Name: management + "InstanceNotFoundException",
		UID: -882579438394773049, Super: operationsException}
	attributeNotFound = &serial.Class{Name: management + "AttributeNotFoundException",
		UID: 6511584241791106926, Super: operationsException}
	listenerNotFound = &serial.Class{Name: management + "ListenerNotFoundException",
		UID: -7242605822448519061, Super: operationsException}
	beanException = &serial.Class{Name: management + "MBeanException", UID: 4066342430588744142,
		Super: jmException, Fields: []string{"L exception"}}
	reflectionException = &serial.Class{Name: management + "ReflectionException",
		UID: 9170809325636915553, Super: jmException, Fields: []string{"L exception"}}
	jmRuntimeException = &serial.Class{Name: management + "JMRuntimeException",
		UID: 6573344628407841861, Super: serial.RuntimeException}
	runtimeBeanException = &serial.Class{Name: management + "RuntimeMBeanException",
		UID: 5274912751982730171, Super: jmRuntimeException, Fields: []string{"L runtimeException"}}
)
