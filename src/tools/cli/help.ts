/** The help texts of the `quorate` command. */

const CLUSTER = `  quorate cluster start --id ID --directory DIRECTORY --member ID=HOST:PORT ...
      Starts a member of a replicated store, and runs it until Ctrl-C or SIGTERM. Pass each member the same list.
      With QUORATE_URL instead of --member, starts a member of an app that has no state of its own.
      --group jobs|streams    hosts job queues or streams instead of a store
      --key-file FILE         encrypts its journal with the first key in the file, and decrypts with any of them
      --accept-plain          also reads data that was written before the journal was encrypted
      --listen HOST:PORT      the listen address, if it differs from the advertised one
      --join                  waits for a running cluster to add it
      --rejoin                rejoins under its old name after losing its directory. Harmless if the directory is intact
      --moved                 uses the --member addresses instead of the stored ones, and announces its new address
      --no-secret             allows addresses beyond loopback without --secret-file or TLS; only on a trusted network
      --failback ID           the preferred leader, which takes over once healthy for 30 s; use the same ID everywhere
      --stateful-set SERVICE  in a pod, instead of --id and --member: its headless Service, or SERVICE:PORT
      --founders NUMBER       how many pods bootstrap the cluster; never scale below this; default 3
      --max-bytes NUMBER      the maximum size of the store; default: what fits in the heap
      --max-keys NUMBER       with --group streams: the key limit across all versioned streams; default 1000000
      --http-port PORT        serves the status page, /livez, /readyz and /metrics, on loopback
      --http-host ADDRESS     serves them on this address, such as 0.0.0.0; needs --token-file
      --payloads WHOSE        whose inputs and results the page shows: all (the default with a token), dead or none
      --etcd-port PORT        also serves etcd clients, over gRPC and JSON, on loopback
      --etcd-host ADDRESS     serves them on this address, such as 0.0.0.0; needs --token-file or --etcd-ca-file
      --etcd-url URL          the URL that this member advertises to etcd clients, such as https://a.example:2379
      --etcd-cert-file FILE   serves etcd clients over TLS with this certificate; needs --etcd-key-file
      --etcd-key-file FILE    the private key of that certificate
      --etcd-ca-file FILE     requires etcd clients to present a certificate signed by this CA, instead of the token
      --token-file FILE       the access token for the status page and etcd clients; without one, the page is read-only
      --allow-host NAME       a DNS name that clients may use for these ports; repeatable
  quorate cluster status
      Shows the leader, each member's lag, and the capacity used. Exits with 1 if there is a problem, or a resource is
      nearly full.
  quorate cluster add ID=HOST:PORT [--learner] [--force]
      Adds a member that was started with --join, and waits until it is a voter. For an existing member, changes its
      address or role.
  quorate cluster remove ID [--force]
      Removes a member. add and remove refuse a change that would leave no live majority, unless you pass --force.
  quorate cluster transfer [ID]
      Transfers leadership to a member; by default, to the one with the longest log.
  quorate cluster promote ID [--force]
      Makes a member the leader; a learner first becomes a voter. A backup takes over even if its primary is gone, and
      with --force even if it lacks acknowledged writes, which are then lost. Raft and Zab need a majority.
  quorate cluster backup TARGET
      Copies the leader's journal to a new directory on this machine, and verifies the copy.
`;

const KEYS = `  quorate kv get KEY | put KEY VALUE | delete KEY | list [PREFIX] | watch [PREFIX]
      Reads and writes keys. get and delete exit with 1 when there is no such key. Put -- before a key or a value
      that begins with a dash and is not a number.
  quorate kv copy --to URL [--unsafe]
      Copies the keys not bound to a session, such as id counters and settings, to another app. Stop all writers first.
      Exits with 1 if a key differs, or exists only in the target. --unsafe accepts a target whose fencing tokens are
      lower.
`;

const LOCKS = `  quorate lock NAME -- COMMAND ...
      Waits for a lock, and runs the command while it is held, with the fencing token in QUORATE_TOKEN. When the lock is
      lost (exit code 75), or quorate is stopped or killed, the command gets SIGTERM, and SIGKILL after the grace
      period. If the lock is lost, the command can overlap with the next owner for that long.
  quorate elect NAME -- COMMAND ...
      Like lock, but waits for the lock again after losing it, until the command exits on its own.
      --ttl SECONDS           how long the lock stays held after its owner dies; default 15
      --wait SECONDS          how long to wait for the lock (exit code 1); default: forever, even while the store is
                              down. With 0 the command runs only if the lock is free, as with flock -n
      --grace SECONDS         the time between SIGTERM and SIGKILL; default 5. With 0 the command is killed before the
                              lock expires
      --unsafe                allows Redis, where a failover can give the lock a second owner
`;

