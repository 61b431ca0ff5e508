"""Connects for each message with Paho, and checks that all arrive in order and without a will.

Arguments: the folder "applications" of hopwire init, the number of messages, and the hosts.
"""
import itertools
import pathlib
import queue
import sys

from paho.mqtt import client, publish

PORT = 8883
TIMEOUT = 120

folder, count, hosts = pathlib.Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3:]
auth = {"username": "app", "password": (folder / "password").read_text().strip()}
tls = {"ca_certs": str(folder / "ca.pem")}

heard = queue.Queue()
watcher = client.Client()
watcher.username_pw_set(**auth)
watcher.tls_set(**tls)
watcher.on_connect = lambda *_: watcher.subscribe("meter/#")
watcher.on_subscribe = lambda *_: heard.put("subscribed")
watcher.on_message = lambda _, __, m: heard.put(m.payload.decode())
watcher.connect(hosts[0], PORT)
watcher.loop_start()
heard.get(timeout=TIMEOUT)

# Each host follows each host, itself included.
route = itertools.cycle(itertools.chain(*itertools.product(hosts, repeat=2)))
sent = [str(i) for i in range(count)]
for payload, host in zip(sent, route):
    publish.single("meter/1", payload, hostname=host, port=PORT, client_id="meter", auth=auth,
                   tls=dict(tls), will={"topic": "meter/will", "payload": "will"})

got = list(iter(lambda: heard.get(timeout=TIMEOUT), sent[-1]))
if got != sent[:-1]:
    sys.exit(f"before the last message, the subscriber received {got}")
