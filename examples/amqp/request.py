"""Sends a request over AMQP 1.0, and answers it on a temporary queue.

Usage: request.py [PORT OF THE CLIENT [PORT OF THE SERVICE]]
"""
import sys

from proton import Message
from proton.utils import BlockingConnection

ports = sys.argv[1:] or ["5672"]
client = BlockingConnection(f"amqp://127.0.0.1:{ports[0]}", timeout=60)
service = BlockingConnection(f"amqp://127.0.0.1:{ports[-1]}", timeout=60)

# The client asks the broker for a temporary queue, and names it in its request.
replies = client.create_receiver(None, dynamic=True)
client.create_sender("queue://greetings").send(
    Message(body="world", reply_to=replies.link.remote_source.address))

# The service's sender has no address, so each message goes to the one that it names.
requests = service.create_receiver("queue://greetings")
request = requests.receive()
service.create_sender(None).send(Message(address=request.reply_to, body="hello, " + request.body))
requests.accept()

print(replies.receive().body)
replies.accept()
service.close()
client.close()
