// Package spring tests a pair of brokers with Spring's listener container and JmsTemplate, which
// open a consumer for each message. java/Workers.java is the application.
package spring
