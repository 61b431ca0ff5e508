"""Publishes a retained reading, and prints it from a client that subscribes afterwards.

usage: sensor.py [PORT [PORT_OF_THE_SUBSCRIBER]]
"""

import sys

from paho.mqtt import publish, subscribe

ports = [int(port) for port in sys.argv[1:]] or [1883]

publish.single("sensors/kitchen/temperature", "21.5", qos=1, retain=True,
               hostname="127.0.0.1", port=ports[0])

message = subscribe.simple("sensors/+/temperature", qos=1, hostname="127.0.0.1", port=ports[-1])
print(message.topic, message.payload.decode())
