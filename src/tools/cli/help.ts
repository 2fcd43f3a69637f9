const CLUSTER = `  quorate cluster start --id ID --directory DIRECTORY --member ID=HOST:PORT ...
      Starts a member of a replicated store, and runs it until Ctrl-C or SIGTERM. Give the same members to each of them.
      With QUORATE_URL in place of --member, starts a member of an app that has no state of its own.
      --group jobs|streams    keeps job queues or streams instead of a store
      --key-file FILE         encrypts its journal with the first key in the file, and reads it with all of them
      --accept-plain          also reads data that was written before the journal was encrypted
      --listen HOST:PORT      where to listen, when others reach it by another address
      --join                  waits for a running cluster to add it
      --rejoin                rejoins under its old name after losing its directory. Harmless if the directory is intact
      --moved                 uses the addresses of --member instead of the stored ones, and tells the cluster its own
      --failback ID           ID leads whenever it has been healthy for 30 s; give all members the same ID
      --stateful-set SERVICE  in a pod, instead of --id and --member: its headless Service, or SERVICE:PORT
      --founders NUMBER       how many pods create the cluster; never scale below this; default 3
      --max-bytes NUMBER      how large the store may grow; default: what fits into the heap
      --max-keys NUMBER       with --group streams: how many keys all versioned streams may have; default 1000000
      --http-port PORT        serves the page, /livez, /readyz and /metrics, on loopback
      --http-host ADDRESS     serves them on this address, such as 0.0.0.0; needs --token-file
      --etcd-port PORT        also serves etcd clients, by gRPC and JSON, on loopback
      --etcd-host ADDRESS     serves them on this address, such as 0.0.0.0; needs --token-file or --etcd-ca-file
      --etcd-url URL          the URL that clients of etcd are told for this member, such as https://a.example:2379
      --etcd-cert-file FILE   serves them over TLS with this certificate; needs --etcd-key-file
      --etcd-key-file FILE    the private key of that certificate
      --etcd-ca-file FILE     clients of etcd need a certificate of this authority, in place of the token
      --token-file FILE       a token that the page and clients of etcd need; the page takes commands only with it
      --allow-host NAME       a DNS name that clients may use for these ports; repeated
  quorate cluster status
      Shows the leader, each member's lag, and the capacity used. Exits with 1 if there is a problem, or something is nearly full.
  quorate cluster add ID=HOST:PORT [--learner] [--force]
      Adds a member that was started with --join, and waits until it votes. For an existing member, changes its address or role.
  quorate cluster remove ID [--force]
      Removes a member. add and remove refuse a change that would leave no live majority, unless it is forced.
  quorate cluster transfer [ID]
      Hands leadership to a member; by default, to the one with the longest log.
  quorate cluster promote ID [--force]
      Makes a member the leader; a learner first becomes a voter. A backup takes over even if its primary is gone, and with
      --force even if it lacks acknowledged writes, which are then lost. Raft and Zab need a majority.
  quorate cluster backup TARGET
      Copies the journal of the leader to a new directory on this machine, and verifies the copy.
`;

const KEYS = `  quorate kv get KEY | put KEY VALUE | delete KEY | list [PREFIX] | watch [PREFIX]
      Reads and changes keys. get and delete exit with 1 when there is no such key. Put -- before a key or a value
      that begins with a dash and is not a number.
  quorate kv copy --to URL [--unsafe]
      Copies the keys that no session holds, such as id counters and settings, to another app. Stop all writers first.
      Exits with 1 if a key differs, or only the target has it. --unsafe accepts a target whose fencing tokens are lower.
`;

const LOCKS = `  quorate lock NAME -- COMMAND ...
      Waits for a lock, and runs the command while it is held, with the fencing token in QUORATE_TOKEN. When the lock is lost
      (exit code 75), or quorate is stopped or killed, the command gets SIGTERM, and SIGKILL after the grace period. After a loss
      the command can overlap with the next owner for that long.
  quorate elect NAME -- COMMAND ...
      Like lock, but waits for the lock again after losing it, until the command ends by itself.
      --ttl SECONDS           how long the lock outlives a dead owner; default 15
      --wait SECONDS          how long to wait for the lock (exit code 1); default: for ever, even while the store is down. With 0
                              the command runs only if the lock is free, as with flock -n
      --grace SECONDS         the time between SIGTERM and SIGKILL; default 5. With 0 the command is killed before the lock expires
      --unsafe                accepts Redis, where a failover can give the lock a second owner
`;

const APP = `  QUORATE_URL                 the URL of your app, as openApp takes it: quorate://a=HOST:PORT,b=HOST:PORT, sqlite:FILE,
                              postgres://, mysql:// or redis://. The options and variables below come before it
`;

