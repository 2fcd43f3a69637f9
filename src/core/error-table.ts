/**
 * The table of all error codes. Each code maps to an `ErrorMeaning`, which says whether a retry can help, which side is
 * at fault, and which gRPC or HTTP status to use.
 */
import type { Outcome } from './errors.ts';

/** The kinds of errors. The guide to errors explains each, and lists its codes. */
export type ErrorKind =
  | 'not-taken'
  | 'no-answer'
  | 'busy'
  | 'not-yet'
  | 'limited'
  | 'wrong-call'
  | 'refused'
  | 'outdated'
  | 'no-access'
  | 'stopped'
  | 'broken'
  | 'other';

/** What an error means to a program that must decide what to do next. */
export interface ErrorMeaning {
  /** The kind of the error. `other` is also the kind of errors that the table does not know. */
  readonly kind: ErrorKind;
  /** What is known of the effect of the call. */
  readonly outcome: Outcome;
  /** `temporary`: the same call may succeed later. `final`: it will fail again. `unsure`: neither is known. */
  readonly duration: 'temporary' | 'final' | 'unsure';
  /** Which side is at fault. Only `server` counts against the health of a server. */
  readonly fault: 'caller' | 'server' | 'neither';
  /** The gRPC status, such as 14 for `UNAVAILABLE`. */
  readonly grpc: number;
  /** The HTTP status, if the code has one of its own. See {@link httpStatusOf}. */
  readonly http?: number;
  /** The HTTP status in the API of `quorate/inspect`, if the code has one of its own there. */
  readonly inspection?: number;
  /** The exit code of the command `quorate`, if it is not 1. */
  readonly exit?: number;
}

const defineKind = (
  kind: ErrorKind,
  outcome: Outcome,
  duration: ErrorMeaning['duration'],
  fault: ErrorMeaning['fault'],
  grpc: number,
): ErrorMeaning => ({ kind, outcome, duration, fault, grpc });

// `npm run docs:errors` writes docs/guide/errors.md from the comments on the kinds and on the rows.

/** No server accepted the call, so it is safe to send it to another one. */
const NOT_TAKEN = /* @__PURE__ */ defineKind('not-taken', 'failed', 'temporary', 'server', 14);
/** The server did not respond. It may have done the work. */
const NO_ANSWER = /* @__PURE__ */ defineKind('no-answer', 'unknown', 'temporary', 'server', 14);
/** The server is responding, but cannot handle the call right now. */
const BUSY = /* @__PURE__ */ defineKind('busy', 'failed', 'temporary', 'server', 14);
/** Something else must finish first, such as an election. */
const NOT_YET = /* @__PURE__ */ defineKind('not-yet', 'failed', 'temporary', 'neither', 14);
/** A policy, such as a rate limit, refused the call. */
const LIMITED = /* @__PURE__ */ defineKind('limited', 'failed', 'temporary', 'neither', 8);
/** The call, or the program that makes it, is wrong. */
const WRONG_CALL = /* @__PURE__ */ defineKind('wrong-call', 'failed', 'final', 'caller', 3);
/** The call is valid, but was rejected. */
const REFUSED = /* @__PURE__ */ defineKind('refused', 'failed', 'final', 'neither', 9);
/** The caller's data, lock or session is out of date. Refresh it, then call again. */
const OUTDATED = /* @__PURE__ */ defineKind('outdated', 'failed', 'unsure', 'neither', 10);
/** The credentials are missing or wrong. A retry may succeed once they are renewed. */
const NO_ACCESS = /* @__PURE__ */ defineKind('no-access', 'failed', 'unsure', 'caller', 16);
/** The handle was closed, or the call was cancelled. */
const STOPPED = /* @__PURE__ */ defineKind('stopped', 'failed', 'unsure', 'neither', 1);
/** The server, its data or its setup needs repair. */
const BROKEN = /* @__PURE__ */ defineKind('broken', 'failed', 'unsure', 'server', 13);
/** The code alone does not say what to do. Read the message and the `cause`. */
export const OTHER = /* @__PURE__ */ defineKind('other', 'failed', 'unsure', 'neither', 2);

const withUnknownOutcome = (kind: ErrorMeaning): ErrorMeaning => ({ ...kind, outcome: 'unknown' });

/** Wraps the table in a pure call, so that it is tree-shaken from programs that do not use it. */
const tableOf = <Code extends string>(rows: () => Record<Code, ErrorMeaning>): Readonly<Record<Code, ErrorMeaning>> =>
  rows();

