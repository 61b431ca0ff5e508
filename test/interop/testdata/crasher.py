"""A consumer that dies of the message m2: crasher.py PROTOCOL PORT KIND NAME [subscribe].

It prints each message that it handles and leaves after m4. KIND is queue or topic, and on a topic it
is a durable subscriber. With "subscribe" it leaves as soon as it has subscribed.
"""
import os
import queue
import sys

protocol, port, kind, name = sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4]
only_subscribe = len(sys.argv) > 5


def handle(body):
    """Returns whether more messages follow."""
    print(body, flush=True)
    if body == "m2":
        os._exit(3)
    return body != "m4"


def stomp_consumer():
    import stomp
    frames = queue.Queue()

    class Listener(stomp.ConnectionListener):
        on_message = on_receipt = lambda self, frame: frames.put(frame)

    c = stomp.Connection12([("127.0.0.1", port)])
    c.set_listener("", Listener())
    c.connect(wait=True, headers={"client-id": name})
    headers = {"receipt": "subscribed"}
    if kind == "topic":
        headers["activemq.subscriptionName"] = name
    c.subscribe(f"/{kind}/{name}", id="1", ack="client-individual", headers=headers)
    more = True
    while more:
        frame = frames.get(timeout=60)
        if frame.cmd == "RECEIPT":
            more = not only_subscribe
        else:
            more = handle(frame.body)
            c.ack(frame.headers["ack"])
    c.disconnect(receipt="bye")


def mqtt_consumer():
    import paho.mqtt.client as mqtt
    c = mqtt.Client(client_id=name, clean_session=False)
    c.on_message = lambda c, _, m: handle(m.payload.decode()) or c.disconnect()
    c.on_subscribe = lambda *_: c.disconnect()
    c.connect("127.0.0.1", port)
    if only_subscribe:
        c.subscribe(name, qos=1)
    c.loop_forever()


def amqp_consumer():
    from proton.reactor import Container, DurableSubscription
    from proton.utils import BlockingConnection
    container = Container()
    container.container_id = name
    c = BlockingConnection(f"amqp://127.0.0.1:{port}", container=container, timeout=60)
    receiver = c.create_receiver(f"{kind}://{name}", credit=100, name=name,
                                 options=DurableSubscription() if kind == "topic" else None)
    more = not only_subscribe
    while more:
        more = handle(receiver.receive().body)
        receiver.accept()
    c.close()


{"stomp": stomp_consumer, "mqtt": mqtt_consumer, "amqp": amqp_consumer}[protocol]()
