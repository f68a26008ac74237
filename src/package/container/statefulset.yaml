# A cluster with mutual TLS, for Kubernetes 1.29 or later. It needs the Secret
# dovetail-nodes, with one POD.pem for each pod; see docs/containers.md.

# The seed name and the pods' names. They must resolve before any pod is ready.
apiVersion: v1
kind: Service
metadata:
  name: dovetail-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: dovetail}
  ports:
    - {name: client, port: 7101, targetPort: client}
    - {name: peer, port: 7201, targetPort: peer}
    - {name: metrics, port: 9464, targetPort: metrics}
---
# For clients: only the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: dovetail
spec:
  selector: {app.kubernetes.io/name: dovetail}
  ports:
    - {name: client, port: 7101, targetPort: client}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dovetail
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: dovetail}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dovetail
spec:
  replicas: 3
  serviceName: dovetail-peers
  podManagementPolicy: Parallel  # no pod becomes ready alone
  # A rolling update would restart pods while another one is unready. Evict them
  # instead, which obeys the disruption budget: see docs/containers.md.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: dovetail}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dovetail}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        # Use DoNotSchedule if all machines have this label.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: dovetail}
      affinity:
        # One pod per machine. Remove this to try it on a single machine.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: dovetail}
      initContainers:
        # A sidecar that copies this pod's identity out of the Secret, so that
        # the node sees no other key. A subPath mount would miss renewals.
        - name: identity
          image: dovetail:local
          restartPolicy: Always
          command:
            - sh
            - -c
            - |
              trap 'exit 0' TERM
              cd /identity || exit
              while true; do
                # The copy becomes writable if fsGroup is applied again.
                if [ -w node.pem ] || ! cmp -s "/nodes/$POD.pem" node.pem; then
                  install -m 0400 "/nodes/$POD.pem" new.pem &&
                    mv -f new.pem node.pem
                fi
                sleep 5 & wait
              done
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          startupProbe:
            exec:
              command: [test, -s, /identity/node.pem]
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 32Mi}
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: nodes, mountPath: /nodes, readOnly: true}
            - {name: identity, mountPath: /identity}
      containers:
        - name: dovetail
          image: dovetail:local
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: DOMAIN
              value: dovetail-peers.$(NAMESPACE).svc.cluster.local
            - name: DOVETAILD_NODE
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # Kubernetes 1.35 and later copy this label from the machine.
            - name: DOVETAILD_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - {name: DOVETAILD_CLUSTER, value: dovetail}
            - {name: DOVETAILD_ADVERTISE, value: "$(DOVETAILD_NODE).$(DOMAIN)"}
            - {name: DOVETAILD_JOIN, value: "$(DOMAIN):7101"}
            # Leave this unchanged when you scale.
            - {name: DOVETAILD_BOOTSTRAP_EXPECT, value: "3"}
            - {name: DOVETAILD_AUTOPILOT, value: "true"}
            - {name: DOVETAILD_LOG_FORMAT, value: json}
            - {name: DOVETAILD_IDENTITY, value: /identity/node.pem}
            # For `kubectl exec`.
            - {name: DOVETAIL_IDENTITY, value: /identity/node.pem}
          ports:
            - {name: client, containerPort: 7101}
            - {name: peer, containerPort: 7201}
            - {name: metrics, containerPort: 9464}
          # The probes use plain HTTP, although the port otherwise requires TLS.
          startupProbe:
            httpGet: {path: /live, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360  # 30 minutes to open the database
          livenessProbe:
            httpGet: {path: /live, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Evictions wait until the node has its data, and can take writes.
          readinessProbe:
            httpGet: {path: /caught-up, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext: *restricted
          volumeMounts:
            - {name: data, mountPath: /var/lib/dovetail}
            - {name: identity, mountPath: /identity, readOnly: true}
            - {name: tmp, mountPath: /tmp}  # for `dovetail backup`
      volumes:
        - name: nodes
          secret: {secretName: dovetail-nodes, defaultMode: 0440}
        - name: identity
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        - name: tmp
          emptyDir: {sizeLimit: 1Gi}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
