/** The last release. Its tests run unedited against today's source: `npm run test:previous`. */
export const RELEASE = 'b0a24604';

/** Tests of the release that fail although no working program breaks. */
export interface Accepted {
  /** A corrected wrong result also needs a test of today that fails on the release. */
  readonly reason: 'accepts more' | 'warns less' | 'internal or wording' | 'corrected wrong result';
  readonly change: string;
  /** Set if the tests can still pass by chance, as when a hash places servers with random ports. */
  readonly mayPass?: true;
  /** The full names of the tests, by file below `test`. `(the file)` stands for a file that does not load. */
  readonly tests: Readonly<Record<string, readonly string[]>>;
}

/** A failure that fits none of the reasons is a break: fix the source. */
export const ACCEPTED: readonly Accepted[] = [
  {
    reason: 'internal or wording',
    change:
      'On PostgreSQL an add is one statement, and the numbers of a claim are parameters. The mocks match the old SQL.',
    tests: {
      'services/jobs/sql/dialects.test.ts': [
        'adding in PostgreSQL calls only the inserted jobs new, and needs a transaction only for children',
        'adding in PostgreSQL with givesWay true reports the error 55P03 as conflict',
        'adding in PostgreSQL with givesWay false reports the error 55P03 as 55P03',
        'adding in PostgreSQL with givesWay true reports the error 40P01 as 40P01',
        'a claim in PostgreSQL goes by a floor while the same old snapshot is open, and sees everything four times a second',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: 'A test app runs copied timer functions and asynchronous cryptography on its virtual clock.',
    tests: {
      'tools/testing/app/platform.test.ts': ['names real I/O: a real timer', 'names real I/O: the thread pool'],
    },
  },
  {
    reason: 'accepts more',
    change: 'A full app compacts finished sagas to accept new ones.',
    tests: {
      'services/app/embedded/member.test.ts': [
        'a member of an application refuses new sagas beyond their share, until finished ones are deleted',
      ],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'CRDT replicas retire no runs, which doubled counts after a long partition.',
    tests: {
      'replication/merge/forgetting.system.test.ts': [
        'replicas forget runs of which nothing is left, once all members have all of them',
        'replicas beside one of an older version forget nothing, and go on with one that went back to it',
        'a session that has seen a run which is forgotten since drops it, so that its token does not grow with each start of a program',
        'a counter does not grow with each start of a program',
      ],
      'replication/merge/listed-again.system.test.ts': [
        'a replica that is listed again after hours reports that runs were forgotten, if it joins because it has only its own values',
        'removed members cannot return once many of them have left nothing but counts: {"removed":33,"entries":2,"failures":[[{"code":"replica-outdated"}]]}',
      ],
      'replication/merge/sessions.system.test.ts': [
        'a session on merged values keeps all four guarantees under loss, delays, copies, crashes and forgotten runs',
      ],
      'replication/merge/forgetting.test.ts': [
        'a session that has seen a run which is forgotten since goes on',
        'a member that was removed, and comes back is refused when the others have forgotten what it still has, and begins again without a loss for them',
        'two new replicas that exchange values before a group with forgotten runs lists them join if both are too young to be forgotten: {"aheadMs":0,"togetherMs":3600000,"count":0,"refused":["d","e"]}',
        'two new replicas that exchange values before a group with forgotten runs lists them join if both are too young to be forgotten: {"aheadMs":3600000,"togetherMs":1000,"count":0,"refused":["d","e"]}',
      ],
    },
  },
  {
    reason: 'internal or wording',
    change: 'The code that began retirements of CRDT runs is gone.',
    tests: {
      'replication/merge/guards.test.ts': ['(the file)'],
      'replication/merge/laws.test.ts': ['(the file)'],
      'replication/merge/retiring.test.ts': ['(the file)'],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'The changes of an unlisted CRDT replica that still drains are kept.',
    tests: {
      'replication/merge/replica.test.ts': [
        'replicas of merged values keep what a removed one had told, and do not listen to it',
      ],
    },
  },
  {
    reason: 'internal or wording',
    change: "A fleet's record keeps the URLs of ten earlier versions.",
    tests: {
      'tools/supervisor/fleet.test.ts': [
        'a deploy with a URL makes each host of the plan download once, and a late host before it starts the version',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: 'The list of the verbs of quorate stream includes trim.',
    tests: { 'tools/cli/stream.test.ts': ['quorate stream head is a wrong call'] },
  },
  {
    reason: 'accepts more',
    change: 'RPC calls do not wait for predicted sizes, and a reader may pause for a minute.',
    tests: {
      'traffic/rpc/http-backpressure.test.ts': [
        "'plain HTTP' holds back a request whose large answers are unread, and no other",
        "'plain HTTP' counts unread answers of 262145 bytes: true",
        "'plain HTTP' passes on the room of a client that leaves",
        "'plain HTTP' runs no handler for a waiting call that times out or is cancelled",
        "'plain HTTP' breaks off the answer of a stalled reader, but not of a slow one",
        "'plain HTTP' reads a large item only when a stalled one is ended",
        "'Connect' holds back a request whose large answers are unread, and no other",
        "'Connect' counts unread answers of 262145 bytes: true",
        "'Connect' passes on the room of a client that leaves",
        "'Connect' runs no handler for a waiting call that times out or is cancelled",
        "'Connect' breaks off the answer of a stalled reader, but not of a slow one",
        "'Connect' reads a large item only when a stalled one is ended",
      ],
      'traffic/rpc/http-uploads.test.ts': [
        'a small body passes a full server, and a large one waits until stalled ones are ended',
        '2,048 large bodies may wait, and not one more',
      ],
    },
  },
  {
    reason: 'internal or wording',
    change: 'AnswerSizes and the separate budget for decompression are gone.',
    tests: {
      'traffic/rpc/http-backpressure.test.ts': [
        'a compressed message waits for room only if it is large once decompressed',
      ],
      'traffic/rpc/grpc/backpressure.test.ts': ['(the file)'],
    },
  },
  {
    reason: 'corrected wrong result',
    change:
      'A parent waits for a retried child, and a lowered keyConcurrency holds: see job-round-trips.ts of the kit.',
    tests: {
      'services/jobs/redis/twin.system.test.ts': ['Redis answers random calls as the model does'],
      'services/jobs/embedded/conformance.test.ts': [
        'memoryJobs answers random calls with changing limits as the model does',
      ],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'ifWaiting does not overwrite a job that has its own id: see services/jobs/steering.test.ts.',
    tests: { 'services/jobs/steering.test.ts': ['ifWaiting replaces in a full queue that refuses the add before it'] },
  },
  {
    reason: 'warns less',
    change: 'A call with an idempotency key may go to any server, since servers can share a store.',
    tests: {
      'traffic/rpc/usual-mistakes.test.ts': [
        'an idempotency key for the servers abc with the key undefined gives 1 warnings',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: 'Sagas and fences store a bigint.',
    tests: {
      'services/transaction/coordinator/on-servers.system.test.ts': [
        'sagas on postgres aborts when a step returns a BigInt, and finds no transaction by what is not an id',
        'sagas on mariadb aborts when a step returns a BigInt, and finds no transaction by what is not an id',
      ],
      'services/transaction/coordinator/on-sqlite.test.ts': [
        'sagas on sqlite aborts when a step returns a BigInt, and finds no transaction by what is not an id',
      ],
      'services/transaction/coordinator/saga.test.ts': [
        'undoes a step whose result cannot be stored',
        'aborts when a step or its function returns what JSON cannot hold',
      ],
      'services/transaction/sqlite.test.ts': [
        'a fence refuses a result that JSON cannot hold by an error that is final',
      ],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'A slow claim held up renewals, so steps ran twice: see services/transaction/coordinator/upkeep.test.ts.',
    tests: {
      'services/transaction/coordinator/resuming.test.ts': [
        'ends a transaction that it has claimed again after a stall, and reports the lost claim',
      ],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'A closing RabbitMQ consumer does not cancel its subscription, which let a standby overtake it.',
    tests: {
      'services/transaction/rabbitmq/rabbitmq.test.ts': [
        'a RabbitMQ consumer rejects content that is not UTF-8, and subscribes again when the broker cancels it',
        'a RabbitMQ consumer finishes the running handler when it closes, and leaves all other messages to the broker',
        'a RabbitMQ consumer closes after drainMs though a handler hangs, and aborts its signal',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: 'jobs move takes a job that waits for a retry.',
    tests: { 'tools/cli/move.test.ts': ['jobs move names what must stay, and keeps the jobs of a key together'] },
  },
  {
    reason: 'accepts more',
    change: 'Sagas are matched by name, and a process can start one that it does not work on.',
    tests: {
      'services/transaction/coordinator/execution.test.ts': [
        'refuses a saga that it was not given, an unknown id, and a step that is none',
      ],
    },
  },
  {
    reason: 'warns less',
    change: "A replica's normal statuses cause no warning.",
    tests: {
      'base/quorum/answers.test.ts': [
        'a write with status 304 succeeds with a warning',
        'a write with status 404 succeeds with a warning',
        'a write with status 409 succeeds with a warning',
        'a write with status 410 succeeds with a warning',
        'a write with status 412 succeeds with a warning',
      ],
      'house/mistakes.test.ts': ['quorum: gather status 404', 'quorum: sloppyQuorum status 404'],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'retrying charged twice if send made two requests: see traffic/http/never-sent.test.ts.',
    tests: {
      'traffic/balancer/layers/pairs.system.test.ts': [
        'every allowed pair of layers, through CookieSessions, waits for another server after a refused connection',
        'every allowed pair of layers, through retrying, waits for another server after a refused connection',
      ],
      'traffic/balancer/layers/retry.test.ts': [
        'retrying repeats a refused request only for fetch, since other clients may have used up a piped body',
      ],
      'traffic/http/never-sent.test.ts': [
        'retrying makes 3 attempts on 127.0.0.1:81 after {"code":"ECONNREFUSED","syscall":"connect","address":"127.0.0.1","port":81}',
        'retrying makes 3 attempts on [::1]:81 after {"code":"ECONNREFUSED","syscall":"connect","address":"::1","port":81}',
        'retrying makes 3 attempts on a.test:81 after {"code":"ENOTFOUND","syscall":"getaddrinfo","hostname":"a.test"}',
        'retrying makes 3 attempts on a.test:81 after {"code":"UND_ERR_CONNECT_TIMEOUT","message":"(attempted address: a.test:81, timeout: 10ms)"}',
        'retrying makes 3 attempts on http://localhost:81/orders after {"code":"ECONNREFUSED","syscall":"connect","address":"127.0.0.1","port":81}',
      ],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'Numeric keys all went to one node: see base/hashing/lookup-hash.test.ts.',
    tests: {
      'house/mistakes.test.ts': [
        'hashing: AnchorHash numbers for a hash that finds no letters in them',
        'hashing: HashRing numbers for a hash that finds no letters in them',
        'hashing: JumpHash numbers for a hash that finds no letters in them',
        'hashing: Maglev numbers for a hash that finds no letters in them',
        'hashing: MementoHash numbers for a hash that finds no letters in them',
        'hashing: MultiProbe numbers for a hash that finds no letters in them',
        'hashing: RendezvousHash numbers for a hash that finds no letters in them',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: 'A restore that skips its snapshot only warns.',
    tests: {
      'house/mistakes.test.ts': ['state-machine: restore reads one chunk of three'],
      'replication/log/snapshot-contract.system.test.ts': [
        'Multi-Paxos does not open on a snapshot if restore is a stub',
        'Raft does not open on a snapshot if restore is a stub',
        'Zab does not open on a snapshot if restore is a stub',
        'primary-backup does not open on a snapshot if restore is a stub',
        'sessions does not open on a snapshot if restore is a stub',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: 'Two kinds of store may share a database.',
    tests: {
      'services/coordination/other-store.system.test.ts': [
        'two kinds of store in one database connectPostgres is refused until the tables of sqlStore are dropped, and then gives higher tokens',
        'two kinds of store in one database sqlStore is refused, and both warn once a migration has created its tables',
      ],
      'services/coordination/other-store.test.ts': [
        'connectPostgres beside a store of the other kind with {"isNamed":false,"missing":true,"usual":true} ends in "wrong-server"',
        'sqlStore beside a store of the other kind with {"isNamed":false,"missing":true,"usual":true} ends in "wrong-server"',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: 'gather accepts and(), and a hash accepts any word as its seed.',
    tests: {
      'base/quorum/gather.test.ts': ['gather rejects at once where everything is a quorum'],
      'house/mistakes.test.ts': ['hashing: hashKey128 two words for seeds', 'hashing: hashKey32 two words for seeds'],
    },
  },
  {
    reason: 'internal or wording',
    change: "A warning has other words, or goes to the owner's log.",
    tests: {
      'base/core/report.test.ts': [
        'reporter warns of the onError "ignore", and reports to the log',
        'reporter warns of the onError true, and reports to the log',
      ],
      'house/mistakes.test.ts': ['layers: Signer.verify is async, and that is reported'],
      'services/stream/bytes.test.ts': [
        'on Kafka JSON writes null as a tombstone, and warns of a key that stands for bytes',
        'on Kafka on brokers that describe no topic, null stays JSON until a tombstone was read',
        'on Kafka the null of JSON in a topic that may not be described',
      ],
    },
  },
  {
    reason: 'internal or wording',
    change: 'The test imports or mocks an internal function that has changed.',
    tests: {
      'base/core/returned.test.ts': ['(the file)'],
      'base/quorum/answers.test.ts': [
        'a good response or plain data passes silently (0)',
        'a good response or plain data passes silently (1)',
        'a good response or plain data passes silently (2)',
      ],
      'io/sql/locate.test.ts': [
        '{"switched":true} leads to the schema own',
        '{"visible":"own","other":"public","switched":true} leads to the schema own',
        '{"visible":"own","switched":true} leads to the schema own',
      ],
      'replication/log/cluster-id.system.test.ts': ['(the file)'],
      'replication/log/stubs.test.ts': ['(the file)'],
      'replication/state/shared-log.test.ts': ['(the file)'],
      'services/coordination/etcd/witness.test.ts': [
        'a confirmation that meets "has been compacted" ends with {"range":{"revision":"9"}}',
        'a confirmation that meets "is a future revision" ends with {"code":"went-back"}',
      ],
      'traffic/health/answers.test.ts': [
        'false fails from the first pass on, and a failure is no pass',
        '{"status":"DOWN"} passes with 1 warnings',
      ],
      'traffic/resilience/fleet/redis-store.test.ts': [
        'limits on Redis check the rights for split scripts only once',
        'limits on Redis pass the debt of the copy on to the count',
        'limits on Redis remember the refusal CROSSSLOT',
        'limits on Redis remember the refusal NOPERM no access to a key',
        'limits on Redis send the cost and count of each key, and read its debt',
        'limits on Redis with {} send a script that reads marks: true',
      ],
      'traffic/rpc/grpc/connections.test.ts': ['(the file)'],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'A graceful handover repeated finished records: see services/stream/groups.test.ts.',
    tests: {
      'services/stream/groups.test.ts': ['owners after 1001 unfinished records, repeats 1 that passed them'],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'A denied write counted as stored: see house/mistakes/quorum.ts.',
    tests: {
      'house/mistakes.test.ts': ['quorum: gather status 403', 'quorum: sloppyQuorum status 403'],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'Processes disagreed on a sticky session: see traffic/http/failover.test.ts.',
    mayPass: true,
    tests: {
      'traffic/http/balanced-fetch.test.ts': [
        'which server a request goes to changes for a session whose server fails, and stays there',
        'which server a request goes to stays the same for a header',
      ],
      'traffic/http/reverse-proxy.test.ts': ['sticky sessions are kept by a field of the client'],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'Calls failed beside a healthy server: see traffic/http/failover.test.ts.',
    tests: {
      'traffic/http/balanced-fetch.test.ts': ['an attempt that fails is followed by at most two more'],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'A slow Multi-Paxos follower restored snapshots forever.',
    tests: {
      'replication/paxos/multi-paxos/retention.test.ts': [
        'the log that stays behind a snapshot has what follows the checkpoint that a member is getting',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: "wrap takes more orders, and no option is refused because of another's default.",
    tests: {
      'replication/membership/edges.test.ts': ['a machine refuses {"probeTimeoutMs":1000}'],
      'traffic/health/dns-endpoints.test.ts': ['options of dnsEndpoints refuse a maximum below the minimum'],
      'traffic/resilience/wrap.test.ts': [
        'wrap refuses a breaker outside of a retry, and names the right order',
        'wrap takes any two in the order of the guide, and refuses them the other way round',
      ],
    },
  },
  {
    reason: 'internal or wording',
    change: 'The test injects a callback that the option log has replaced.',
    tests: {
      'services/coordination/postgres/tables.test.ts': [
        'a server with skips_disk causes a warning',
        'a server with skips_standby causes a warning',
      ],
    },
  },
  {
    reason: 'warns less',
    change: 'Warnings that guessed, or that repeated the compiler, are gone.',
    tests: {
      'house/handlers.system.test.ts': [
        'a handler that leaves its work undone gets a warning if its result suggests that: notifications',
        'a handler that leaves its work undone gets a warning if its result suggests that: outboxes',
        'a handler that leaves its work undone gets a warning if its result suggests that: schedules',
      ],
      'house/mistakes.test.ts': [
        'balancer: ConsistentHashing a text for available',
        'balancer: EarliestDeadlineFirst a text for available',
        'balancer: LatencyQuantile a text for available',
        'balancer: LeastConnections a text for available',
        'balancer: LeastOutstanding a text for available',
        'balancer: NginxIpHash a text for available',
        'balancer: NginxIpHash an object for an address',
        'balancer: NginxLeastConnections a text for available',
        'balancer: PeakEwma a text for available',
        'balancer: PowerOfTwoChoices a text for available',
        'balancer: Random a text for available',
        'balancer: ReportedWeights two clocks',
        'balancer: RoundRobin a text for available',
        'balancer: SmoothWeightedRoundRobin a text for available',
        'balancer: StaticRoundRobin a text for available',
        'balancer: WeightedRandom a text for available',
        'balancer: replaceNodes a text for available',
        'balancer: requests of LatencyQuantile done("failed")',
        'balancer: requests of LatencyQuantile done(503)',
        'balancer: requests of LatencyQuantile done(false)',
        'balancer: requests of LatencyQuantile done(true)',
        'balancer: requests of LatencyQuantile done({"failed":{}})',
        'balancer: requests of LatencyQuantile done({"ok":false})',
        'balancer: requests of PeakEwma done("failed")',
        'balancer: requests of PeakEwma done(503)',
        'balancer: requests of PeakEwma done(false)',
        'balancer: requests of PeakEwma done(true)',
        'balancer: requests of PeakEwma done({"failed":{}})',
        'balancer: requests of PeakEwma done({"ok":false})',
        'detector: Bertier a name for a sequence',
        'detector: Bertier a query by the wall clock',
        'detector: Bertier one heartbeat by the wall clock',
        'detector: ChenNfdE a name for a sequence',
        'detector: ChenNfdE a query by the wall clock',
        'detector: ChenNfdE one heartbeat by the wall clock',
        'detector: ChenNfdS a name for a sequence',
        'detector: ChenNfdS a query by the wall clock',
        'detector: ChenNfdS one heartbeat by the wall clock',
        'detector: ExponentialPhi a name for a sequence',
        'detector: ExponentialPhi a query by the wall clock',
        'detector: ExponentialPhi one heartbeat by the wall clock',
        'detector: FixedTimeout a name for a sequence',
        'detector: FixedTimeout a query by the wall clock',
        'detector: FixedTimeout one heartbeat by the wall clock',
        'detector: LogisticPhi a name for a sequence',
        'detector: LogisticPhi a query by the wall clock',
        'detector: LogisticPhi one heartbeat by the wall clock',
        'detector: MissedChecks a name for a sequence',
        'detector: MissedChecks a query by the wall clock',
        'detector: MissedChecks one heartbeat by the wall clock',
        'detector: NormalPhi a name for a sequence',
        'detector: NormalPhi a query by the wall clock',
        'detector: NormalPhi one heartbeat by the wall clock',
        'detector: TwoWindow a name for a sequence',
        'detector: TwoWindow a query by the wall clock',
        'detector: TwoWindow one heartbeat by the wall clock',
        'detector: a schedule that is given firstSentAt of another clock',
        'detector: the options of a detector are a number in FixedTimeout',
        'detector: the options of a detector are a number in LogisticPhi',
        'detector: the options of a detector are a number in MissedChecks',
        'health: HealthChecks random without a result',
        'id: isRestartOf a promise',
        'layers: CookieSessions wall is async',
        'layers: CookieSessions wall returns undefined',
        'layers: HealthGate a promise for setHealthy',
        'layers: HealthGate an async isHealthy',
        'layers: SessionTable now is async',
        'layers: SessionTable now returns undefined',
        'layers: hedged without idempotent',
        'layers: retrying an async isRetryable',
        'quorum: Hints a delivery without return',
        'quorum: Hints no home',
        'quorum: committedIndex a word',
        'quorum: gather a generator for the request',
        'quorum: gather a request that returns a function',
        'quorum: gather a request without return',
        'quorum: mayAsk async',
        'quorum: mayAsk no return',
        'quorum: reached a word',
        'quorum: readRepair a write without return',
        'quorum: sloppyQuorum a generator for the request',
        'quorum: sloppyQuorum a request that returns a function',
        'quorum: sloppyQuorum a request without return',
        'resilience: AdaptiveThrottle judge is async',
        'resilience: AdaptiveThrottle judge returns undefined',
        'resilience: Bulkhead key a list',
        'resilience: Bulkhead key a promise',
        'resilience: CircuitBreaker false for leave',
        'resilience: CircuitBreaker judge is async',
        'resilience: CircuitBreaker judge returns undefined',
        'resilience: CircuitBreaker random is async',
        'resilience: CircuitBreaker random returns undefined',
        'resilience: ConcurrencyLimiter.leave no duration',
        'resilience: Degradation a promise for setFeature',
        'resilience: DividedRateLimiter key a list',
        'resilience: DividedRateLimiter key a promise',
        'resilience: Failover a promise for setAvailable',
        'resilience: LeakyQueue key a list',
        'resilience: LeakyQueue key a promise',
        'resilience: RateLimiter key a list',
        'resilience: RateLimiter key a promise',
        'resilience: RedisRateLimiter key a list',
        'resilience: RedisRateLimiter key a promise',
        'resilience: Retry random is async',
        'resilience: Retry random returns undefined',
        'resilience: RetryBudget now is async',
        'resilience: RetryBudget now returns undefined',
        'resilience: applies is async',
        'resilience: idempotent a function',
        'resilience: isDrop is async',
        'resilience: isRetryable is async',
        'resilience: vegas random is async',
        'resilience: vegas random returns undefined',
        'resilience: wasNotDone is async',
        'resilience: wasNotDone is true',
        'state-machine: apply returns a list of promises',
        'state-machine: openSession a repeat that only logs',
        'state-machine: openSession an async repeat',
        'state-machine: restore is a bound stub',
        'state-machine: restore is a stub',
        'state-machine: restore returns its state',
        'state-machine: snapshot is a stub',
        'state-machine: the resultCodec of withSessions encodes to a text',
        'state-machine: the resultCodec of withSessions is async',
      ],
      'house/own-data.system.test.ts': [
        'Multi-Paxos warns if it is the first on a journal that has only other groups',
        'Paxos warns if it is the first on a journal that has only other groups',
        'Raft warns if it is the first on a journal that has only other groups',
        'Zab warns if it is the first on a journal that has only other groups',
        'a new group of jobs is named on a used directory',
        'a new group of state is named on a used directory',
        'a new group of store is named on a used directory',
        'jobs warns if it is the first on a journal that has only other groups',
        'merge warns if it is the first on a journal that has only other groups',
        'primary-backup warns if it is the first on a journal that has only other groups',
        'registers warns if it is the first on a journal that has only other groups',
        'state warns if it is the first on a journal that has only other groups',
        'store warns if it is the first on a journal that has only other groups',
        'streams warns if it is the first on a journal that has only other groups',
      ],
      'replication/log/shared-machine.test.ts': [
        'warns of a shared state machine only if commands repeat: open nodes of one group',
      ],
      'replication/log/snapshot-contract.system.test.ts': [
        'Multi-Paxos keeps the log if restore cannot read the snapshot',
        'Multi-Paxos warns of two stubs, and still takes the snapshots of a stateless program',
        'Raft keeps the log if restore cannot read the snapshot',
        'Raft warns of two stubs, and still takes the snapshots of a stateless program',
        'Zab keeps the log if restore cannot read the snapshot',
        'Zab warns of two stubs, and still takes the snapshots of a stateless program',
        'primary-backup keeps the log if restore cannot read the snapshot',
        'primary-backup warns of two stubs, and still takes the snapshots of a stateless program',
        'sessions keeps the log if restore cannot read the snapshot',
        'sessions warns of two stubs, and still takes the snapshots of a stateless program',
      ],
      'replication/membership/endpoints.test.ts': ['an async toEndpoint gives a warning'],
      'replication/merge/lost-changes.test.ts': [
        'a name whose kind has changed from counter to map gives a warning',
        'a name whose kind has changed from counter to register gives a warning',
        'a name whose kind has changed from register to counter gives a warning',
        'a name whose kind has changed from register to multiRegister gives a warning',
        'a name whose kind has changed from set to register gives a warning',
      ],
      'services/coordination/recipes/lock-calls.test.ts': ['a campaign warns of a callback, which it never calls'],
      'services/coordination/recipes/unprotected-work.test.ts': [
        'run with an action that returns a generator gives 1 warnings',
        'run with an action that returns a list of promises gives 1 warnings',
      ],
      'services/jobs/schedules/in-queue.test.ts': [
        'definitions reads {"cron":"0 0 9 ? * 5"} as hour 9',
        'definitions reads {"timeZone":"Europe/Berlin"} as hour 8',
        'definitions reads {"timezone":"Europe/Berlin"} as hour 8',
        'definitions reads {"tz":"America/New_York"} as hour 14',
        'definitions reads {"zone":"ACT"} as hour 23.5',
        'definitions reads {"zone":"CST"} as hour 15',
        'definitions reads {"zone":"ECT"} as hour 8',
        'definitions reads {"zone":"EST"} as hour 14',
        'definitions reads {"zone":"Etc/GMT+2"} as hour 11',
        'definitions reads {"zone":"IST"} as hour 3.5',
        'definitions warns of further arguments that have a value: [null,{"tz":"Europe/Berlin"}]',
        'definitions warns of further arguments that have a value: [{"tz":"Europe/Berlin"}]',
      ],
      'services/stream/events/callbacks.test.ts': ['an aggregate warns of false among its events'],
      'services/transaction/at/undo.test.ts': ['a strict that is not a boolean is ignored with a warning'],
      'services/transaction/messages/on-servers.system.test.ts': [
        'relays of several processes on mariadb a deploy that adds a target: they share the messages',
        'relays of several processes on mariadb a deploy with an edited function: they share the messages',
        'relays of several processes on postgres a deploy that adds a target: they share the messages',
        'relays of several processes on postgres a deploy with an edited function: they share the messages',
      ],
      'services/transaction/messages/on-sqlite.test.ts': [
        'relays of several processes on sqlite a deploy that adds a target: they share the messages',
        'relays of several processes on sqlite a deploy with an edited function: they share the messages',
      ],
      'services/transaction/messages/targets.test.ts': [
        'relays of one process share the messages with another function and {"target":"mail"}, and warn',
        'relays of one process share the messages with another function and {}, and warn',
        'relays of one process warn of two closures of one function, and not of the same one',
      ],
      'tools/testing/app/platform.test.ts': [
        'runs over fake timers, warns when they change, and does not put removed ones back',
      ],
      'traffic/balancer/results.test.ts': [
        'done(Map{}) counts as undefined, with 1 warnings',
        'done({ failed: 2, sent: 7 }) counts as undefined, with 1 warnings',
        'done({ failed: [] }) counts as undefined, with 1 warnings',
        "done({ message: 'stored' }) counts as undefined, with 1 warnings",
      ],
      'traffic/cache/fleet-copies.test.ts': [
        'a key that is not a string is loaded by each member, with a warning that says so',
      ],
      'traffic/cache/stale-values.test.ts': [
        'a cache that has "42" and deletes 42 gives 1 warnings',
        'a cache that has 42 and deletes "42" gives 1 warnings',
        'a cache warns of a wrong result of load',
        'a cache warns of a wrong result of mayExist',
      ],
      'traffic/detector/times.test.ts': [
        'after a heartbeat at 0, a query at 1000000000001 is answered with 1 warnings',
        'after a heartbeat at 2000000000000, a query at 0 is answered with 1 warnings',
      ],
      'traffic/resilience/fleet/shared-rate-limiter.test.ts': [
        'a shared limiter warns of two rules under one keyPrefix',
      ],
      'traffic/rpc/conversions.test.ts': ['Protobuf converts for a float the value 16777217, and warns once'],
      'traffic/rpc/promises/values.test.ts': [
        'a value arrives as it is, is warned of, or is refused with its path in the type float of Protobuf',
      ],
      'traffic/rpc/protobuf/write.test.ts': [
        'a reader with an older file warns once when it sends a copy without the newer fields that came as JSON',
        'a reader with an older file warns once when it sends a copy without the newer fields that came as binary',
        'a reader with an older file writes newer fields back only with keepUnknownFields: false',
      ],
      'traffic/rpc/usual-mistakes.test.ts': [
        'authentication accepts the identity 0 with 1 warnings',
        'authentication accepts the identity [] with 1 warnings',
        'middleware that returns no handler gets a warning, and fails only the calls that reach it',
        'warns of a wrong value as metadata',
        'warns of a wrong value as the input of shop/order',
      ],
    },
  },
  {
    reason: 'accepts more',
    change: 'An event name can be awaited repeatedly.',
    tests: { 'services/transaction/coordinator/waits.test.ts': ['a wait is refused: used once'] },
  },
  {
    reason: 'corrected wrong result',
    change: 'Readers of a projection leave a version that runs nowhere for one that runs.',
    tests: {
      'services/stream/events/projections.test.ts': [
        'a durable projection is rebuilt beside the old version, and readers switch once',
      ],
    },
  },
  {
    reason: 'internal or wording',
    change: "The release's guide does not list the new metric quorate_jobs_starved_seconds.",
    tests: {
      'tools/metrics/guide.test.ts': ['the guide lists all metrics as they are, below the name of their collector'],
    },
  },
  {
    reason: 'internal or wording',
    change:
      'An unused client shows the version of the package postgres. The mock of the driver takes it for the first pool.',
    tests: {
      'services/coordination/postgres/connections.test.ts': [
        'a pool divides 2 connections into [1] and one that listens',
        'a pool divides 3 connections into [1,1] and one that listens',
        'a pool divides 7 connections into [5,1] and one that listens',
        'a pool looks for the primary within the time of a call, and checks its certificate',
        'a pool gives each parameter its type',
        'a pool tries the next host first after each demotion, and replaces its connections once',
        'a pool listens once, and again on the new primary',
        'a pool reports a failure to listen, and tries again',
        'a pool cancels a statement that is still queued',
        'a pool reconnects after a timeout, without cancelling what was sent',
        'a pool acknowledges no write whose wait for the standby was cancelled',
        'a pool sends renewals on the usual connections only until their own one works',
        'a pool sends renewals on both again after their connection closed, and fails with its error',
        'a pool acknowledges a write in spite of other notices',
        'a pool ends all connections when it is closed, and opens no more',
      ],
    },
  },
  {
    reason: 'corrected wrong result',
    change: 'SQL job tokens repeated, and now follow the clock: see services/jobs/sql/tokens.system.test.ts.',
    tests: {
      'services/jobs/sql/conformance.system.test.ts': [
        'the engine of jobs on postgres answers random calls as the model does',
        'the engine of jobs on mariadb answers random calls as the model does',
      ],
      'services/jobs/sql/conformance.test.ts': ['the engine of jobs on sqlite answers random calls as the model does'],
      'services/jobs/engine-time.test.ts': [
        'SQLite, to the millisecond, counts a lease from the claim, from a renewal and from a repeat of the claim',
      ],
      'tools/metrics/jobs.test.ts': [
        'the spans of jobs store nothing while nobody listens; such a job begins a trace of its own',
      ],
      'services/jobs/sql/dialects.test.ts': [
        'a claim in PostgreSQL whose statements need ["transaction"] takes 1 transactions',
        'a claim in PostgreSQL whose statements need ["keys",null] takes 0 transactions',
        'a claim in PostgreSQL whose statements need ["keys","transaction"] takes 1 transactions',
      ],
    },
  },
  {
    reason: 'internal or wording',
    change: 'The store prepares its writes on direct connections. Behind a pooler they still run unprepared.',
    tests: {
      'services/coordination/postgres/connections.test.ts': [
        'a pool looks for the primary within the time of a call, and checks its certificate',
      ],
    },
  },
  {
    reason: 'accepts more',
    change:
      'There are new exports, methods and error codes, which the tables and the guide of the release do not list.',
    tests: {
      'house/exports.system.test.ts': [
        'the tables have every export',
        'each export is tried by every rule that applies to its type',
      ],
      'base/core/errors-page.system.test.ts': ['the guide shows the table of errors, with a meaning for every code'],
    },
  },
];
