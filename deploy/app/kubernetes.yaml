# Three pods of app.mjs. docs/production/container-platforms.md describes the image and the secret that they need.
apiVersion: v1
kind: Service
metadata:
  name: web-pool
spec:
  # The seed: a headless service, whose name resolves to the pods. It lists unready pods too, because a pod joins before it is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: web }
  ports:
    - { name: gossip-tcp, port: 7946, protocol: TCP }
    - { name: gossip-udp, port: 7946, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  # For clients: only ready pods.
  selector: { app: web }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  # An old pod stops only after a new one is ready, and so has the pool's shared keys and counters.
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels: { app: web }
  template:
    metadata:
      labels: { app: web }
    spec:
      terminationGracePeriodSeconds: 30
      # One lost machine should cost one pod: a cache with the option `majority` needs two of three. A smaller cluster still runs all pods.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: web }
          # The old pods of a rolling update do not count, because they are about to stop.
          matchLabelKeys: [pod-template-hash]
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: web
          image: hearsay-app
          imagePullPolicy: IfNotPresent
          env:
            - name: HEARSAY_SEEDS
              value: web-pool
            # A pod is one member, on IPv4 and IPv6, whichever it has.
            - name: HEARSAY_BIND
              value: "[::]:7946"
            - name: HEARSAY_ADVERTISE
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
            - name: HEARSAY_ENCRYPT_KEY
              valueFrom:
                secretKeyRef: { name: web-pool, key: key }
            # Kubernetes removes the pod from its services while it sends SIGTERM. The pod keeps serving meanwhile.
            - name: STOP_DELAY_MS
              value: "5000"
            # Below terminationGracePeriodSeconds.
            - name: STOP_TIMEOUT_MS
              value: "28000"
          ports:
            - { name: http, containerPort: 8080, protocol: TCP }
            - { name: metrics, containerPort: 9464, protocol: TCP }
            - { name: gossip-tcp, containerPort: 7946, protocol: TCP }
            - { name: gossip-udp, containerPort: 7946, protocol: UDP }
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
          resources:
            requests: { cpu: 50m, memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
