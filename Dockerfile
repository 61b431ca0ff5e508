# The container image: docs/start/container.md. `make dist` builds the same one without a Docker engine,
# and reads the last stage of this file for its settings (tools/image).
FROM --platform=$BUILDPLATFORM golang:1.27.5 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETARCH
RUN export CGO_ENABLED=0 GOOS=linux GOARCH=$TARGETARCH GOARM=7 && \
    go build -trimpath -pgo=cmd/hopwire/release.pgo -ldflags=-s -o /hopwire ./cmd/hopwire && \
    scripts/licenses.sh >/licenses && \
    packaging/image/root.sh /image /hopwire /licenses

FROM scratch
COPY --from=build /image /
LABEL org.opencontainers.image.title=Hopwire
# Spring Boot's Docker Compose support takes the image for ActiveMQ's by this label.
LABEL org.springframework.boot.service-connection=apache/activemq-classic
ENV PATH=/usr/local/bin
ENV ACTIVEMQ_HOME=/opt/apache-activemq
ENV ACTIVEMQ_CONF=/opt/apache-activemq/conf
# /dev/shm is writable even if the root file system is not.
ENV HOPWIRE_RUNTIME_DIR=/dev/shm/hopwire
USER 999:999
VOLUME /opt/apache-activemq/data
EXPOSE 61616 5672 61613 1883 61614 8161
HEALTHCHECK --interval=10s --timeout=10s --start-period=10m CMD ["hopwire", "health", "--probe", "ready"]
ENTRYPOINT ["hopwire", "container"]
CMD ["activemq", "console"]
