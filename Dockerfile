# The node's image contains only a static binary and two empty directories.
# This file works with both BuildKit and the legacy builder.
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
# The release archives and the benchmarks are built with the same flags. There is no
# "go mod download" step, because it would also fetch the modules of tests and tools.
RUN CGO_ENABLED=0 go build -trimpath -ldflags='-s -w' -o /image/kvnode ./cmd/kvnode \
	&& mkdir /image/data /image/doors

FROM scratch
LABEL org.opencontainers.image.title="Sequitur" \
	org.opencontainers.image.description="A sharded, causally consistent key-value store" \
	org.opencontainers.image.licenses="MIT"
COPY --from=build /image/kvnode /kvnode
# The data directory, owned by the user set below.
COPY --from=build --chown=65532:65532 /image/data /data
# A mount point for certificates and secrets; CERTS_DIR=/doors enables them.
COPY --from=build --chown=65532:65532 /image/doors /doors
# Listen on all interfaces, so that published ports work even if the node's address is localhost.
ENV DATA_DIR=/data LISTEN_ADDRESS=0.0.0.0
# A large export sorts its keys in a temporary file, and the image has no /tmp.
ENV TMPDIR=/data
USER 65532:65532
EXPOSE 8085
# Healthy means that the node responds and has been ready at least once. The start period is long,
# because a node may have to copy its data or wait for the cluster to bootstrap.
HEALTHCHECK --interval=5s --timeout=3s --start-period=1h --retries=3 CMD ["/kvnode", "healthcheck"]
# kvnode needs no init process: it handles SIGTERM and has no children to reap.
ENTRYPOINT ["/kvnode"]
