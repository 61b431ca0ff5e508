"""Connects for each message with Paho, and checks that all arrive in order and without a will.

Arguments: the folder "applications" of hopwire init, the port, the number of messages, the hosts.
"""
import itertools
import pathlib
import queue
import sys

from paho.mqtt import client, publish

TLS_PORT = 8883
TIMEOUT = 120

folder = pathlib.Path(sys.argv[1])
port, count = map(int, sys.argv[2:4])
hosts = sys.argv[4:]
auth = {"username": "app", "password": (folder / "password").read_text().strip()}
tls = {"ca_certs": str(folder / "ca.pem")}

heard = queue.Queue()
watcher = client.Client()
watcher.username_pw_set(**auth)
watcher.tls_set(**tls)
watcher.on_connect = lambda *_: watcher.subscribe("meter/#")
watcher.on_subscribe = lambda *_: heard.put("subscribed")
watcher.on_message = lambda _, __, m: heard.put(m.payload.decode())
watcher.connect(hosts[0], TLS_PORT)
watcher.loop_start()
heard.get(timeout=TIMEOUT)

# Each host follows each host, itself included.
route = itertools.cycle(itertools.chain(*itertools.product(hosts, repeat=2)))
sent = [str(i) for i in range(count)]
for payload, host in zip(sent, route):
    publish.single("meter/1", payload, hostname=host, port=port, client_id="meter", auth=auth,
                   tls=dict(tls) if port == TLS_PORT else None,
                   will={"topic": "meter/will", "payload": "will"})

got = list(iter(lambda: heard.get(timeout=TIMEOUT), sent[-1]))
if got != sent[:-1]:
    sys.exit(f"before the last message, the subscriber received {got}")
