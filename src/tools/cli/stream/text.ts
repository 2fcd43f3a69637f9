import type { DeadLetter } from '../../../services/stream/groups/dead-letters.js';
import type { GroupStatus } from '../../../services/stream/groups/group.js';
import { isTrimmed, type StreamCounts } from '../../../services/stream/operate.js';
import type { StreamRecord } from '../../../services/stream/record.js';
import { escapeControls } from '../terminal.js';
import { truncateCell, table, timeText } from '../text.js';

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
    [status.isPaused && 'paused', isTrimmed(status) && 'trimmed'].filter(Boolean).join(', '),
  ]);
  return table([['stream', 'group', 'consumers', 'lag', 'dead', ''], ...rows]);
}

/** Formats a consumer group and its partitions. */
export function groupText(status: GroupStatus): string {
  const rows = status.partitions.map((entry) =>
    [entry.partition, entry.offset, entry.end, entry.lag, entry.owner, entry.isTrimmed ? 'trimmed' : ''].map(textOf),
  );
  return `${groupsText([status])}\n${table([['partition', 'offset', 'end', 'lag', 'owner', ''], ...rows])}`;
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
