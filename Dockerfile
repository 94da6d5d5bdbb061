# The node's image contains only a static binary and two empty directories.
# This file works with both BuildKit and the legacy builder.
FROM golang:1.26 AS build
WORKDIR /src
COPY . .
# The image must stay below 22 MB. Inlining adds about 2 MB, so -l disables it in
# the packages below. They rarely run, except for httpnode/disk and Pebble's root
# package, which should be the first to leave the list. Functions get no padding,
# and long type names in the symbols of generic code are hashed. Rarely used code
# sorts with package sort, because slices.SortFunc adds about 24 kB for each type.
# There is no "go mod download" step, because it would also fetch the modules of
# tests and tools.
RUN all='-dwarf=false -d=maxshapelen=64'; set -- -gcflags="all=$all"; \
	for pattern in \
		./client ./cmd/kvnode ./core/consensus ./core/forming ./core/view ./httpnode/backup ./httpnode/disk \
		./internal/auth ./internal/recording ./internal/recovery \
		encoding/json fmt internal/profile log/... mime net/http/pprof reflect regexp/... runtime/pprof text/... \
		crypto/ec... crypto/elliptic crypto/rsa crypto/x509/... encoding/asn1 math/big vendor/golang.org/x/crypto/cryptobyte \
		crypto/internal/fips140/ecdsa crypto/internal/fips140/nistec crypto/internal/fips140/rsa \
		github.com/cockroachdb/pebble/v2 github.com/cockroachdb/pebble/v2/internal/manifest \
		github.com/cockroachdb/errors/... github.com/cockroachdb/redact/... github.com/gogo/... github.com/klauspost/... \
		github.com/kr/... github.com/minio/... github.com/prometheus/... github.com/spf13/... \
		go.etcd.io/... golang.org/x/text/... google.golang.org/protobuf/...; \
	do set -- "$@" -gcflags="$pattern=$all -l"; done \
	&& CGO_ENABLED=0 GOGC=400 go build -trimpath -ldflags='-s -w -funcalign=1' "$@" -o /image/kvnode ./cmd/kvnode \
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