const APP = `  QUORATE_URL                 the URL of your app, as passed to openApp: quorate://a=HOST:PORT,b=HOST:PORT, sqlite:FILE,
                              postgres://, mysql:// or redis://. The options and variables below take precedence
`;

const STORE = `${APP}  --member ID=HOST:PORT       a member of the store; repeatable. Or QUORATE_MEMBERS=a=HOST:PORT,b=HOST:PORT
  --cluster NAME              the cluster name; default quorate. Or QUORATE_CLUSTER
  --group NAME                the replication group; needed only if the members run several of this kind
  --store URL                 another engine: etcd://USER:PASSWORD@HOST:PORT,HOST:PORT, zookeeper://, consul://,
                              nats://, postgres://HOST/DATABASE, redis://, redis+cluster://,
                              redis+sentinel://HOSTS/NAME. Or QUORATE_STORE, which keeps a password out of the process
                              list. Query parameters:
                                prefix=TEXT                   the key prefix, root, schema or bucket
                                password-file=FILE            instead of :PASSWORD
                                token-file=FILE               for Consul and NATS
                                credentials-file=FILE, nkey-file=FILE     for NATS
                                replicas=NUMBER                           for NATS
                                tls=true, ca-file=FILE, cert-file=FILE, key-file=FILE, servername=NAME
                                                              each of these enables TLS
  --secret-file FILE          the secret that members and clients share; repeat it during a rotation
`;

const TRANSACTIONS = `  quorate transactions [--stuck] [--limit NUMBER]
      Lists unfinished transactions, stuck ones first, and counts them by name. "overdue" is how long one of them
      has waited for a coordinator. If that grows, no running coordinator defines that transaction.
  quorate transactions show ID
      Shows a transaction with the results of its steps.
  quorate transactions retry ID
      Retries a waiting transaction now.
  quorate transactions abort ID [--reason TEXT]
      Aborts a transaction and compensates its steps. Fails if the decision to commit has already been made.
  quorate transactions settle ID
      Marks a transaction as finished, with no further attempts. Use it after you have completed its remaining steps
      manually.

  quorate transactions --node ID=HOST:PORT ... --cluster NAME
      Shows what the atomic commits on these nodes are waiting for, and which ones were settled manually.
  quorate transactions commit|abort ID --node ID=HOST:PORT ... --cluster NAME --reason TEXT
      Manually settles a transaction on each given node where it is in doubt, and releases its locks. WARNING: this
      breaks atomicity if other participants decide differently. Restart its coordinator if you can; otherwise check all
      participants first.

${APP}  --database URL              postgres://USER:PASSWORD@HOST/DATABASE, mysql://USER:PASSWORD@HOST/DATABASE or sqlite:FILE. Or
                              QUORATE_DATABASE, which keeps the password out of the process list
  --table NAME                the coordinators' transaction table; default quorate_transactions
  --member ID=HOST:PORT       a member of a replicated transaction store, instead of a database; repeatable
  --node ID=HOST:PORT         an atomic commit node (CommitNode); repeatable
  --cluster NAME              the cluster name of the members, or of the nodes' transports
  --group NAME                the group name; detected automatically for members, default two-phase-commit for nodes
  --secret-file FILE          the secret that clients share with the members or nodes; repeat it during a rotation
`;

/** The help text for the options that select a job or stream engine. */
const engineHelp = (
  group: string,
  prefix: string,
  stores: string,
): string => `${APP}  --member ID=HOST:PORT       a member of the embedded engine; repeatable. Or QUORATE_MEMBERS.
                              To run one: cluster start --group ${group}
  --cluster NAME              the cluster name; default quorate. Or QUORATE_CLUSTER
  --group NAME                the replication group; needed only if the members run several of this kind
  --secret-file FILE          the secret that members and clients share; repeat it during a rotation
  --database URL              postgres://USER:PASSWORD@HOST/DATABASE, mysql://USER:PASSWORD@HOST/DATABASE or
                              sqlite:FILE. Or QUORATE_DATABASE
  --prefix TEXT               the table name prefix; default ${prefix}
  --store URL                 ${stores}, with ?prefix= and TLS as for kv. Or QUORATE_STORE
`;

