import type { DeadLetter } from '../../../services/stream/groups/dead-letters.ts';
import type { GroupStatus } from '../../../services/stream/groups/group.ts';
import { isTrimmed, lacksConsumer, type StreamCounts } from '../../../services/stream/operate.ts';
import type { StreamRecord } from '../../../services/stream/record.ts';
import { escapeControls } from '../terminal.ts';
import { truncateCell, table, timeText } from '../text.ts';

const textOf = (value: string | number | null): string => String(value ?? '');

/** Formats streams and their sizes as a table. */
export function streamsText(streams: readonly StreamCounts[]): string {
  if (streams.length === 0) return 'there are no streams\n';
  const rows = streams.map(({ name, partitions, records, bytes, groups, maxBytes, maxAgeMs, versioned }) => [
    ...[name, partitions, records, bytes, groups.length, maxBytes].map(textOf),
    maxAgeMs === null ? '' : `${maxAgeMs / 1000} s`,
    versioned ? 'versioned' : '',
  ]);
  return table([['stream', 'partitions', 'records', 'bytes', 'groups', 'max bytes', 'max age', ''], ...rows]);
}

/** Formats a stream's partitions as a table. */
export function boundsText({ bounds }: StreamCounts): string {
  const rows = bounds.map(({ start, end, bytes }, partition) => [partition, start, end, bytes].map(textOf));
  return table([['partition', 'start', 'end', 'bytes'], ...rows]);
}

/** Formats consumer groups and their lag as a table. */
export function groupsText(groups: readonly GroupStatus[]): string {
  if (groups.length === 0) return 'there are no groups\n';
  const rows = groups.map((status) => [
    ...[status.stream, status.group, status.members.length, status.lag, status.dead].map(textOf),
    [status.isPaused && 'paused', isTrimmed(status) && 'trimmed', status.stuck && 'stuck'].filter(Boolean).join(', '),
  ]);
  return table([['stream', 'group', 'consumers', 'lag', 'dead', ''], ...rows]);
}

/** Formats a consumer group and its partitions. */
export function groupText(status: GroupStatus): string {
  const rows = status.partitions.map((entry) =>
    [entry.partition, entry.offset, entry.end, entry.lag, entry.owner, entry.isTrimmed ? 'trimmed' : ''].map(textOf),
  );
  const stuck = problemsText(stuckProblemsOf(status));
  return `${groupsText([status])}\n${table([['partition', 'offset', 'end', 'lag', 'owner', ''], ...rows])}${stuck && `\n${stuck}`}`;
}

/** A reason why a group makes no progress. */
interface GroupProblem {
  readonly stream: string;
  readonly group: string;
  readonly reason: 'stuck' | 'trimmed' | 'no-consumer';
  readonly message: string;
}

function stuckProblemsOf({ stream, group, stuck = [] }: GroupStatus): GroupProblem[] {
  return stuck.map((record) => {
    const { id, partition, offset, attempts, since, error, canSkip } = record;
    const problem = `the record ${id} at ${partition}.${offset} has failed ${attempts} times since ${timeText(since)}`;
    const skip = canSkip ? `, or run quorate stream skip ${stream} ${group} ${partition} ${offset}` : '';
    return { stream, group, reason: 'stuck', message: `${problem}: ${error}; fix the handler${skip}`, ...record };
  });
}

/** Lists the problems that `quorate stream check` reports. A paused group is not expected to make progress. */
export function problemsOf(status: GroupStatus): GroupProblem[] {
  const { stream, group } = status;
  const problems = status.isPaused ? [] : stuckProblemsOf(status);
  if (isTrimmed(status))
    problems.push({ stream, group, reason: 'trimmed', message: 'retention removed unhandled records; seek to start' });
  if (lacksConsumer(status))
    problems.push({ stream, group, reason: 'no-consumer', message: 'it is behind and has no consumer; start one' });
  return problems;
}

/** Formats problems, one on each line. */
export function problemsText(problems: readonly GroupProblem[]): string {
  return problems.map(({ stream, group, message }) => `${group} of ${stream}: ${escapeControls(message)}\n`).join('');
}

/** Formats a record as a tab-separated line. Columns cannot be aligned, since more records may follow. */
export function recordText({ time, partition, offset, key, data, json }: StreamRecord): string {
  return `${[timeText(time), `${partition}.${offset}`, key ?? '', json ?? JSON.stringify(data)].map(escapeControls).join('\t')}\n`;
}

/** Formats dead letters as a table. */
export function deadText(letters: readonly DeadLetter[]): string {
  if (letters.length === 0) return 'there are no dead letters\n';
  const rows = letters.map(({ id, key, partition, offset, attempts, deadAt, data, json, error }) =>
    [
      id,
      key,
      `${partition}.${offset}`,
      attempts,
      timeText(deadAt),
      truncateCell(json ?? JSON.stringify(data)),
      truncateCell(error),
    ].map(textOf),
  );
  return table([['id', 'key', 'at', 'attempts', 'dead since', 'data', 'error'], ...rows]);
}
