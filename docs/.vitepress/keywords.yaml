# Other names for the topic of a section, mostly from etcd, Envoy, BullMQ and Temporal. Both searches rank them
# like its heading. The keys are a guide and an anchor; `top` is the guide's introduction.

app:
  share-your-connection-pool: connection pooling, reuse connections
  choose-the-engine: persistence, storage backend
app-testing:
  top: test suite, test environment, testing workflows, mock activities, integration tests
  time-and-randomness: time skipping, fake timers
balancer:
  choose-a-load-balancing-algorithm: load balancing policy, weighted round robin, weighted least request, random, P2C, LB policy, peak EWMA
  traffic-splitting-send-a-share-to-a-canary: traffic shifting, weighted clusters, blue-green deployment
  add-drain-and-remove-servers: upstream hosts, endpoints
  route-by-key-with-consistent-hashing: hash policy, ring hash, Maglev, original client IP
  let-servers-set-their-weights: client-side weighted round robin, load reporting
  pitfalls: no healthy upstream
cache:
  top: distributed cache, memoization, eviction
choosing:
  when-to-use-something-else: comparison, alternatives, versus
codec:
  top: encoding, data converter
commit:
  top: 2PC, 3PC, two-phase commit, XA
config:
  configuration-sources: configuration file, environment variables, flags
  hot-reload: runtime configuration
coordination:
  top: key-value store, KV
  how-it-works: data model, key-value API, put, read, write and delete keys, mod revision, keyspace
  update-a-key-with-compare-and-swap: CAS, conditional write, optimistic locking, atomic counter
  multi-key-transactions: txn, read a past version of a key, historical reads, transactional write
  create-a-lease-and-attach-keys-to-it: leases, grant lease, revoke lease, lease keepalive, time to live, key expiry
  get-keys-by-prefix: range request, list keys, pagination
  watch-a-key-prefix: watch key changes, subscribe
  run-the-embedded-store-on-three-machines: embedding etcd
  limits: space quota, storage size limit, request size limit, system limits
  history-compaction: auto compaction, compacted revisions, maintenance, MVCC
core:
  errors: error handling, exceptions
  background-errors-and-logging: logger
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
  restore-the-cluster: snapshot restore, etcdutl
  what-a-restore-changes: revision bump
disasters/wrong-clock:
  top: clock skew, clock drift, NTP
engines/jobs-operating:
  queue-dashboard: Bull Board, web UI, Taskforce, stacktrace
  metrics: queue metrics, Prometheus, queue backlog, schedule-to-start latency
  tracing: telemetry, BullMQOtel
  manage-jobs-from-the-cli: job counts
engines/jobs-redis:
  top: Redis connections, ioredis, key prefix, Sentinel
  durability-and-data-loss: maxmemory policy, Redis persistence, AOF
engines/jobs-sql:
  add-a-job-in-your-transaction: transactional enqueue
engines/jobs-threads:
  top: sandboxed processors, CPU-intensive jobs
etcd-api:
  top: gRPC gateway, etcdctl, client libraries
  what-is-supported: lease API
  member-discovery: advertise client URLs
  authentication-and-tls: trusted CA file
  watches: watch progress notify
  failures: require leader
getting-started:
  top: quick start, quickstart, hello world
  install: installation
glossary:
  top: terminology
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
  write-a-custom-source: custom resolver
http:
  how-it-works: retriable status codes
  set-timeouts-and-handle-errors: route timeout, request timeout, per-try timeout
  deploy-with-connection-draining: drain time
  a-reverse-proxy: front proxy, edge proxy, HTTP upgrades, WebSocket proxy, ingress, bad gateway, 100 Continue
  connect-to-servers-over-https: upstream TLS, TLS origination, SNI
  route-requests-and-change-headers: HTTP routing, route matching, header manipulation, virtual hosts, router, prefix match, path normalization, X-Forwarded-For (XFF), trusted hops, custom headers
  pitfalls: idle timeout
inspect:
  top: administration interface, admin interface, web UI
  http-endpoints: health endpoint, liveness, readiness, livez, readyz, debug endpoint
job-reference:
  adding-jobs-deduplication-order-and-priority: job ids, job data, FIFO, prioritized, add in bulk, job groups, fairness, enqueue
  replacing-a-waiting-job: throttle jobs, keep last if active, throttle mode
  workers-timeouts-and-stalled-jobs: lock duration, lock renewal, heartbeat timeout, max stalled count, extend lock
  global-concurrency-and-rate-limits: parallelism, group concurrency, group rate limiting
  parent-and-child-jobs-flows: FlowProducer, job dependencies
  cancelling-and-inspecting: remove jobs, drain queue, clean queue, obliterate, getters, job state, get state
  dead-letters-and-finished-jobs: auto-removal, removeOnComplete, removeOnFail, return value, wait until finished, DLQ, get failed, failed reason, returnvalue, redrive
jobs:
  top: background tasks, worker concurrency
  how-it-works: job lifecycle, workers, task queue, exponential backoff
  delivery-guarantees: idempotent jobs, at least once
  retry-failed-jobs: manual retry, unrecoverable error, job progress, step jobs, activity heartbeat, attempts made, heartbeat details
  stay-within-a-providers-rate-limit: manual rate limit, queue limiter, move to delayed
  delayed-jobs-add-cancel-or-move-one: change delay, promote job, reschedule, start delay
  fan-out-and-collect-the-results: children values, waiting children
  find-out-why-jobs-wait: queue health
layers:
  outlier-detection-and-ejection: passive health checking, consecutive 5xx, success rate, failure percentage
  slow-start: warm-up, minimum weight percent
  priority-levels-zone-aware-routing-and-backups: locality weighted load balancing, overprovisioning factor, panic mode, aggregate cluster, cross-region failover, spillover, backup servers
  retries-and-request-hedging: automatic retries, retry budget, retry on another host
  connection-limits-and-queues: max connections, max pending requests, max requests, circuit breaker thresholds, upstream overflow
  sticky-sessions: stateful session, session affinity, cookie, strong stickiness
locks:
  top: distributed lock, mutex, unlock, Redlock
  leader-election: campaign, resign, elect
  semaphores-and-read-write-locks: RWMutex
metrics:
  top: statistics, stats, observability, Prometheus, monitoring
  monitor-a-cluster-member: cluster statistics
  opentelemetry: distributed tracing, telemetry, trace context propagation
operations:
  top: command line, CLI
  start-a-cluster: clustering, static bootstrap, initial cluster
  cluster-commands-and-their-api: member list, member add, member remove, add a member, remove a member, cluster status, endpoint status, move leader
production:
  top: going to production, deployment, best practices
  capacity-planning: hardware recommendations, sizing, memory usage
raft:
  what-is-guaranteed: leader failure, network partition, split brain, failure tolerance, follower failure
  linearizable-reads: ReadIndex, lease reads, serializable reads, stale reads
raft-operating:
  monitoring: slow disk, applied index, frequent leader elections, term
  tuning-the-election-timeout-and-other-options: heartbeat interval, time parameters, pre-vote, cross data center
  leadership-transfer: step down
  snapshots-and-log-compaction: Raft log retention, snapshot count
  membership-changes-and-learners: promote a learner, non-voting member, strict reconfiguration check, joint consensus
rate-limits:
  how-it-works: token bucket, burst, throttling, max tokens, fill interval, requests per unit
  fail-open-or-fail-closed: failure mode deny or allow
registry:
  top: naming and discovery, service registration
  dynamic-configuration: feature flags, distributed configuration
requirements:
  top: supported platforms, system requirements, compatibility
resilience:
  retries: exponential backoff, jitter, retry budget, transient failures
  circuit-breakers: half-open, failure threshold, error threshold percentage, reset timeout, opossum
  bulkheads-and-adaptive-concurrency-limits: gradient controller
  load-shedding: overload manager, admission control, client-side throttling, graceful degradation, brownout
rpc-reference:
  middleware: interceptors
saga-reference:
  without-an-app: workflow worker, worker process
  retry-policy-non-retryable-errors-and-compensation: activity retries, maximum attempts, application failure, workflow execution timeout, activity idempotency, next retry delay, initial and maximum interval
  durable-timers-and-events-signals: workflow sleep, timers
  nondeterminism-and-other-rules-for-saga-functions: deterministic constraints, determinism, side effects, parallel activities, payload or blob size limit
  changes-without-a-new-version: workflow code changes
  crash-recovery: worker crash, workflow recovery
  find-and-resolve-stuck-sagas: cancel workflow, terminate workflow, list workflows, visibility
  limits: retention period, workflow id reuse, workflow execution limits, worker slots
schedule-reference:
  cron-expressions-intervals-and-time-zones: repeat strategies, repeat options, schedule spec, timezone, crontab
  overlap-policy: buffer all, allow all
  monitor-schedules: list schedules, describe a schedule
  update-or-remove-a-schedule: manage job schedulers, upsert, delete a schedule
schedules:
  top: job schedulers, cron jobs, recurring jobs, periodic jobs
storage:
  top: write-ahead log (WAL), persistence
  encryption: encryption at rest
  file-layout-and-permissions: data directory, storage files
stream:
  top: pub/sub, publish and subscribe, message broker, topics, event bus
tcp-proxy:
  how-it-works: half-close, TLS passthrough
  fail-over-to-a-standby: close connections on host health failure
transactions:
  top: orchestration, compensation, rollback
  how-durable-execution-works: workflow definition, workflow execution, start a workflow, workflow id, workflow result, activities, event history, workflow replay
  wait-for-an-event-with-reminders: send a signal, signal handler, wait condition, human in the loop, asynchronous activity completion, message passing
  step-activity-timeouts-and-a-fallback-provider: schedule-to-close
  versioning-deploy-with-open-sagas: workflow versioning, worker versioning, patching, safe deployments
  long-running-loops-continue-as-new: history size
transport:
  tls: mutual TLS, mTLS, peer TLS, client certificate authentication, encryption in transit
transport-reference:
  certificates: certificate rotation, certificate reload
upgrading:
  top: breaking changes, migration guide
  do-a-rolling-upgrade: upgrade a cluster, rolling upgrade
  version-compatibility: downgrade, mixed versions