const STORE = `${APP}  --member ID=HOST:PORT       a member of the store; repeated. Or QUORATE_MEMBERS=a=HOST:PORT,b=HOST:PORT
  --cluster NAME              the name of their cluster; default quorate. Or QUORATE_CLUSTER
  --group NAME                their group; needed only if they run several that fit
  --store URL                 another engine: etcd://USER:PASSWORD@HOST:PORT,HOST:PORT, zookeeper://, consul://, nats://,
                              postgres://HOST/DATABASE, redis://, redis+cluster://, redis+sentinel://HOSTS/NAME. Or
                              QUORATE_STORE, which keeps a password out of the list of processes. After a ?, joined by &:
                                prefix=TEXT                   where the keys are: the root, schema or bucket
                                password-file=FILE            in place of :PASSWORD
                                token-file=FILE               for Consul and NATS
                                credentials-file=FILE, nkey-file=FILE     for NATS
                                replicas=NUMBER                           for NATS
                                tls=true, ca-file=FILE, cert-file=FILE, key-file=FILE, servername=NAME    each turns TLS on
  --secret-file FILE          the secret that members and clients share; repeat it during a rotation
`;

const TRANSACTIONS = `  quorate transactions [--stuck] [--limit NUMBER]
      Lists the transactions that have not ended, the stuck ones first, and counts them by name. "overdue" is how long one of them
      has waited for a coordinator. If that grows, no running coordinator defines that transaction.
  quorate transactions show ID
      Shows a transaction with the results of its steps.
  quorate transactions retry ID
      Retries a waiting transaction now.
  quorate transactions abort ID [--reason TEXT]
      Undoes the steps of a transaction. Refused once the decision is to commit.
  quorate transactions settle ID
      Marks a transaction as finished, with no further attempts. Use it after you have done its remaining steps by hand.

  quorate transactions --node ID=HOST:PORT ... --cluster NAME
      Shows what the atomic commits at these nodes wait for, and which ones were ended there by hand.
  quorate transactions commit|abort ID --node ID=HOST:PORT ... --cluster NAME --reason TEXT
      Ends a transaction by hand at each given node where it is in doubt, and frees its locks. WARNING: this breaks atomicity
      if other participants decide differently. Restart its coordinator if you can; otherwise check all participants first.

${APP}  --database URL              postgres://USER:PASSWORD@HOST/DATABASE, mysql://USER:PASSWORD@HOST/DATABASE or sqlite:FILE. Or
                              QUORATE_DATABASE, which keeps the password out of the list of processes
  --table NAME                the table of the coordinators; default quorate_transactions
  --member ID=HOST:PORT       a member of a replicated store of transactions, instead of a database; repeated
  --node ID=HOST:PORT         a node of atomic commitment (CommitNode); repeated
  --cluster NAME              the cluster of these members, or of the transports of these nodes
  --group NAME                their group; members are asked for it, and nodes default to two-phase-commit
  --secret-file FILE          the secret that members, or nodes, and clients share; repeat it during a rotation
`;

/** How a call names an engine of jobs or streams. */
const engineHelp = (
  group: string,
  prefix: string,
  stores: string,
): string => `${APP}  --member ID=HOST:PORT       a member of the embedded engine; repeated. Or QUORATE_MEMBERS. To run one: cluster start --group ${group}
  --cluster NAME              the name of their cluster; default quorate. Or QUORATE_CLUSTER
  --group NAME                their group; needed only if they run several that fit
  --secret-file FILE          the secret that members and clients share; repeat it during a rotation
  --database URL              postgres://USER:PASSWORD@HOST/DATABASE, mysql://USER:PASSWORD@HOST/DATABASE or sqlite:FILE. Or
                              QUORATE_DATABASE
  --prefix TEXT               the prefix of its table names; default ${prefix}
  --store URL                 ${stores}, with ?prefix= and TLS as for kv. Or QUORATE_STORE
`;

const JOBS = `  quorate jobs [queues [QUEUE]]
      Lists the queues with their counts. "delayed" is a part of "waiting", and "oldest" is how long a due job has waited.
  quorate jobs check [QUEUE]
      Exits with 1, and says why, if a queue has no worker, a blocked key, an overdue schedule or an old backlog.
  quorate jobs list QUEUE [--state dead|running|waiting|done] [--key KEY] [--limit NUMBER]
      Lists jobs with their progress and what they wait for: by default 100 of all states, in this order. Finished ones come newest first.
  quorate jobs show QUEUE ID
      Shows a job with its input, and its result or its error with the stack.
  quorate jobs add QUEUE [JSON] [--id ID] [--key KEY] [--priority NUMBER] [--delay SECONDS] [--create]
      Adds a job. The schema of the queue is checked by its worker. Write a negative priority as --priority=-5.
  quorate jobs pause QUEUE [--create] | resume QUEUE
      Pauses or resumes a queue. While it is paused, no job starts. Running jobs will finish.
  quorate jobs retry QUEUE ID ... | retry QUEUE --all
      Lets dead jobs run again, with all their attempts.
  quorate jobs run-now QUEUE ID ...
      Makes waiting jobs due now. Their keys, their children and the limits still apply.
  quorate jobs cancel QUEUE ID ...
      Stops waiting or running jobs. They stay as dead jobs, which you can retry.
  quorate jobs remove QUEUE ID ...
      Deletes jobs in any state. If a job is missing or in the wrong state, these four change nothing and exit with 1.
  quorate jobs clear QUEUE --state dead|running|waiting|done
      Deletes all jobs in that state.
  quorate jobs schedules [QUEUE]
      Lists schedules with their last and next runs.
  quorate jobs unschedule QUEUE NAME
      Deletes a schedule. A process that defines it again brings it back.
  quorate jobs move [QUEUE] --to URL [--unsafe]
      Moves schedules, waiting jobs and dead jobs to another app, and makes its tokens higher than the old ones. Exits with 1,
      and names the jobs, if any is left. It can be repeated. --unsafe accepts members as the target, whose tokens stay lower.

  --create                    accepts a queue that the engine does not list: one that is new, or empty
${engineHelp('jobs', 'quorate_jobs', 'redis://, redis+cluster:// or redis+sentinel://')}`;