/** Every code of this library, with its usual outcome. Statuses must not change once they are released. */
export const ERRORS = /* @__PURE__ */ tableOf(() => ({
  // ## General
  closed: STOPPED, // The handle was closed before or during the call. Open a new one.
  conflict: OUTDATED, // Another writer changed the value first. Read it again before you retry.
  'invalid-option': { ...WRONG_CALL, inspection: 400, exit: 2 }, // An option or argument is wrong. The message names it.
  malformed: { ...WRONG_CALL, http: 400, inspection: 400 }, // Received data has the wrong format. Check its sender.
  'missing-package': WRONG_CALL, // An optional package did not load. Install the one that the message names.
  'not-encodable': WRONG_CALL, // The codec cannot encode the value. Pass plain data.
  'not-found': { ...REFUSED, grpc: 5, http: 404, inspection: 404 }, // The requested item does not exist. Check the name.
  'not-supported': { ...REFUSED, grpc: 12, http: 501 }, // The server or engine does not support this operation.
  overloaded: { ...BUSY, grpc: 8, http: 503, inspection: 503 }, // A queue or table is full. Try again later.
  timeout: { ...NO_ANSWER, grpc: 4, http: 504, inspection: 504 }, // No response arrived in time. Check `cause`.
  'too-large': { ...WRONG_CALL, http: 413 }, // A value or message exceeds a limit. Split it, or raise the limit.
  unauthorized: { ...NO_ACCESS, inspection: 401 }, // The server rejected the credentials. Check them and their permissions.
  unavailable: { ...NO_ANSWER, http: 503 }, // The server is unreachable or cannot respond. Try again later.
  'unknown-format': BROKEN, // A newer version wrote this data. Upgrade.
  'unknown-option': { ...WRONG_CALL, exit: 2 }, // An option name is not recognized. Check its spelling.

  // ## Values, ids and settings
  'clock-offset': OTHER, // A timestamp is too far ahead of this clock. Synchronize the clocks.
  'epoch-conflict': BROKEN, // Two different shard maps have the same epoch. Let only one process change the map.
  exhausted: REFUSED, // The generator has no ids left. Use a gpid with another nonce.
  'invalid-config': WRONG_CALL, // The settings are invalid. Correct those that the message lists.
  'no-strategy': REFUSED, // No quorum strategy meets the limits. Relax them.
  'quorum-not-reached': withUnknownOutcome(OTHER), // Too few members agreed. The message gives each member's reason.
  'quorums-disjoint': WRONG_CALL, // Two quorums have no member in common. Make them larger.
  'quorums-too-complex': REFUSED, // The quorum system takes too long to analyze. Simplify it.
  'quorums-too-many': REFUSED, // There are too many quorums to list. Use fewer members.
  'stale-epoch': OUTDATED, // The sender's shard map is out of date. Fetch the new one and retry.
  'unknown-epoch': OUTDATED, // This node has an old shard map. It must fetch the new one.

  // ## Transports and requests
  'address-in-use': OTHER, // Another process listens on this address. Stop it, or choose another address.
  'address-unavailable': OTHER, // This process cannot listen on this address. Choose an address of this machine.
  'address-unresolved': NOT_TAKEN, // A peer's host name did not resolve to a usable address. Check the name and DNS.
  'channel-in-use': WRONG_CALL, // The channel already has a listener. Close it, or use another `group`.
  'connection-lost': NO_ANSWER, // The connection closed before the response arrived. Retry only if the call is idempotent.
  'connection-refused': NOT_TAKEN, // One side refused the connection. `reason` says why.
  'dial-failed': NOT_TAKEN, // A connection to a peer failed. Check that the peer runs at that address.
  internal: { ...withUnknownOutcome(BROKEN), http: 500 }, // The handler threw. The server's `onError` gets the reason.
  'not-served': NOT_TAKEN, // The peer has no handler for this yet. Try another peer, or retry later.
  'reply-dropped': withUnknownOutcome(BROKEN), // The handler ran, but its response could not be sent. See `details.reason`.
  'same-id': BROKEN, // Two processes have the same id. Give each a unique id.
  'server-not-owned': WRONG_CALL, // The transport did not create this HTTP server. Change the server directly.
  'too-many-channels': WRONG_CALL, // The transport has too many channels. Close those that are not needed.
  unreachable: NOT_TAKEN, // There is no connection to the peer. The transport's `status().peers` says why.

  // ## Journals
  'checkpoint-replaced': OUTDATED, // A newer checkpoint replaced the one being read. Read that one.
  'checkpoint-under-way': NOT_YET, // The group is already writing a checkpoint. Wait until it finishes.
  'journal-backup': REFUSED, // The directory is a backup. Restore it as a new cluster.
  'journal-corrupt': BROKEN, // Stored bytes are damaged. Replace the member, or restore a backup.
  'journal-damaged': BROKEN, // An encrypted record failed its integrity check. Replace the member, or restore a backup.
  'journal-directory': { ...BROKEN, exit: 2 }, // The directory cannot be used. Check the path.
  'journal-diverged': BROKEN, // The leader lacks entries that this member committed. Keep a copy of the member's directory, and let it rejoin.
  'journal-failed': withUnknownOutcome(BROKEN), // A write or sync failed. Check the disk, then open the journal again.
  'journal-full': withUnknownOutcome(BROKEN), // The disk is full. Free some space, then reopen the journal.
  'journal-inconsistent': BROKEN, // The records contradict each other. Replace the member.
  'journal-key': BROKEN, // The key of an encrypted journal is missing or wrong. Pass it in `keys`.
  'journal-locked': OTHER, // Another open journal holds the directory. Close it, or use another directory.
  'journal-lost': BROKEN, // This member no longer has the journal that it joined with. Let it rejoin with an empty journal.
  'journal-mismatch': { ...BROKEN, exit: 2 }, // The journal belongs to another member, cluster or version. Check the directory.
  'journal-missing-file': BROKEN, // A journal file is missing. Replace the member, or restore a backup.
  'journal-permission': { ...BROKEN, exit: 2 }, // The operating system denied access. Check the owner, the mode and the mount.
  'journal-plain': BROKEN, // An encrypted journal has a record that is not encrypted. See the storage guide.
  'journal-read': BROKEN, // A read failed. Check the disk, then read again.
  'journal-reverted': BROKEN, // A member restarted without entries that it had acknowledged. Let it rejoin with an empty journal.
  'journal-stalled': withUnknownOutcome(BROKEN), // A disk operation timed out. Check the disk.

  // ## Health, balancing and HTTP
  'dns-failed': NOT_TAKEN, // DNS returned no servers for the name. Check the name and its records.
  'endpoints-refused': OTHER, // A server list was empty or invalid, so it was ignored. Check its source.
  'health-check-failed': BUSY, // A server failed its health check. The message says how.
  'heartbeats-failed': BROKEN, // Heartbeats stopped after an error. Check `cause`, then reopen them.
  'layer-order': WRONG_CALL, // The layers of a balancer are in the wrong order. Swap them.
  'no-answer': NO_ANSWER, // No server responded to the request. `attempts` says why each attempt failed.
  'no-node': NOT_TAKEN, // The balancer has no healthy server. Add one, or try again later.
  'no-server': NOT_TAKEN, // No HTTP server is available for the request. The message gives the reason for each server.
  'rolling-restart-failed': OTHER, // A step of a rolling restart failed. Repair that server, then continue.
  'session-unavailable': BUSY, // The server of a sticky session is down or full. Wait, or begin a new session.
  'unattainable-quality': REFUSED, // No failure detector meets these requirements on this network. Relax them.

  // ## Limits and caches
  'circuit-open': { ...LIMITED, grpc: 14 }, // The circuit breaker is open. Wait for `retryAfterMs`.
  'limit-unavailable': { ...LIMITED, grpc: 14 }, // The store behind a shared rate limit is not responding. Check the store.
  'load-failed': OTHER, // The owner of a cached key could not load it. Its `onError` gets the reason.
  'policy-order': WRONG_CALL, // The policies are wrapped in the wrong order. The message has the right one.
  'rate-limited': { ...LIMITED, http: 429 }, // The rate limit was exceeded. Wait for `retryAfterMs`.
  'switched-off': { ...LIMITED, grpc: 14 }, // The feature is switched off. Use its fallback.
  throttled: LIMITED, // The server is rejecting many calls, so the client did not send this one. Try again later.

  // ## RPC
  'already-exists': { ...REFUSED, grpc: 6 }, // For your handlers: the item to create already exists.
  'already-served': WRONG_CALL, // The transport already has an RPC server. Pass all services to that server.
  cancelled: withUnknownOutcome(STOPPED), // The caller cancelled the call. Stop the work.
  'data-loss': { ...withUnknownOutcome(BROKEN), grpc: 15 }, // A gRPC server has lost or damaged data. Repair it.
  'dependency-failed': { ...withUnknownOutcome(OTHER), http: 502 }, // A call that the handler made failed. See `details.code`.
  draining: { ...NOT_TAKEN, http: 503 }, // The server is shutting down. Call another one.
  'failed-precondition': REFUSED, // For your handlers: the state does not allow the call. Change it first.
  'invalid-input': { ...WRONG_CALL, http: 400 }, // The input does not match the schema. Correct it.
  'invalid-middleware': WRONG_CALL, // A middleware passed on a different context. Pass on the one that it received.
  'invalid-output': withUnknownOutcome(OTHER), // The output does not match the schema. Compare the contracts of both sides.
  'key-reused': WRONG_CALL, // The idempotency key was already used with a different input. Use a new key.
  'method-not-allowed': { ...WRONG_CALL, http: 405 }, // The HTTP method is wrong. Use POST.
  'not-rpc': withUnknownOutcome(OTHER), // The response did not come from an RPC server. Check the URL and any proxies.
  'out-of-range': { ...REFUSED, grpc: 11 }, // For your handlers: the call asks for something outside the valid range.
  'permission-denied': { ...REFUSED, grpc: 7, http: 403 }, // For your handlers: the caller may not do this.
  unauthenticated: { ...NO_ACCESS, http: 401 }, // The server cannot identify the caller. Send valid credentials.
  'unknown-method': { ...BUSY, grpc: 12, http: 404 }, // This server does not have the method. Check the name, or upgrade the server.
  'unsupported-type': { ...WRONG_CALL, http: 415 }, // The server does not support this content type. Use one of its codecs.

  // ## Replicated logs and registers
  'ballots-exhausted': withUnknownOutcome(BROKEN), // A member sent the highest possible ballot. Check who can connect.
  'change-in-progress': NOT_YET, // Another membership change is in progress. Wait until it finishes.
  'change-rejected': REFUSED, // The register's update function rejected the change. The message says why.
  empty: REFUSED, // The journal is empty, so it cannot bootstrap a cluster. Check the directory.
  'invalid-change': WRONG_CALL, // The new member list is invalid. List each member once, and include at least one voter.
  'invariant-broken': withUnknownOutcome(BROKEN), // A bug stopped the node. Keep a copy of its journal, restart it, and report the message.
  'leadership-ended': OUTDATED, // This node is no longer the primary. Discard unconfirmed results, and call `lead` again.
  'leadership-open': REFUSED, // The leader accepts no other commands while `lead()` is open. Use its `send`, or close it.
  'member-running': OTHER, // A member with this name is still running. Stop it before another process rejoins under its name.
  'no-live-majority': OTHER, // The change would leave too few live voters. Start or remove the dead ones first, or pass `force`.
  'no-successor': OTHER, // No voter can take over leadership. Choose one that is running, or start one.
  'node-failed': NO_ANSWER, // The node stopped after an error. Try another member, and check `cause`.
  'not-leader': NOT_YET, // This node is not the leader. Send the call to `leader`, or retry after the election.
  'not-promoted': OTHER, // This backup cannot become the primary now. The message says why, and what to do.
  'not-raft': REFUSED, // The journal was not written by Raft, Zab or primary-backup. Check the directory and the group.
  'not-ready': BUSY, // The node did not become ready in time. `problems` says why.
  'proposal-lost': withUnknownOutcome(NOT_YET), // The proposal may or may not have been committed. Use a session to retry it safely.
  replaced: NOT_YET, // A new leader dropped the proposal. Propose it again.
  'snapshot-abandoned': OUTDATED, // The snapshot became obsolete before it was finished. A later one replaces it.
  'state-machine': BROKEN, // Your state machine threw or returned a wrong value. Fix it, then restart.
  superseded: withUnknownOutcome(OUTDATED), // The result of this change is no longer kept. Read the register.
  'too-many-registers': withUnknownOutcome(REFUSED), // The maximum number of registers has been reached. Delete some.
  'transfer-timeout': withUnknownOutcome(NOT_YET), // No new leader appeared in time. Check which node is the leader now.
  transferring: NOT_YET, // A leadership transfer is in progress. Try again in a moment.
  'writes-lost': BROKEN, // A failover lost commands that an asynchronous primary had acknowledged. Resend them, or make writes wait for backups.

  // ## Sessions and replicated state
  'already-answered': withUnknownOutcome(REFUSED), // Another client uses the same session. Give each its own.
  'async-function': WRONG_CALL, // A state's function is async. Make it synchronous.
  'command-rejected': REFUSED, // The state machine's `checkCommand` rejected the command. The server's `onError` has the reason.
  'command-unavailable': REFUSED, // Some member runs a version without this command. Upgrade that member, then call again.
  'function-failed': OTHER, // A state's function threw. Check `cause`.
  'no-batches': REFUSED, // The member accepts only one command per request. Clients adapt automatically.
  'migration-failed': REFUSED, // A state's `migrate` or `revert` threw, so nothing changed. Fix it, then restart.
  'not-deterministic': BROKEN, // The same step had different results. Do not use clocks, random numbers or outside data in it.
  'read-only': { ...WRONG_CALL, inspection: 403 }, // A read-only call tried to write. Use a command (state), a write (database), or `token` (inspection).
  'result-not-kept': withUnknownOutcome(REFUSED), // The command was applied, but its result was not kept. Read the state.
  'session-expired': withUnknownOutcome(OUTDATED), // The session is no longer open. Read the state, then open a new one.
  'session-in-use': WRONG_CALL, // The session id was already used. Give each session a unique id.
  'too-many-sessions': OTHER, // All sessions are in use. Close some, or raise `maxSessions`.
  'too-many-watches': REFUSED, // The `maxWatches` limit has been reached. Close some watches, or raise the limit.
  'too-slow': BROKEN, // A command ran for too long to be committed. Split it, or raise the timeouts.
  'unknown-collection': BROKEN, // The stored state has a collection that this program lacks. Declare it.
  'version-differs': REFUSED, // The data and this program have different versions. Run the version that the message names.
  'unknown-command': { ...REFUSED, inspection: 404 }, // There is no such command here. Check the name, or upgrade.
  'unknown-function': REFUSED, // This member has no such function. Check the name, or upgrade.
  'unknown-rules': BROKEN, // The log uses session rules of a newer version. Upgrade.

  // ## Membership, CRDTs and session tokens
  'membership-failed': BROKEN, // Gossip membership stopped after an error. Check `cause`, then reopen it.
  'values-lost': BROKEN, // Broadcast values will not arrive. Fetch them elsewhere, or raise `giveUpAfterMs`.
  'no-secret': WRONG_CALL, // A group without a secret has no key to rotate. Restart it with one.
  'no-seed': NOT_TAKEN, // No seed node responded in time. Start one, or check the addresses.
  overflow: REFUSED, // The counter would overflow. Use another key.
  'query-failed': OTHER, // A query handler failed. Check `cause`.
  'replica-behind': BUSY, // The replica lacks writes that the session has seen. Try another replica.
  'token-too-large': withUnknownOutcome(REFUSED), // The session token outgrew its limit. Begin a new session.
  'too-deep': WRONG_CALL, // Maps are nested too deeply. Join several keys into one.

  // ## Coordination
  'already-split': WRONG_CALL, // The task was already split into subtasks. Call `gather()` for their results.
  compacted: { ...OUTDATED, grpc: 11 }, // The revision has been compacted. Read the current one.
  'duplicate-key': WRONG_CALL, // A transaction writes one key twice. Write it once.
  'foreign-token': WRONG_CALL, // The fencing token is from another engine. Use one engine for a resource.
  'future-revision': { ...OUTDATED, grpc: 11 }, // The revision does not exist yet. Read the current one.
  'invalid-key': { ...WRONG_CALL, exit: 2 }, // The store cannot hold this key. The message says what is allowed.
  'lease-exists': REFUSED, // A lease with this id already exists. Choose another id.
  'no-fencing': REFUSED, // The engine does not issue fencing tokens. Use another engine, or do without them.
  'no-such-key': WRONG_CALL, // A write tried to keep the value or lease of a key that does not exist. Create the key first.
  'not-held': OUTDATED, // The lock is no longer held, and nothing was written. Acquire it again.
  'session-lost': { ...OUTDATED, grpc: 5 }, // The session has ended, and everything that it held was released. Open a new one.
  'stale-token': OUTDATED, // The fencing token is stale: a later lock holder has written. Acquire the lock again.
  'store-full': { ...BROKEN, grpc: 8 }, // The store reached its size limit. Delete keys.
  'task-failed': REFUSED, // The task failed permanently. The message includes its last error.
  'went-back': BROKEN, // The store has lost writes, as after a restore. Fencing tokens and ids may repeat. For `IdBlocks`, pass a higher `first`.
  'wrong-server': BROKEN, // A different kind of server answers at this address. Check the address and the port.

  // ## Transactions
  'aborted-by-operator': REFUSED, // An operator aborted the transaction. The message has the reason.
  'branch-busy': NOT_YET, // The branch is still running. Try again later.
  'branch-committed': REFUSED, // The branch has committed, and cannot be cancelled. Compensate for it manually.
  'branch-ended': REFUSED, // The branch was cancelled or has ended. Begin another transaction.
  'branch-lost': REFUSED, // The database no longer has the branch. Compare the data of all branches.
  'branch-prepared': withUnknownOutcome(REFUSED), // The branch is already prepared, and cannot run again. Begin another transaction.
  'checked-too-early': REFUSED, // A check discarded the half message before its transaction began. Send it with a new id, or raise `checkAfterMs`.
  'commit-pending': OTHER, // This node is already committing that transaction. Wait for the first call.
  'commit-unknown': withUnknownOutcome(OTHER), // The connection was lost during COMMIT, or no node has a record of it. Check whether the data was written before you retry.
  'database-unavailable': OTHER, // There is no connection to the database. `cause` says why.
  decided: REFUSED, // The decision to commit or abort has already been made. Retry the transaction, or settle it manually.
  'decision-log-missing': withUnknownOutcome(BROKEN), // An open transaction needs its decision log. Restore the `decisions` option.
  ended: REFUSED, // The transaction has ended, so there is nothing to retry.
  failed: withUnknownOutcome(OTHER), // A step threw an error without a code before a restart. The message is kept.
  final: REFUSED, // A step or job threw `FinalError`. The transaction aborts, or the job is dead.
  'id-reused': WRONG_CALL, // The id belongs to a transaction with another name or input. Use a new id.
  interrupted: STOPPED, // The coordinator or the transaction is stopping. Stop the step's work.
  'lock-timeout': REFUSED, // The branch waited too long for a lock. Begin another transaction.
  'missing-table': REFUSED, // A table or column is missing. Create it as the message says.
  'needs-attention': withUnknownOutcome(OTHER), // The transaction is stuck. An operator must retry or settle it.
  'no-permission': REFUSED, // The database user lacks a permission. Grant it.
  'not-in-doubt': REFUSED, // The transaction is not in doubt here. Check the id and the node.
  'not-prepared': REFUSED, // The database has no such prepared branch. `prepared()` lists them.
  'not-received': withUnknownOutcome(BUSY), // The receiver responded with an error status or a redirect. The request is retried.
  'prepare-disabled': REFUSED, // Prepared transactions are disabled in PostgreSQL. Raise `max_prepared_transactions`.
  'relay-conflict': WRONG_CALL, // Two relays of the same outbox have different destinations. Keep one, and fan out through a stream.
  'row-changed': REFUSED, // Another writer changed a row that must be rolled back. Repair it manually.
  settled: REFUSED, // The transaction was already settled manually. The message says how.
  'table-in-use': OTHER, // Open transactions have changed the table. Try again when they have ended.
  'time-limit': { ...OTHER, grpc: 4 }, // The transaction timed out. The message names the steps.
  'transaction-aborted': { ...REFUSED, grpc: 10 }, // The transaction was rolled back. `cause` and `step` say why. The outcome is unknown if a step without a compensation may have happened.
  'transaction-over': WRONG_CALL, // A statement was issued after its transaction ended. Await all statements.
  undecided: REFUSED, // The transaction is still open. Abort it, or let it continue.
  'undo-refused': REFUSED, // The database refused to restore a row. Repair it manually.
  'unknown-transaction': { ...REFUSED, grpc: 5 }, // There is no such transaction. It may have been deleted.

  // ## Database replicas
  'no-primary': NOT_TAKEN, // No server accepts writes, or several do. The message says which.
  'wrong-cluster': REFUSED, // A session token or a member belongs to another cluster. Begin a new session, or check the member.

  // ## Jobs
  'job-failed': withUnknownOutcome(REFUSED), // The job is dead, or its result was not kept. `cause` has the error.
  'lease-lost': withUnknownOutcome(OUTDATED), // The job's lease was lost, so another worker may be running it. Stop the work; the message says why.
  'queue-full': { ...OTHER, grpc: 8 }, // The queue has `maxJobs` unfinished jobs. Add workers, or try later.
  'slot-missed': OTHER, // Scheduled runs were missed because no replica could start them. See the schedule's `missed` option.
  'slot-skipped': OTHER, // A scheduled run was skipped because earlier runs had not finished. Check the workers, or change `overlap`.

  // ## Streams and shards
  'call-cycle': WRONG_CALL, // Entities call each other in a cycle, and would wait forever. Pass the data as an argument or a result.
  erased: REFUSED, // The records of this key were erased, and no more can be added. Use another key.
  'foreign-position': { ...WRONG_CALL, exit: 2 }, // The position belongs to another stream, or to a deleted one. Read from the start.
  'layout-differs': WRONG_CALL, // Partitions, shards or `versioned` differ from what is stored. Use the stored values, or another name.
  'not-owner': NOT_TAKEN, // This process does not own the key's shard. Look up its owner again.
  'open-failed': BROKEN, // An entity's `open` threw, so the call did not run. The owner's `onError` gets the reason.
  'shard-moved': withUnknownOutcome(OUTDATED), // The owner lost the shard during the call. Retry only if the call is idempotent.
  'stream-deleted': OUTDATED, // The stream was deleted, and its positions with it. The next call creates a new one.
  'stream-full': { ...OTHER, grpc: 8 }, // The stream or its engine is full. Raise the limit, or remove records.
  trimmed: { ...REFUSED, grpc: 11 }, // Retention removed records that were not read. Read from the start, or seek.

  // ## Inspection and supervisor
  'agent-running': OTHER, // Another agent uses the directory. Stop it, or use another directory.
  'cannot-start': BROKEN, // The program cannot be started. Check its command and folder.
  'change-undone': BROKEN, // A change to program options was rolled back. Correct the options, and reload.
  'cross-site': { ...WRONG_CALL, inspection: 403 }, // A cross-site request tried to run a command. Use the server's own page.
  'in-fleet': REFUSED, // The agent is managed by a fleet. Deploy through the fleet.
  learner: OTHER, // The member is a learner, so it is not ready. Promote it.
  'no-agent': OTHER, // No agent uses the directory. Start one.
  'no-fleet': WRONG_CALL, // The command needs `fleet` in the configuration file. Add it.
  'no-rollout': REFUSED, // No upgrade is in progress. To roll back, deploy the previous version.
  'no-such-version': REFUSED, // The version has no folder, or its download failed. Install it, or correct its source.
  'no-versions': REFUSED, // No version is set up. Set one in the configuration or the plan.
  'not-json': { ...WRONG_CALL, inspection: 415 }, // The arguments are not JSON. Set `Content-Type: application/json`.
  opening: { ...NOT_YET, inspection: 503 }, // The part is still starting. Try again in a moment.
  'gate-failed': BROKEN, // The upgrade's gate gave no verdict. Check `cause`.
  'program-failed': BROKEN, // The program is in a crash loop. Check its output.
  'rollout-running': OTHER, // Another upgrade is in progress. Wait for it, or roll it back.
  'state-damaged': BROKEN, // A file of the agent or a key of its fleet is damaged. Remove the one that the message names.
  'unknown-request': REFUSED, // The agent is older than this command. Upgrade it.
  'unsupported-platform': REFUSED, // The agent needs Linux.
  'wrong-host': { ...WRONG_CALL, inspection: 403 }, // The server does not accept this host name. Add it to `hosts`.
  'wrong-method': { ...WRONG_CALL, inspection: 405 }, // The HTTP method is wrong. Commands take POST.

  // ## Testing
  'does-not-rest': WRONG_CALL, // A machine keeps producing effects. `take()` must eventually return `NOTHING`.
  'not-conformant': REFUSED, // An implementation failed a conformance case. The message says how.
  'not-plain-data': WRONG_CALL, // A state or message is not plain data. The message names the value.
  'not-symmetric': WRONG_CALL, // The model is not symmetric as declared. Remove the symmetry.
  'simulation-failed': REFUSED, // A simulated run broke an invariant. Replay its seed.
}));

/**
 * The codes of this library's errors. The guide to errors says what each means.
 *
 * @useDeclaredType
 */
export type ErrorCode = keyof typeof ERRORS;
