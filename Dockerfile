# The image of a node: one static program and two empty directories, nothing
# else. Understood by BuildKit and by the legacy builder.
FROM golang:1.26 AS build
WORKDIR /src
COPY . .
# No step of its own for the modules: the build fetches the few that kvnode
# needs, "go mod download" would fetch those of tests and tools as well. Nothing
# is inlined where speed does not matter, which keeps the image below 21 MB.
RUN CGO_ENABLED=0 go build -trimpath -ldflags="-s -w" \
	-gcflags='google.golang.org/protobuf/...=-l' -gcflags='github.com/gogo/protobuf/...=-l' \
	-gcflags='github.com/spf13/...=-l' -o /image/kvnode ./cmd/kvnode \
	&& mkdir /image/data /image/doors

FROM scratch
LABEL org.opencontainers.image.title="Sequitur" \
	org.opencontainers.image.description="A sharded, causally consistent key-value store" \
	org.opencontainers.image.licenses="MIT"
COPY --from=build /image/kvnode /kvnode
# Durable state goes here; the number is that of the user below.
COPY --from=build --chown=65532:65532 /image/data /data
# What closes the store, if DOORS names it.
COPY --from=build --chown=65532:65532 /image/doors /doors
# Every interface, at the port of the node's address: what a container calls localhost is reached from outside, too.
ENV DATA_DIR=/data LISTEN_ADDRESS=0.0.0.0
USER 65532:65532
EXPOSE 8085
# Healthy means that the node has been ready, and answers. It may take long until it is: it copies its
# data, or waits for others to form the store.
HEALTHCHECK --interval=5s --timeout=3s --start-period=1h --retries=3 CMD ["/kvnode", "healthcheck"]
# The program is process 1: it gets SIGTERM itself and has no children to reap.
ENTRYPOINT ["/kvnode"]
