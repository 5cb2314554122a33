# Values that the chart passes on. Each name with the common prefix must be in the result.
image: {pullSecrets: [mypull]}
extraEnv: [{name: A, value: myenv}]
extraVolumes: [{name: extra, configMap: {name: myvolume}}]
extraVolumeMounts: [{name: extra, mountPath: /mymount}]
podAnnotations: {a: myannotation}
podLabels: {a: mylabel}
nodeSelector: {a: myselector}
tolerations: [{key: mytoleration, operator: Exists}]
priorityClassName: mypriority
serviceAccountAnnotations: {a: myaccount}
jobs: {podAnnotations: {a: myjob}}
metrics: {podMonitor: {labels: {a: mymonitor}}}
networkPolicy:
  clientsFrom: [{podSelector: {matchLabels: {a: myclients}}}]
  metricsFrom: [{podSelector: {matchLabels: {a: myprometheus}}}]
