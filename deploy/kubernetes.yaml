# A pool of three agents. docs/agent/docker-and-kubernetes.md describes the image and the secret that it needs.
apiVersion: v1
kind: Service
metadata:
  name: hearsay
  labels: { app: hearsay }
spec:
  # The name `hearsay` leads to all pods. Each joins the others before it is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: hearsay }
  ports:
    - { name: gossip-tcp, port: 7946, protocol: TCP }
    - { name: gossip-udp, port: 7946, protocol: UDP }
    - { name: http, port: 7374, protocol: TCP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: hearsay
  labels: { app: hearsay }
spec:
  serviceName: hearsay
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: hearsay }
  template:
    metadata:
      labels: { app: hearsay }
    spec:
      # The image's stop signal makes the agent leave the pool, which takes up to 16 s.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        # Otherwise each new pod would make the publisher's key and the account's secret readable for the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: agent
          image: hearsay
          imagePullPolicy: IfNotPresent
          args:
            # [::] is IPv4 and IPv6, whichever the pod has.
            - -bind=[::]:7946
            - -advertise=$(POD_IP)
            - -retry-join=hearsay
            - -retry-interval=5s
            - -http-addr=[::]:7374
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
          ports:
            - { name: gossip-tcp, containerPort: 7946, protocol: TCP }
            - { name: gossip-udp, containerPort: 7946, protocol: UDP }
            - { name: http, containerPort: 7374, protocol: TCP }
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
          volumeMounts:
            - { name: settings, mountPath: /etc/hearsay, readOnly: true }
            - { name: data, mountPath: /var/lib/hearsay }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: settings
          secret: { secretName: hearsay }
        - name: tmp
          emptyDir: {}
  # The state, the files (by default up to 10 GiB) and the publisher's key survive the pod.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 12Gi }
---
# Nodes of the cluster are drained one at a time, so that no more than one agent is away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: hearsay
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: hearsay }
