# Three peers on three nodes. No Kubernetes cluster has run this file. See docs/operate/containers.md.
apiVersion: v1
kind: Service
metadata:
  name: rscaler
spec:
  clusterIP: None
  # A peer becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {app: rscaler}
  ports:
    - {name: api, port: 7700}
    - {name: peer, port: 7701}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rscaler
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: rscaler}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rscaler
spec:
  serviceName: rscaler
  # Before you raise it, extend RSCALER_SERVER_PEERS and wait for that rollout.
  replicas: 3
  # By default, the second pod would start only when the first is ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: rscaler}
  template:
    metadata:
      labels: {app: rscaler}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Longer than the setting `grace`.
      terminationGracePeriodSeconds: 40
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: rscaler}
      containers:
        - name: rscaler
          image: localhost/rscaler:latest
          imagePullPolicy: IfNotPresent
          env:
            - name: RSCALER_SERVER_PEERS
              value: rscaler-0.rscaler:7701,rscaler-1.rscaler:7701,rscaler-2.rscaler:7701
            - name: RSCALER_SERVER_PEERS_SECRET_FILE
              value: /etc/rscaler-secrets/peers-secret
            - name: RSCALER_SERVER_ADMIN_PASSWORD_FILE
              value: /etc/rscaler-secrets/admin-password
          ports:
            - {name: api, containerPort: 7700}
            - {name: peer, containerPort: 7701}
          livenessProbe:
            httpGet: {path: /healthz, port: api, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: api, scheme: HTTPS}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: data, mountPath: /var/lib/rscaler}
            - {name: cache, mountPath: /var/cache/rscaler}
            - {name: tmp, mountPath: /tmp}
            - {name: secrets, mountPath: /etc/rscaler-secrets, readOnly: true}
      volumes:
        - {name: cache, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        - name: secrets
          # 0400: only root, so no script.
          secret: {secretName: rscaler, defaultMode: 256}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
