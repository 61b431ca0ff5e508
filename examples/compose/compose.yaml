# A broker, and a client that starts when the broker is ready. docs/start/container.md says how to
# get the image. Then, in this directory:
#
#   export MQ_PASSWORD=... MQ_CONSOLE_PASSWORD=...
#   docker compose up -d
#
# The console is http://127.0.0.1:8161, for the user admin.
services:
  mq:
    image: ${MQ_IMAGE:-hopwire:0.11.0}
    # The image has a health check of its own. One that runs curl would fail.
    environment:
      ACTIVEMQ_CONNECTION_USER: app
      ACTIVEMQ_CONNECTION_PASSWORD: ${MQ_PASSWORD:?choose the password of clients}
      ACTIVEMQ_WEB_PASSWORD: ${MQ_CONSOLE_PASSWORD:?choose the password of the console}
    ports:
      - ${MQ_ADDRESS:-127.0.0.1}:61616:61616
      - ${MQ_ADDRESS:-127.0.0.1}:8161:8161
    volumes:
      - data:/opt/apache-activemq/data
    read_only: true
    mem_limit: 512m
    restart: unless-stopped
    stop_grace_period: 60s

  # Put your application here. This one sends a message and ends.
  app:
    image: ${MQ_IMAGE:-hopwire:0.11.0}
    command: [hopwire, send, orders, hello, "--brokerUrl=tcp://mq:61616", --user=app,
      "--password=${MQ_PASSWORD}"]
    healthcheck:
      disable: true
    depends_on:
      mq:
        condition: service_healthy

volumes:
  data:
