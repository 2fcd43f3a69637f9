# Other names for the topic of a section, mostly from etcd, Envoy, BullMQ and Temporal. The site's search ranks them
# like its heading. The keys are a guide and an anchor; `top` is the guide's introduction.

app:
  share-your-connection-pool: connection pooling, reuse connections
  choose-the-engine: persistence, storage backend
app-testing:
  top: test suite, test environment, testing workflows, mock activities, integration tests
  time-and-randomness: time skipping, fake timers
balancer:
  choose-a-load-balancing-algorithm: load balancing policy, weighted round robin, weighted least request, random, P2C
  traffic-splitting-send-a-share-to-a-canary: traffic shifting, weighted clusters, blue-green deployment
  add-drain-and-remove-servers: upstream hosts, endpoints
  route-by-key-with-consistent-hashing: hash policy, ring hash, Maglev
  let-servers-set-their-weights: client-side weighted round robin, load reporting
choosing:
  when-to-use-something-else: comparison, alternatives, versus
codec:
  top: data converter, payload converter, payload codec, encoding
config:
  configuration-sources: configuration file, environment variables, flags
  hot-reload: runtime configuration
coordination:
  how-it-works: data model, key-value API, put, read, write and delete keys, mod revision
  multi-key-transactions: txn, read a past version of a key, historical reads
  create-a-lease-and-attach-keys-to-it: grant lease, revoke lease, lease keepalive, time to live, key expiry
  get-keys-by-prefix: range request, list keys, pagination
  watch-a-key-prefix: watch key changes, subscribe
  run-the-embedded-store-on-three-machines: embedding etcd
  limits: space quota, storage size limit, request size limit, system limits
  history-compaction: auto compaction, compacted revisions, maintenance, MVCC
core:
  background-errors-and-logging: logger, log level
  graceful-shutdown: worker shutdown, SIGTERM
disasters/full-disk:
  the-store-is-over-its-quota-store-full: NOSPACE alarm, database space exceeded
disasters/index:
  top: failure modes, runbooks, troubleshooting
disasters/lost-disk:
  top: replace a failed machine, replace a member, corrupt data directory
disasters/lost-majority:
  top: majority failure, quorum loss, force new cluster
disasters/new-addresses:
  top: update a member, advertise peer URLs, IP address change
disasters/other-cluster:
  top: cluster id mismatch, cluster token
disasters/restore:
  take-backups: snapshot save, snapshot backup, save the database
  restore-the-cluster: snapshot restore
  what-a-restore-changes: revision bump
disasters/wrong-clock:
  top: clock skew, clock drift, NTP
engines/jobs-operating:
  queue-dashboard: Bull Board, web UI
  metrics: queue metrics, Prometheus, queue backlog, schedule-to-start latency
  tracing: telemetry
engines/jobs-redis:
  top: Redis connections, ioredis, key prefix
  durability-and-data-loss: maxmemory policy, Redis persistence, AOF
engines/jobs-threads:
  top: sandboxed processors, CPU-intensive jobs
etcd-api:
  top: gRPC gateway, etcdctl
  member-discovery: advertise client URLs
  watches: watch progress notify
getting-started:
  top: quick start, quickstart, hello world
grpc-reference:
  server: gRPC health check
guarantees:
  top: API guarantees, consistency model, durability, atomicity
  assumptions: failure modes, fault model
hashing:
  choose-a-hashing-algorithm: ring hash, Maglev, rendezvous, jump hash, Ketama
  hot-keys: bounded loads, hash balance factor
health:
  choose-an-active-health-check: HTTP health check, TCP health check
  detection-time: unhealthy threshold, health check interval
  service-discovery: strict DNS, DNS resolution, SRV records, DNS refresh rate, endpoint discovery service (EDS)
http:
  set-timeouts-and-handle-errors: route timeout, request timeout, connect timeout, per-try timeout
  a-reverse-proxy: front proxy, edge proxy, HTTP upgrades, WebSocket proxy, X-Forwarded-For, idle timeout
  connect-to-servers-over-https: upstream TLS, TLS origination, SNI
  route-requests-and-change-headers: HTTP routing, route matching, header manipulation, host rewrite
inspect:
  top: administration interface, admin interface, web UI
  http-endpoints: health endpoint, liveness, readiness, livez, readyz, debug endpoint
