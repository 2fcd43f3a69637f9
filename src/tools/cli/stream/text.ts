import type { DeadLetter } from '../../../services/stream/groups/dead-letters.js';
import type { GroupStatus } from '../../../services/stream/groups/group.js';
import { isTrimmed, type StreamCounts } from '../../../services/stream/operate.js';
import type { StreamRecord } from '../../../services/stream/record.js';
import { asText } from '../terminal.js';
import { cell, table, timeText } from '../text.js';

const textOf = (value: string | number | null): string => String(value ?? '');

/** Streams with their sizes, for people. */
export function streamsText(streams: readonly StreamCounts[]): string {
  if (streams.length === 0) return 'there are no streams\n';
  const rows = streams.map(({ name, partitions, records, bytes, groups, maxBytes, maxAgeMs, versioned }) => [
    ...[name, partitions, records, bytes, groups.length, maxBytes].map(textOf),
    maxAgeMs === null ? '' : `${maxAgeMs / 1000} s`,
    versioned ? 'versioned' : '',
  ]);
  return table([['stream', 'partitions', 'records', 'bytes', 'groups', 'max bytes', 'max age', ''], ...rows]);
}

/** The partitions of a stream, for people. */
export function boundsText({ bounds }: StreamCounts): string {
  const rows = bounds.map(({ start, end, bytes }, partition) => [partition, start, end, bytes].map(textOf));
  return table([['partition', 'start', 'end', 'bytes'], ...rows]);
}

/** Groups with their lag, for people. */
export function groupsText(groups: readonly GroupStatus[]): string {
  if (groups.length === 0) return 'there are no groups\n';
  const rows = groups.map((one) => [
    ...[one.stream, one.group, one.members.length, one.lag, one.dead].map(textOf),
    [one.isPaused && 'paused', isTrimmed(one) && 'trimmed'].filter(Boolean).join(', '),
  ]);
  return table([['stream', 'group', 'consumers', 'lag', 'dead', ''], ...rows]);
}

/** A group with its partitions, for people. */
export function groupText(status: GroupStatus): string {
  const rows = status.partitions.map((one) =>
    [one.partition, one.offset, one.end, one.lag, one.owner, one.isTrimmed ? 'trimmed' : ''].map(textOf),
  );
  return `${groupsText([status])}\n${table([['partition', 'offset', 'end', 'lag', 'owner', ''], ...rows])}`;
}

/** A record as a line with tabs: more may follow, so columns cannot be measured. */
export function recordText({ time, partition, offset, key, data, json }: StreamRecord): string {
  return `${[timeText(time), `${partition}.${offset}`, key ?? '', json ?? JSON.stringify(data)].map(asText).join('\t')}\n`;
}

/** Dead letters, for people. */
export function deadText(letters: readonly DeadLetter[]): string {
  if (letters.length === 0) return 'there are no dead letters\n';
  const rows = letters.map(({ id, key, partition, offset, attempts, deadAt, data, json, error }) =>
    [
      id,
      key,
      `${partition}.${offset}`,
      attempts,
      timeText(deadAt),
      cell(json ?? JSON.stringify(data)),
      cell(error),
    ].map(textOf),
  );
  return table([['id', 'key', 'at', 'attempts', 'dead since', 'data', 'error'], ...rows]);
}
