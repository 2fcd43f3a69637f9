/** Logging helpers: a console log, a metric of log lines by level, and logging of the events of nodes and monitors. */
import { consoleArgs, toLog, type Log, type Logger, type LogLevel } from '../../core/log.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Heartbeats } from '../../detector/heartbeats/heartbeats.ts';
import type { MultiPaxosNode } from '../../paxos/multi-paxos/node.ts';
import type { RaftNode } from '../../raft/node.ts';
import type { Membership } from '../../replication/membership/membership.ts';
import { counter } from './metric.ts';
import { collector, type Collector } from './metrics.ts';

/**
 * A log that writes to `console`. All levels go to standard error, so that standard output stays free for the program,
 * for example for JSON.
 *
 * Errors are logged with their stacks and causes. A field whose name collides with the logger's level or message key is
 * prefixed with `_`.
 */
export function consoleLog(output: { error(...values: readonly unknown[]): void }): Log {
  return (level, event, fields) => output.error(...consoleArgs(`${level}: ${event}`, fields));
}

/** A {@link Log} that counts its lines. */
export type CountedLog = Log & {
  /** How many lines were written, by level. */
  status(): Readonly<Record<LogLevel, number>>;
};

/** Counts the lines of a log by level, for {@link logMetrics}. */
export function countLines(logger: Logger): CountedLog {
  const log = toLog(logger);
  const lines = { trace: 0, debug: 0, info: 0, warn: 0, error: 0, fatal: 0 };
  const counted: Log = (level, event, fields) => {
    lines[level]++;
    log(level, event, fields);
  };
  return Object.assign(counted, { status: () => ({ ...lines }) });
}

/** Collects the number of log lines by level, so that you can alert on errors without searching logs. */
export function logMetrics(log: CountedLog): Collector<ReturnType<CountedLog['status']>> {
  return collector(
    () => log.status(),
    [counter('quorate_log_lines_total', 'Lines of the log, by level.', ['level'], (lines) => Object.entries(lines))],
  );
}

/**
 * Logs the events of a Raft or Multi-Paxos node: `logEvents(member.node, log)`. It does not handle the event `failed`:
 * on that event, your program must exit or open the node again.
 *
 * Given a `Membership` or `Heartbeats`, it logs which members join, fail or restart.
 */
export function logEvents<Result>(
  node: Pick<RaftNode<Result>, 'on'> | Pick<MultiPaxosNode<Result>, 'on'>,
  logger: Logger,
): void;
/** Logs the events of a Zab or primary-backup node. */
export function logEvents(
  node: { on(event: 'leader', listener: (leader: NodeId | null) => void): unknown },
  logger: Logger,
): void;
/**
 * Logs the changes of members or peers that a `Membership` or `Heartbeats` reports. It leaves errors and conflicts to
 * your listeners and `onError`. `Heartbeats` with the option `log` write the same lines already.
 */
export function logEvents(
  source: Pick<Membership, 'on' | 'locate'> | Pick<Heartbeats, 'on' | 'beatTo'>,
  logger: Logger,
): void;
export function logEvents(node: object, logger: Logger): void {
  const log = toLog(logger);
  if ('beatTo' in node) return logHeartbeats(node as Heartbeats, log);
  if ('locate' in node) return logMembers(node as Membership, log);
  const events = node as Pick<RaftNode, 'on'>; // all node types have these events
  events.on('leader', (leader) => log(leader === null ? 'warn' : 'info', 'leader changed', { leader }));
  events.on('snapshotFailed', (error) => log('warn', 'snapshot failed', { error }));
  events.on('tooLarge', (entry) => log('warn', 'entry too large for a member', { ...entry }));
  events.on('installed', (index) => log('info', 'snapshot of another member installed', { index }));
}

function logHeartbeats(heartbeats: Heartbeats, log: Log): void {
  heartbeats.on('trusted', ({ peer, run }) => log('info', 'peer trusted', { peer, run }));
  heartbeats.on('suspected', ({ peer, run, reason }) => log('warn', 'peer suspected', { peer, run, reason }));
  heartbeats.on('restarted', ({ peer, run, previous }) => log('info', 'peer restarted', { peer, run, previous }));
  heartbeats.on('stopped', ({ peer, run }) => log('info', 'peer stopped', { peer, run }));
  heartbeats.on('paused', ({ ms }) => log('warn', 'process paused', { ms }));
}

/** Metadata is not logged, because it is the user's data. */
function logMembers(membership: Membership, log: Log): void {
  for (const event of ['joined', 'suspected', 'recovered', 'failed', 'left', 'restarted', 'updated'] as const) {
    const level = event === 'suspected' || event === 'failed' ? 'warn' : 'info';
    membership.on(event, ({ name, address, run }) => log(level, `member ${event}`, { member: name, address, run }));
  }
}
