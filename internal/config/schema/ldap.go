package schema

import "slices"

func ldapConnection(url string) []Attribute {
	return []Attribute{
		attr("connectionURL", Text, url, Supported, "ldap:// or ldaps:// URLs, separated by spaces"),
		attr("connectionUsername", Text, "uid=admin,ou=system", Supported, "the broker's account"),
		attr("connectionPassword", Text, "", Supported, "the account's password"),
		attr("connectionProtocol", Text, "s", Supported, "ssl uses TLS also with ldap://"),
		attr("authentication", Text, "simple", Supported, "simple, or none to search anonymously"),
	}
}

const (
	cachedBase = ",ou=Destination,ou=ActiveMQ,ou=system"
	plainBase  = ",ou=destinations,o=ActiveMQ,dc=example,dc=com"
)

var cachedLDAPMap = &Element{Name: "cachedLDAPAuthorizationMap",
	Doc: "permissions from LDAP, for names and patterns of destinations",
	Attributes: slices.Concat(ldapConnection("ldap://localhost:1024"), []Attribute{
		attr("queueSearchBase", Text, "ou=Queue"+cachedBase, Supported,
			"has a child for each name or pattern of queues, with $ in place of >"),
		attr("topicSearchBase", Text, "ou=Topic"+cachedBase, Supported, "the same for topics"),
		attr("tempSearchBase", Text, "ou=Temp"+cachedBase, Supported, "has the permission entries of "+
			"temporary destinations. Without any, everyone has all permissions on them"),
		attr("readPermissionGroupSearchFilter", Text, "(cn=Read)", Supported,
			"finds the permission entries for consuming and browsing"),
		attr("writePermissionGroupSearchFilter", Text, "(cn=Write)", Supported, "the same for sending"),
		attr("adminPermissionGroupSearchFilter", Text, "(cn=Admin)", Supported,
			"the same for creating and removing"),
		attr("permissionGroupMemberAttribute", Text, "member", Supported,
			"lists the members of a permission entry"),
		attr("legacyGroupMapping", Bool, "true", Supported,
			"a member is cn=GROUP. With false, it is the DN of a group or a user"),
		attr("groupObjectClass", Text, "groupOfNames", Supported, "marks a member as a group"),
		attr("groupNameAttribute", Text, "cn", Supported, "has the name of a group"),
		attr("userObjectClass", Text, "person", Supported, "marks a member as a user"),
		attr("userNameAttribute", Text, "uid", Supported, "has the name of a user"),
		attr("groupClass", Text, "org.apache.activemq.jaas.GroupPrincipal", Supported,
			"as on authorizationEntry"),
		attr("refreshInterval", Int, "-1", Supported,
			"milliseconds between two loads, at least 1000. -1 means 30000"),
		attr("refreshDisabled", Bool, "false", Supported, "keeps the first permissions until a restart"),
	})}

var plainLDAPMap = &Element{Name: "lDAPAuthorizationMap",
	Doc: "permissions from LDAP, with an entry for each destination. They are read every 30 seconds",
	Attributes: slices.Concat(ldapConnection("ldap://localhost:10389"), []Attribute{
		attr("initialContextFactory", Text, "", NoEffect, "Hopwire has its own LDAP client"),
		missing("context", Object, "", refusal("set connectionURL")).with(Refused),
		missing("options", Object, "", refusal("write each option as an attribute")).with(Refused),
		attr("queueSearchMatchingFormat", Text, "uid={0},ou=queues"+plainBase, Supported,
			"the DN of a queue, whose name is {0}"),
		attr("topicSearchMatchingFormat", Text, "uid={0},ou=topics"+plainBase, Supported,
			"the same for a topic"),
		attr("queueSearchSubtreeBool", Bool, "true", Supported,
			"finds permission entries at any depth below a queue"),
		attr("topicSearchSubtreeBool", Bool, "true", Supported, "the same for a topic"),
		attr("useAdvisorySearchBase", Bool, "true", Supported,
			"all advisory topics have the permissions of advisorySearchBase"),
		attr("advisorySearchBase", Text, "uid=ActiveMQ.Advisory,ou=topics"+plainBase, Supported,
			"has the permission entries of advisory topics"),
		attr("tempSearchBase", Text, "uid=ActiveMQ.Temp,ou=topics"+plainBase, Supported,
			"has the permission entries of temporary destinations"),
		attr("readBase", Text, "(cn=read)", Supported,
			"finds the permission entries for consuming and browsing"),
		attr("writeBase", Text, "(cn=write)", Supported, "the same for sending"),
		attr("adminBase", Text, "(cn=admin)", Supported, "the same for creating and removing"),
		attr("readAttribute", Text, "uniqueMember", Supported, "lists the DNs of the groups that read"),
		attr("writeAttribute", Text, "uniqueMember", Supported, "the same for sending"),
		attr("adminAttribute", Text, "uniqueMember", Supported, "the same for creating and removing"),
	})}
