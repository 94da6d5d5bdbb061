# The node's image contains only a static binary and two empty directories.
# This file works with both BuildKit and the legacy builder.
FROM golang:1.26 AS build
WORKDIR /src
COPY . .
# There is no "go mod download" step, because it would also fetch the modules of
# tests and tools. Inlining is disabled in packages whose speed does not matter,
# and functions get no padding, which keeps the image below 22 MB. Rarely used code
# sorts with package sort, because slices.SortFunc adds about 24 kB for each type.
RUN CGO_ENABLED=0 GOGC=400 go build -trimpath -ldflags="-s -w -funcalign=1" -gcflags=all=-dwarf=false \
	-gcflags='google.golang.org/protobuf/...=-l' -gcflags='github.com/gogo/protobuf/...=-l' \
	-gcflags='github.com/spf13/...=-l' -gcflags='github.com/prometheus/...=-l' -gcflags='github.com/vbauerster/...=-l' \
	-gcflags='github.com/getsentry/...=-l' -gcflags='go.etcd.io/...=-l' -gcflags='./client=-l' -gcflags='./cmd/kvnode=-l' \
	-gcflags='github.com/cockroachdb/errors/...=-l' -gcflags='github.com/cockroachdb/redact/...=-l' -gcflags='text/...=-l' \
	-gcflags='html/...=-l' -gcflags='github.com/kr/...=-l' -gcflags='runtime/pprof=-l' -gcflags='internal/profile=-l' \
	-gcflags='regexp/...=-l' -gcflags='encoding/asn1=-l' -gcflags='crypto/x509/...=-l' -gcflags='golang.org/x/text/...=-l' \
	-gcflags='github.com/klauspost/compress/zstd/...=-l' -gcflags='./httpnode/frontpage=-l' -gcflags='./core/consensus=-l' \
	-gcflags='github.com/cockroachdb/pebble/v2=-l' -gcflags='github.com/cockroachdb/pebble/v2/internal/manifest=-l' \
	-gcflags='github.com/cockroachdb/pebble/v2/objstorage/...=-l' -gcflags='github.com/minio/...=-l' -gcflags='crypto/tls=-l' \
	-gcflags='crypto/internal/fips140/ecdsa=-l' -gcflags='crypto/elliptic=-l' -gcflags='math/big=-l' -gcflags='compress/...=-l' \
	-gcflags='vendor/golang.org/x/text/...=-l' -gcflags='vendor/golang.org/x/net/dns/...=-l' -gcflags='mime/...=-l' \
	-gcflags='./core/forming=-l' -gcflags='./core/page=-l' -gcflags='./httpnode/backup=-l' -gcflags='./internal/recording=-l' \
	-gcflags='github.com/cockroachdb/pebble/v2/internal/keyspan/...=-l' -gcflags='github.com/cockroachdb/pebble/v2/internal/rangekey...=-l' \
	-gcflags='github.com/cockroachdb/pebble/v2/sstable/blob=-l' -gcflags='github.com/cockroachdb/pebble/v2/sstable/valblk=-l' \
	-gcflags='github.com/cockroachdb/pebble/v2/sstable=-l' -gcflags='github.com/cockroachdb/pebble/v2/wal=-l' \
	-gcflags='github.com/cockroachdb/pebble/v2/vfs/...=-l' -gcflags='github.com/cockroachdb/pebble/v2/internal/compact=-l' \
	-gcflags='./core/view=-l' -gcflags='./httpnode/disk=-l' -gcflags='./core/internal/transfer=-l' \
	-gcflags='./internal/recovery=-l' -gcflags='./internal/base/timestamp=-l' -gcflags='./internal/auth=-l' \
	-gcflags='encoding/json=-l' -gcflags='log/...=-l' -gcflags='fmt=-l' -gcflags='net/http/pprof=-l' -gcflags='os/exec=-l' \
	-gcflags='crypto/ecdsa=-l' -gcflags='crypto/rsa=-l' -gcflags='crypto/hpke=-l' -gcflags='crypto/internal/fips140/rsa=-l' \
	-gcflags='vendor/golang.org/x/crypto/cryptobyte/...=-l' -gcflags='vendor/golang.org/x/net/idna=-l' -gcflags='net=-l' \
	-gcflags='github.com/klauspost/compress/huff0=-l' -gcflags='github.com/klauspost/compress/fse=-l' -gcflags='runtime/debug=-l' \
	-gcflags='github.com/cockroachdb/tokenbucket=-l' -gcflags='github.com/cockroachdb/pebble/v2/internal/treeprinter=-l' \
	-gcflags='github.com/cockroachdb/pebble/v2/internal/binfmt=-l' -gcflags='github.com/cockroachdb/pebble/v2/internal/genericcache=-l' \
	-gcflags='github.com/cockroachdb/pebble/v2/internal/overlap=-l' -gcflags='github.com/RaduBerinde/...=-l' \
	-gcflags='crypto/internal/fips140/mlkem=-l' -gcflags='crypto/internal/fips140/ecdh=-l' -gcflags='crypto/ecdh=-l' \
	-gcflags='flag=-l' -gcflags='encoding/csv=-l' -gcflags='github.com/pkg/errors=-l' -gcflags='github.com/mattn/...=-l' \
	-gcflags='reflect=-l' -gcflags='os=-l' -gcflags='crypto/internal/fips140/nistec=-l' -gcflags='net/url=-l' \
	-gcflags='github.com/klauspost/compress/s2=-l' -gcflags='github.com/cockroachdb/pebble/v2/sstable/block=-l' \
	-o /image/kvnode ./cmd/kvnode \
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