const JOBS = `  quorate jobs [queues [QUEUE]]
      Lists the queues with their counts. "delayed" is included in "waiting", and "oldest" is how long a due job has
      waited.
  quorate jobs check [QUEUE]
      Exits with 1, and says why, if a queue has failing or starved jobs, no worker, a blocked key, an overdue schedule
      or an old backlog.
  quorate jobs list QUEUE [--state dead|running|waiting|done] [--key KEY] [--limit NUMBER]
      Lists jobs with their progress and what they are waiting for. By default, lists up to 100 jobs across all states,
      in the order shown above. Finished jobs come newest first.
  quorate jobs show QUEUE ID
      Shows a job with its input, and its result or its error and stack trace.
  quorate jobs add QUEUE [JSON] [--id ID] [--key KEY] [--priority NUMBER] [--delay SECONDS] [--create]
      Adds a job. The worker validates it against the queue's schema. Write a negative priority as --priority=-5.
  quorate jobs pause QUEUE [--create] | resume QUEUE
      Pauses or resumes a queue. While it is paused, no job starts. Running jobs will finish.
  quorate jobs retry QUEUE ID ... | retry QUEUE --all
      Requeues dead jobs with their attempts reset.
  quorate jobs run-now QUEUE ID ...
      Makes waiting jobs due now. Key order, child jobs and queue limits still apply.
  quorate jobs run-now QUEUE --all
      Does the same for all jobs that wait for a retry. Jobs that were added with a delay keep it.
  quorate jobs cancel QUEUE ID ...
      Stops waiting or running jobs. They stay as dead jobs, which you can retry.
  quorate jobs remove QUEUE ID ...
      Deletes jobs in any state. If a job is missing or in the wrong state, retry, run-now, cancel and remove change
      nothing and exit with 1.
  quorate jobs clear QUEUE --state dead|running|waiting|done
      Deletes all jobs in that state.
  quorate jobs schedules [QUEUE]
      Lists schedules with their last and next runs.
  quorate jobs unschedule QUEUE NAME
      Deletes a schedule. It is recreated if a process defines it again.
  quorate jobs move [QUEUE] --to URL [--unsafe]
      Moves schedules, waiting jobs and dead jobs to another app, and raises that app's fencing tokens above the old
      ones. Exits with 1 and lists the jobs if any are left behind. Safe to rerun. --unsafe allows an embedded cluster
      as the target, although its tokens stay lower.

  --create                    allows a new or empty queue, which the engine does not list
${engineHelp('jobs', 'quorate_jobs', 'redis://, redis+cluster:// or redis+sentinel://')}`;

const STREAM = `  quorate stream [list [STREAM]]
      Lists the streams with their sizes, or one with its partitions.
  quorate stream tail STREAM [--last NUMBER | --from PLACE] [--follow] [--partition NUMBER]
      Prints the last 10 records, or all records from PLACE: time, partition.offset, key and data. --follow keeps
      printing until Ctrl-C.
  quorate stream groups [STREAM [GROUP]]
      Lists consumer groups with their consumers, lag and dead letters, or one with its partitions.
  quorate stream seek STREAM GROUP PLACE [--create]
      Resets a group's offsets, even while it runs. Seeking backward replays records, and seeking forward skips them.
  quorate stream pause STREAM GROUP [--create] | resume STREAM GROUP
      Pauses or resumes a group. While it is paused, no new record is handled. Running handlers will finish.
  quorate stream dead STREAM GROUP [--limit NUMBER | --drop]
      Lists the oldest dead letters of a group, by default 100, or deletes them all.
  quorate stream replay-dead STREAM GROUP [ID]
      Asks the group's consumers to try all dead letters once more, or only the record ID.
  quorate stream check [STREAM]
      Exits with 1 if a group is stuck on a record, has lost records, or is behind and has no consumer.
  quorate stream retry STREAM GROUP PARTITION OFFSET
      Asks the group's consumer to try the record that it is stuck on now, instead of after its backoff.
  quorate stream skip STREAM GROUP PARTITION OFFSET
      Moves the record that a group is stuck on to its dead letters.
  quorate stream trim STREAM PLACE
      Deletes the records before PLACE, even unread ones. A member that is low on disk space frees their files
      within 10 s.

  PLACE                       start, end, a UTC date, a time such as 2030-01-31T12:00Z, or a position from tail --json
  --create                    allows a group that has had no consumer yet
${engineHelp('streams', 'quorate_stream', 'nats://, redis://, redis+cluster:// or redis+sentinel://')}`;

