package schema

import (
	"archive/zip"
	"encoding/xml"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// xsdElement is an element of activemq.xsd, or one of its properties.
type xsdElement struct {
	Name       string       `xml:"name,attr"`
	Ref        string       `xml:"ref,attr"`
	Attributes []xsdElement `xml:"complexType>attribute"`
	Properties []xsdElement `xml:"complexType>choice>choice>element"`
	Members    []xsdElement `xml:"complexType>choice>element"` // of a property
}

func readXSD(t *testing.T, pattern string) []xsdElement {
	jars := must.Get(filepath.Glob(pattern))(t)
	if len(jars) == 0 {
		t.Fatalf("there is no %s", pattern)
	}
	jar := must.Get(zip.OpenReader(jars[0]))(t)
	defer jar.Close()
	var xsd struct {
		Elements []xsdElement `xml:"element"`
	}
	must.OK(t, xml.Unmarshal(must.Get(fs.ReadFile(jar, "activemq.xsd"))(t), &xsd))
	if !slices.ContainsFunc(xsd.Elements, func(e xsdElement) bool {
		return e.Name == "policyEntry" && len(e.Attributes) > 0 && len(e.Properties) > 0
	}) {
		t.Fatalf("the schema in %s was not understood", jars[0])
	}
	return xsd.Elements
}

func TestEveryNameOfActiveMQsSchemaIsKnown(t *testing.T) {
	t.Run("5.17", func(t *testing.T) {
		checkXSD(t, filepath.Join(need.ActiveMQ(t), "lib", "optional", "activemq-spring*.jar"))
	})
	t.Run("6", func(t *testing.T) {
		checkXSD(t, filepath.Join(need.ActiveMQ6(t), "activemq-spring*.jar"))
	})
}

func checkXSD(t *testing.T, jar string) {
	for _, theirs := range readXSD(t, jar) {
		ours := ElementNamed(theirs.Name)
		if theirs.Name == "brokerService" { // the reader takes it for a broker
			ours = ElementNamed("broker")
		}
		if ours == nil && !IsHelper(theirs.Name) {
			t.Errorf("<%s> is unknown", theirs.Name)
		}
		if ours == nil || ours.Open {
			continue
		}
		for _, s := range slices.Concat(theirs.Attributes, theirs.Properties) {
			if s.Name != "id" && ours.Attribute(s.Name) == nil && ours.Property(s.Name) == nil {
				t.Errorf("%s of <%s> is unknown", s.Name, theirs.Name)
			}
			if a := ours.Attribute(s.Name); a != nil && a.Own {
				t.Errorf("%s of <%s> is marked as Hopwire's own", s.Name, theirs.Name)
			}
			checkMembers(t, ours, s)
		}
	}
}

// refusedMembers are elements that Java's types allow in a property, and that make no sense there.
// No file can know the name of a temporary destination, and a lock file is no database lock.
var refusedMembers = map[string][]string{
	"authorizationEntry/destination":        {"tempQueue", "tempTopic"},
	"filteredDestination/destination":       {"tempQueue", "tempTopic"},
	"authorizationMap/defaultEntry":         {"tempDestinationAuthorizationEntry"},
	"jdbcPersistenceAdapter/databaseLocker": {"shared-file-locker"},
}

// checkMembers checks that a supported property takes each element that it takes in ActiveMQ.
func checkMembers(t *testing.T, owner *Element, theirs xsdElement) {
	ours := owner.Property(theirs.Name)
	if ours == nil || ours.Status != Supported {
		return
	}
	known := slices.Concat(ours.Elements, refusedMembers[owner.Name+"/"+ours.Name])
	for _, member := range theirs.Members {
		if name := strings.TrimPrefix(member.Ref, "tns:"); !slices.Contains(known, name) {
			t.Errorf("<%s> in <%s> of <%s> is unknown", name, ours.Name, owner.Name)
		}
	}
}
