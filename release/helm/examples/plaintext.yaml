# Three nodes that are open to all pods. release/kubernetes/gregor.yaml is rendered from these values.
image: {repository: gregor, tag: latest}
clusterId: 4L6g3nShT-eMCtK--X86sw
plaintext: true
zones: {source: none}
spread: preferred
networkPolicy: {enabled: false}
config:
  gregor.balance.enable: false # as in the manifest before 0.4.0; remove this before you add brokers
