# The image of kvnode contains two static binaries and empty directories for volumes.
#
#   docker build --pull -t localhost/kvnode -f docker/Dockerfile .
#       compiles in Docker with the newest patch of Go; needs nothing but Docker.
#       The build argument GO_IMAGE names another image of Go, such as a mirror's.
#
#   docker build -t localhost/kvnode -f docker/Dockerfile --target host DIR
#       takes binaries that were compiled on the host and needs no registry.
#       DIR holds LICENSE and image/, and that holds kvnode, kvctl and the empty
#       directories data and token.
#
# "host" is the first stage because builders without BuildKit build every stage
# up to the requested one. The pattern imag[e] makes its COPY succeed without
# image/, because the last stage is based on this one and adds the binaries
# itself.

ARG GO_IMAGE

FROM scratch AS host
COPY --chown=65532:65532 LICENSE imag[e] /
ENV DATA_DIR=/data TMPDIR=/data
USER 65532:65532
EXPOSE 8080 9001
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 CMD ["/kvnode","healthcheck"]
ENTRYPOINT ["/kvnode"]

FROM ${GO_IMAGE:-golang:1.26} AS build
# Docker may have pulled that image long ago. Go then fetches the toolchain that go.mod names.
ENV GOTOOLCHAIN=auto
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN mkdir -p /image/data /image/token \
 && CGO_ENABLED=0 go build -trimpath -gcflags=all=-dwarf=false -ldflags="-s -w" -o /image/ ./cmd/kvnode ./cmd/kvctl

FROM host
COPY --from=build --chown=65532:65532 /image/ /
