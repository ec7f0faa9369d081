# An application with rq-proxy as a sidecar, for the cluster of rq.yaml. It needs Kubernetes 1.29 or later.
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: app
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: app}
  template:
    metadata:
      labels: {app.kubernetes.io/name: app}
    spec:
      # For a service named "rq-proxy", Kubernetes' own variables would look like flags.
      enableServiceLinks: false
      initContainers:
        - name: rq-proxy
          # A sidecar starts before the application, and stops after it.
          restartPolicy: Always
          image: rq:0.8.0
          command: [rq-proxy]
          env:
            # The addresses of the pods, not of the service: the proxy selects the node.
            - name: RQ_PROXY_NODES
              value: http://rq-0.rq-nodes.default.svc:4001,http://rq-1.rq-nodes.default.svc:4001,http://rq-2.rq-nodes.default.svc:4001
            - {name: RQ_PROXY_BUFFER_DIR, value: /buffers}
            # With authentication, add a user with only the permissions "ready" and "status":
            # - {name: RQ_PROXY_USER, value: proxy}
            # - {name: RQ_PROXY_PASSWORD, valueFrom: {secretKeyRef: {name: rq-proxy, key: password}}}
          # The proxy listens on localhost only, which httpGet probes cannot reach.
          startupProbe:
            exec:
              command: [curl, -fsS, "http://localhost:4000/proxy/readyz"]
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            exec:
              command: [curl, -fsS, "http://localhost:4000/proxy/livez"]
            periodSeconds: 10
            timeoutSeconds: 5
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          resources:
            requests: {cpu: 50m, memory: 32Mi}
            limits: {memory: 384Mi} # 256 MiB for clients, and space to convert one large message
          volumeMounts:
            - {name: rq-proxy-buffers, mountPath: /buffers}
      containers:
        - name: app
          image: registry.example.com/app:1
          env:
            - {name: DATABASE_URL, value: "http://localhost:4000"}
      volumes:
        - {name: rq-proxy-buffers, emptyDir: {}}
