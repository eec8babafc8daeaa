# After `make package`: docker build -f deploy/Dockerfile -t assay:0.1.0 build/package
# `make test-package` runs the RUN lines in a fresh Debian root.
FROM debian:12-slim

COPY assayd_*.deb assay_*.deb /packages/
# A fixed id, so that volumes outlive the image.
RUN groupadd --gid 10001 assay \
    && useradd --no-log-init --uid 10001 --gid assay --home-dir /var/lib/assay --shell /usr/sbin/nologin assay \
    && apt-get update \
    && apt-get install -y --no-install-recommends /packages/assayd_*.deb /packages/assay_*.deb \
    && rm -rf /var/lib/apt/lists/*

USER 10001:10001
ENV ASSAYD_LISTEN__GRPC=0.0.0.0:7070 ASSAYD_LISTEN__HTTP=0.0.0.0:7071
VOLUME ["/var/lib/assay", "/etc/assay/recipes"]
EXPOSE 7070 7071
ENTRYPOINT ["/usr/bin/assayd", "--config", "/etc/assay/assay.yaml"]
