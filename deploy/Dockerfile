# Builds the container image, from the root of the repository:
#   docker build -f deploy/Dockerfile -t connectd .
# It has the static binary, CA certificates and the user connectd: no shell, no package manager.
FROM --platform=$BUILDPLATFORM docker.io/library/golang:1.26 AS build
WORKDIR /src
ARG GOPROXY
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETOS TARGETARCH
RUN GOOS=$TARGETOS GOARCH=$TARGETARCH make build BUILD=/image/usr/bin CHECKOUT=
RUN mkdir -p /data /image/etc/ssl/certs /image/etc/connectd /image/var/lib \
 && cp /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ \
 && echo 'connectd:x:65532:65532::/var/lib/connectd:/sbin/nologin' > /image/etc/passwd \
 && echo 'connectd:x:65532:' > /image/etc/group \
 && echo 'listeners=http://0.0.0.0:8083' > /image/etc/connectd/connectd.properties

FROM scratch
LABEL org.opencontainers.image.licenses=Apache-2.0
COPY --from=build /image /
COPY --from=build --chown=65532:65532 /data /var/lib/connectd
# Kubernetes can only verify a numeric user not to be root.
USER 65532:65532
WORKDIR /var/lib/connectd
VOLUME /var/lib/connectd
EXPOSE 8083
HEALTHCHECK --interval=10s --start-period=5m CMD ["/usr/bin/connectd", "doctor", "--ready"]
ENTRYPOINT ["/usr/bin/connectd"]
CMD ["run", "-c", "/etc/connectd/connectd.properties", "--data-dir", "/var/lib/connectd"]
