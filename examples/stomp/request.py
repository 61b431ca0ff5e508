"""Sends a request over STOMP, answers it on a second connection, and prints the reply.

usage: request.py [PORT [PORT_OF_THE_SERVICE]]
"""

import queue
import sys

import stomp


class Inbox(stomp.ConnectionListener):
    def __init__(self):
        self.frames = queue.Queue()

    def on_message(self, frame):
        self.frames.put(frame)

    def on_error(self, frame):
        print("error:", frame.headers.get("message"), file=sys.stderr)


def connect(port):
    # Without content-length, JMS consumers get a TextMessage instead of a BytesMessage.
    connection = stomp.Connection12([("127.0.0.1", port)], auto_content_length=False)
    inbox = Inbox()
    connection.set_listener("inbox", inbox)
    connection.connect(wait=True)
    return connection, inbox.frames


ports = [int(port) for port in sys.argv[1:]] or [61613]
requester, replies = connect(ports[0])
service, requests = connect(ports[-1])

requester.subscribe("/temp-queue/replies", id="1")
requester.send("/queue/greetings", "world", headers={"reply-to": "/temp-queue/replies", "persistent": "true"})

service.subscribe("/queue/greetings", id="1", ack="client-individual")
request = requests.get(timeout=60)
service.send(request.headers["reply-to"], "hello, " + request.body)
service.ack(request.headers["ack"])

print(replies.get(timeout=60).body)
# Without a receipt, the last frames can be lost.
service.disconnect(receipt="bye")
requester.disconnect(receipt="bye")
