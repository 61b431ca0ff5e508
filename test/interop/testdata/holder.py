"""A consumer that hangs on its first message: holder.py PROTOCOL PORT KIND NAME [detach].

It prints the message's body and its redelivery count, or 1 for a protocol that has only a flag, and
never acknowledges it. KIND is queue or topic, and on a topic it resumes the durable subscription
that crasher.py has made. With "detach", an AMQP consumer closes its link and leaves instead.
"""
import os
import queue
import sys
import threading

protocol, port, kind, name = sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4]
detaches = len(sys.argv) > 5
client_id = name if kind == "topic" else f"{name}-{os.getpid()}"


def hold(body, count):
    print(body, int(count), flush=True)
    if not detaches:
        threading.Event().wait()


def stomp_consumer():
    import stomp
    frames = queue.Queue()

    class Listener(stomp.ConnectionListener):
        on_message = lambda self, frame: frames.put(frame)

    c = stomp.Connection12([("127.0.0.1", port)])
    c.set_listener("", Listener())
    c.connect(wait=True, headers={"client-id": client_id})
    headers = {"activemq.subscriptionName": name} if kind == "topic" else {}
    c.subscribe(f"/{kind}/{name}", id="1", ack="client-individual", headers=headers)
    frame = frames.get()
    hold(frame.body, frame.headers.get("redelivered") == "true")


def mqtt_consumer():
    import paho.mqtt.client as mqtt
    c = mqtt.Client(client_id=client_id, clean_session=False)
    c.on_message = lambda c, _, m: hold(m.payload.decode(), m.dup)
    c.connect("127.0.0.1", port)
    c.loop_forever()


def amqp_consumer():
    from proton.reactor import Container, DurableSubscription
    from proton.utils import BlockingConnection
    container = Container()
    container.container_id = client_id
    c = BlockingConnection(f"amqp://127.0.0.1:{port}", container=container, timeout=None)
    receiver = c.create_receiver(f"{kind}://{name}", credit=100, name=name,
                                 options=DurableSubscription() if kind == "topic" else None)
    message = receiver.receive()
    hold(message.body, message.delivery_count)
    receiver.close()
    c.close()


{"stomp": stomp_consumer, "mqtt": mqtt_consumer, "amqp": amqp_consumer}[protocol]()
