# After `make package`: docker build -f deploy/Dockerfile -t assay:0.7.0 build/package
# For another architecture than the machine's, add --platform linux/arm64 or linux/amd64.
# `make test SUITE=package` runs the RUN lines in a fresh Debian root.
# Debian 13, because its Mesa knows newer GPUs.
FROM debian:13-slim

# Vulkan with the drivers for Intel and AMD. NVIDIA's comes from the host, and needs the last two. Empty: no GPU.
ARG GPU_PACKAGES="libvulkan1 mesa-vulkan-drivers libegl1 libxext6"

# BuildKit sets this to amd64 or arm64. Without BuildKit the packages of both are copied.
ARG TARGETARCH
COPY assayd_*${TARGETARCH}.deb assay_*${TARGETARCH}.deb /packages/
# A fixed id, so that volumes outlive the image.
RUN groupadd --gid 10001 assay \
    && useradd --no-log-init --uid 10001 --gid assay --home-dir /var/lib/assay --shell /usr/sbin/nologin assay \
    && apt-get update \
    && arch=$(dpkg --print-architecture) \
    && apt-get install -y --no-install-recommends /packages/assayd_*_$arch.deb /packages/assay_*_$arch.deb $GPU_PACKAGES \
    && rm -rf /var/lib/apt/lists/*

# yes adds 2.3 GB under NVIDIA's licences: see docs/how-to/gpu.md.
ARG CUDA=no
ARG PIP_INDEX_URL
RUN if [ "$CUDA" = yes ]; then assayd runtime install cuda; fi
# yes adds 160 MB, and lets the node run the variants that `assay models optimize` makes.
ARG OPENVINO=no
RUN if [ "$OPENVINO" = yes ]; then assayd runtime install openvino; fi

USER 10001:10001
ENV ASSAYD_LISTEN__GRPC=0.0.0.0:7070 ASSAYD_LISTEN__HTTP=0.0.0.0:7071
# For NVIDIA's container toolkit, where Vulkan counts as graphics. Whoever starts the container chooses the cards.
ENV NVIDIA_DRIVER_CAPABILITIES=compute,graphics,utility
# Drivers keep compiled shaders. /tmp is writable where the root is not.
ENV XDG_CACHE_HOME=/tmp/cache CUDA_CACHE_PATH=/tmp/cache/cuda XDG_RUNTIME_DIR=/tmp
VOLUME ["/var/lib/assay", "/etc/assay/recipes"]
EXPOSE 7070 7071
ENTRYPOINT ["/usr/bin/assayd", "--config", "/etc/assay/assay.yaml"]
