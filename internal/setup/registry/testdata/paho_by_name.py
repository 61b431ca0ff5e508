"""Connects with Paho over WebSocket to a name that leads to loopback, and prints the answer."""

import socket
import sys

import paho.mqtt.client as mqtt

resolve = socket.getaddrinfo
socket.getaddrinfo = lambda host, *rest, **options: resolve("127.0.0.1", *rest, **options)

version = [mqtt.CallbackAPIVersion.VERSION2] if hasattr(mqtt, "CallbackAPIVersion") else []
client = mqtt.Client(*version, transport="websockets")
answers = []
client.on_connect = lambda client, data, flags, code, *rest: answers.append(code)
client.connect("sidecar.example", int(sys.argv[1]))
while not answers and client.loop() == mqtt.MQTT_ERR_SUCCESS:
    pass
print("accepted" if answers == [0] else f"refused: {answers}")
