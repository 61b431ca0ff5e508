"""Usage: reconnect.py HOST AMQP_PORT MQTT_PORT STOMP_PORT [CA_FILE]

Connects Proton, Paho and stomp.py, and prints a line for each login.
"""
import os
import sys
import threading
import time

import paho.mqtt.client as paho
import stomp
from proton import SSLDomain
from proton.handlers import MessagingHandler
from proton.reactor import Container

host = sys.argv[1]
amqp_port, mqtt_port, stomp_port = map(int, sys.argv[2:5])
ca = sys.argv[5] if len(sys.argv) > 5 else None


def online(user):
    os.write(1, f"online {user}\n".encode())


def run_paho():
    client = paho.Client()
    client.username_pw_set("paho", "secret")
    if ca:
        client.tls_set(ca)
    client.on_connect = lambda client, data, flags, code: code == 0 and online("paho")
    client.connect_async(host, mqtt_port)
    client.loop_forever(retry_first_connection=True)


def run_stomp():
    # stomp.py leaves reconnecting to its application, so connect must fail and not hang.
    hosts = [(host, stomp_port)]
    while True:
        connection = stomp.Connection(hosts, try_loopback_connect=False)
        if ca:
            connection.set_ssl(for_hosts=hosts, ca_certs=ca)
        ended = threading.Event()
        listener = stomp.ConnectionListener()
        listener.on_connected = lambda frame: online("stomp")
        listener.on_disconnected = ended.set
        connection.set_listener("", listener)
        try:
            connection.connect("stomp", "secret", wait=True)
            ended.wait()
        except (stomp.exception.StompException, OSError):
            time.sleep(0.5)


class Proton(MessagingHandler):
    def on_start(self, event):
        if ca:
            event.container.ssl.client.set_trusted_ca_db(ca)
            event.container.ssl.client.set_peer_authentication(SSLDomain.VERIFY_PEER_NAME)
        event.container.connect(f"{'amqps' if ca else 'amqp'}://{host}:{amqp_port}", user="proton",
                                password="secret", allowed_mechs="PLAIN", allow_insecure_mechs=True)

    def on_connection_opened(self, event):
        online("proton")


for run in run_paho, run_stomp:
    threading.Thread(target=run, daemon=True).start()
Container(Proton()).run()
print("Proton has given up")
