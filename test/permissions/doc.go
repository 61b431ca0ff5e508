// Package permissions tests that the HTTP port obeys the authorization map. The team blue has a
// secret in every place that can hold a message, and the team red must neither see nor change any.
package permissions