const SUPERVISOR = `  quorate supervise [CONFIG]
      Runs the programs in a configuration file, and restarts them when they exit. SIGTERM stops them, SIGHUP reloads
      the program list, and SIGUSR2 stops only the agent. CONFIG is a JSON file; default supervisor.json.
  quorate deploy VERSION
      Performs a rolling upgrade of the programs, and shows its progress. Rolls back if the version is bad
      (exit code 1). Ctrl-C stops only the output, not the upgrade.
      --url URL               the agents first download the version from this URL, as a tar archive
      --sha256 DIGEST         the SHA-256 of that archive; needed with --url
  quorate deploy status | abort
      Shows the programs and the last upgrade, or rolls back the upgrade in progress.
  quorate deploy plan FILE
      Sets which programs run on which machines. Needs a fleet in the configuration; all deploy commands then act on the
      fleet.

  --config FILE               the agent's configuration file; default supervisor.json
`;

const JOURNAL = `  quorate journal check DIRECTORY
      Reads and verifies everything in a journal or a backup, even while its server runs. Changes nothing.
  quorate journal backup DIRECTORY TARGET
      Copies a journal to a new directory, even while its server runs, and verifies the copy.
      --every SECONDS         repeats until Ctrl-C or SIGTERM: each copy gets a directory in TARGET and a test restore
      --keep NUMBER           how many of these copies to keep; default 7
      --key-file FILE         the encryption keys, for test restores of an encrypted journal
      --accept-truncated      copies what is left of a truncated journal or backup; the writes at its end are lost.
                              Also accepts damaged or missing stream records
  quorate journal restore BACKUP TARGET --as-new-cluster NAME --member ID[=ADDRESS] ...
      Creates a new cluster from a backup, when a majority of the old cluster is permanently lost. Writes a journal for
      each member to TARGET/ID. WARNING: writes after the backup are lost, even acknowledged ones. Never reset a member
      of the old cluster to a backup: it would forget its later votes and acknowledgements, and the cluster could lose
      writes.

  --as-new-cluster NAME       the name of the new cluster; must differ from the old name
  --member ID[=ADDRESS]       a member of the new cluster and its advertised address; repeatable. Default: the members
                              in QUORATE_URL
  --key-file FILE             the keys of an encrypted backup; the new journals are encrypted with the first one
  --accept-plain              with --key-file: also reads data that was written before the journal was encrypted
`;

const GENERAL = `  --json                      prints JSON to standard output, one object per line
  --help                      shows this help; also: quorate help [COMMAND]
  --version                   prints the package version

Exit codes: 0 success, 1 the command failed or found a problem, 2 invalid arguments or input.
`;

const TITLE = `quorate: operate clusters, keys, locks, transactions, jobs, streams, supervised programs and journals
`;

/** The help sections of each command. */
const TOPICS = new Map([
  ['cluster', [CLUSTER, STORE, GENERAL]],
  ['kv', [KEYS, STORE, GENERAL]],
  ['lock', [LOCKS, STORE, GENERAL]],
  ['elect', [LOCKS, STORE, GENERAL]],
  ['transactions', [TRANSACTIONS, GENERAL]],
  ['jobs', [JOBS, GENERAL]],
  ['stream', [STREAM, GENERAL]],
  ['supervise', [SUPERVISOR, GENERAL]],
  ['deploy', [SUPERVISOR, GENERAL]],
  ['journal', [JOURNAL, GENERAL]],
]);

/** Returns the help for one command, or the full help. */
export function helpText(command = ''): string {
  return (
    TOPICS.get(command) ?? [
      TITLE,
      CLUSTER,
      KEYS,
      LOCKS,
      STORE,
      TRANSACTIONS,
      JOBS,
      STREAM,
      SUPERVISOR,
      JOURNAL,
      GENERAL,
    ]
  ).join('\n');
}