const STREAM = `  quorate stream [list [STREAM]]
      Lists the streams with their sizes, or one with its partitions.
  quorate stream tail STREAM [--last NUMBER | --from PLACE] [--follow] [--partition NUMBER]
      Prints the last 10 records, or all from a place: time, partition.offset, key and data. --follow goes on until Ctrl-C.
  quorate stream groups [STREAM [GROUP]]
      Lists groups with their consumers, lag and dead letters, or one with its partitions.
  quorate stream seek STREAM GROUP PLACE [--create]
      Moves a group, even while it runs. Moving back repeats records, and moving ahead skips them.
  quorate stream pause STREAM GROUP [--create] | resume STREAM GROUP
      Pauses or resumes a group. While it is paused, no new record is handled. Running handlers will finish.
  quorate stream dead STREAM GROUP [--limit NUMBER | --drop]
      Lists the oldest dead letters of a group, by default 100, or deletes them all.
  quorate stream trim STREAM PLACE
      Deletes the records before a place, even unread ones. A member that is short of disk space frees their files in 10 s.

  PLACE                       start, end, a day in UTC, a time such as 2030-01-31T12:00Z, or a position that tail --json prints
  --create                    accepts a group that has had no consumer yet
${engineHelp('streams', 'quorate_stream', 'nats://, redis://, redis+cluster:// or redis+sentinel://')}`;

const SUPERVISOR = `  quorate supervise [CONFIG]
      Runs the programs of a configuration, and starts them again when they end. SIGTERM stops them, SIGHUP reads the programs
      again, SIGUSR2 stops only the agent. CONFIG is a file with JSON; default supervisor.json.
  quorate deploy VERSION
      Upgrades the programs one after the other, and shows the progress. Rolls back if the version is bad (exit code 1).
      Ctrl-C stops only the output, not the upgrade.
      --url URL               the agents first download the version from there, as a tar archive
      --sha256 DIGEST         the SHA-256 of that archive; needed with --url
  quorate deploy status | abort
      Shows the programs and the last upgrade, or undoes the upgrade that is under way.
  quorate deploy plan FILE
      Sets which programs run on which machines. Needs a fleet in the configuration; all deploy commands then act on the fleet.

  --config FILE               the configuration of the agent; default supervisor.json
`;

const JOURNAL = `  quorate journal check DIRECTORY
      Reads and verifies everything in a journal or a backup, also while its server runs. Changes nothing.
  quorate journal backup DIRECTORY TARGET
      Copies a journal, also while its server runs, to a new directory, and verifies the copy.
      --every SECONDS         repeats until Ctrl-C or SIGTERM: each copy gets a directory in TARGET, and a trial restore
      --keep NUMBER           how many of these copies to keep; default 7
      --key-file FILE         the keys of the journal, if it is encrypted, for the trial restores
      --accept-truncated      copies what is left of a truncated journal or backup; the writes at its end are lost.
                              Also accepts damaged or missing records of streams
  quorate journal restore BACKUP TARGET --as-new-cluster NAME --member ID[=ADDRESS] ...
      Creates a new cluster from a backup, when the majority of the old one is lost for good. Writes a journal for each
      member to TARGET/ID. WARNING: writes after the backup are lost, even acknowledged ones. Never reset a member of the
      old cluster to a backup: it would forget its later votes and acknowledgements, and the cluster could lose writes.

  --as-new-cluster NAME       the name of the new cluster; not that of the old one
  --member ID[=ADDRESS]       a member of the new cluster and where the others reach it; repeated. Default: those of QUORATE_URL
  --key-file FILE             the keys of the backup, if it is encrypted; the new journals are encrypted with the first one
  --accept-plain              with --key-file: also reads data that was written before the journal was encrypted
`;

const GENERAL = `  --json                      JSON on standard output, one object a line
  --help                      this text; or quorate help [COMMAND]
  --version                   the version of the package

Exit codes: 0 success, 1 the command failed or found a problem, 2 wrong arguments or input.
`;

const TITLE = `quorate: operate clusters, keys, locks, transactions, jobs, streams, supervised programs and journals
`;

/** What explains a command. */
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

/** What `--help` prints: all, or what is about one command. */
export function helpOf(command = ''): string {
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