job-reference:
  adding-jobs-deduplication-order-and-priority: job ids, job data, FIFO, prioritized, add in bulk, job groups, fairness
  replacing-a-waiting-job: throttle jobs
  workers-timeouts-and-stalled-jobs: lock duration, lock renewal, heartbeat timeout, max stalled count
  global-concurrency-and-rate-limits: worker concurrency, parallelism, group concurrency, group rate limiting
  parent-and-child-jobs-flows: FlowProducer, job dependencies
  cancelling-and-inspecting: remove jobs, drain queue, clean queue, obliterate, getters, job counts, job state
  dead-letters-and-finished-jobs: auto-removal, removeOnComplete, removeOnFail, return value, wait until finished
jobs:
  how-it-works: job lifecycle, workers, task queue
  delivery-guarantees: idempotent jobs, at least once
  retry-failed-jobs: backoff strategies, manual retry, unrecoverable error, job progress, step jobs, activity heartbeat
  stay-within-a-providers-rate-limit: manual rate limit, queue limiter, move to delayed
  delayed-jobs-add-cancel-or-move-one: change delay, promote job, reschedule, start delay
  find-out-why-jobs-wait: job counts, queue health
  fan-out-and-collect-the-results: children values, waiting children
layers:
  outlier-detection-and-ejection: passive health checking, consecutive 5xx, success rate, failure percentage
  slow-start: warm-up
  priority-levels-zone-aware-routing-and-backups: locality weighted load balancing, overprovisioning factor, panic mode
  retries-and-request-hedging: automatic retries, retry budget, retry on another host
  connection-limits-and-queues: max connections, max pending requests, max requests
  sticky-sessions: stateful session, session affinity, cookie
locks:
  top: distributed lock, mutex
  leader-election: campaign, resign
metrics:
  top: statistics, stats, observability, Prometheus
  opentelemetry: distributed tracing, telemetry, trace context propagation
operations:
  start-a-cluster: clustering, static bootstrap, initial cluster, local cluster, systemd
  cluster-commands-and-their-api: member list, member add, member remove, cluster status, endpoint status, move leader
production:
  top: going to production, deployment, best practices
  capacity-planning: hardware recommendations, sizing, memory usage
raft:
  what-is-guaranteed: leader failure, network partition, failure tolerance
  linearizable-reads: ReadIndex, lease reads, serializable reads, stale reads
raft-operating:
  tuning-the-election-timeout-and-other-options: heartbeat interval, time parameters, pre-vote
  snapshots-and-log-compaction: Raft log retention, snapshot count
  membership-changes-and-learners: promote a learner, non-voting member, strict reconfiguration check
rate-limits:
  how-it-works: token bucket, burst, throttling
registry:
  top: naming and discovery, service registration
  dynamic-configuration: feature flags
requirements:
  top: supported platforms, system requirements, compatibility
resilience:
  retries: exponential backoff, jitter, retry budget, transient failures
  bulkheads-and-adaptive-concurrency-limits: gradient controller
  load-shedding: overload manager, admission control
rpc-reference:
  middleware: interceptors
saga-reference:
  without-an-app: workflow worker
  retry-policy-non-retryable-errors-and-compensation: activity retries, maximum attempts, application failure, workflow execution timeout, activity idempotency
  durable-timers-and-events-signals: workflow sleep
  nondeterminism-and-other-rules-for-saga-functions: deterministic constraints, determinism, side effects, parallel activities, payload or blob size limit
  changes-without-a-new-version: workflow code changes
  crash-recovery: worker crash, workflow recovery
  find-and-resolve-stuck-sagas: cancel workflow, terminate workflow, list workflows, visibility
  limits: retention period, workflow id reuse, workflow execution limits
schedule-reference:
  cron-expressions-intervals-and-time-zones: repeat strategies, repeat options, schedule spec, timezone
  missed-runs-and-catch-up: backfill
  monitor-schedules: list schedules, describe a schedule
  update-or-remove-a-schedule: manage job schedulers, upsert, delete a schedule
schedules:
  top: job schedulers, cron jobs, recurring jobs, periodic jobs
storage:
  top: write-ahead log (WAL), persistence
  encryption: encryption at rest
  file-layout-and-permissions: data directory, storage files
transactions:
  how-durable-execution-works: workflow definition, workflow execution, start a workflow, workflow id, workflow result, activities, event history, workflow replay
  wait-for-an-event-with-reminders: send a signal, signal handler, wait condition, human in the loop, asynchronous activity completion
  step-activity-timeouts-and-a-fallback-provider: schedule-to-close, start-to-close
  versioning-deploy-with-open-sagas: workflow versioning, worker versioning, patching, safe deployments
transport:
  tls: mutual TLS, mTLS, peer TLS, client certificate authentication
transport-reference:
  certificates: certificate rotation, certificate reload
upgrading:
  do-a-rolling-upgrade: upgrade a cluster, rolling upgrade
  version-compatibility: downgrade, mixed versions
