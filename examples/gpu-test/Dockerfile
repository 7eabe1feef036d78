# The package with its own DCGM, for hosts that have none. Choose a DCGM that supports your driver.
ARG DCGM_IMAGE=nvcr.io/nvidia/cloud-native/dcgm:4.6.0-1-ubuntu24.04
FROM ${DCGM_IMAGE}
USER root
RUN command -v jq || { apt-get update && apt-get install -y --no-install-recommends jq && rm -rf /var/lib/apt/lists/*; }
RUN for binary in dcgmi nv-hostengine mktemp mount; do command -v $binary || { echo "DCGM_IMAGE has no $binary"; exit 1; }; done
COPY package /skyhook-package
RUN sed -i 's/"on_host": true/"on_host": false/' /skyhook-package/config.json
