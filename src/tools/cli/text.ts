/** Text output of the CLI: journal reports, and helpers for tables. */
import type { SeededGroup } from '../../raft/leader-log/new-cluster.ts';
import type { JournalGroupReport, JournalReport } from '../../storage/file/inspect.ts';
import type { RestoreCommand } from './arguments.ts';
import { escapeControls } from './terminal.ts';

/** The caveat that is appended to a report when a journal's stream records could not be checked. */
export const UNVERIFIED = 'but the records of streams are not verified, since no manifest lists their files';

/** Formats a journal report as text. */
export function reportText(report: JournalReport): string {
  const { directory, cluster, node, takenAt, groups, bytes, unfinished } = report;
  const fields = [
    ['directory', directory],
    ['cluster', cluster],
    ['node', node],
    ...(takenAt === null ? [] : [['backup of', takenAt]]),
    ['size', `${bytes} bytes, ${report.records?.isVerified === false ? UNVERIFIED : 'all checksums hold'}`],
  ];
  if (unfinished !== null) {
    const { path, offset, bytes: rest } = unfinished;
    fields.push([
      'unfinished',
      `${rest} bytes at byte ${offset} of ${path}: a write was interrupted, or is still in progress`,
    ]);
  }
  const rows = [['group', 'entries', 'checkpoint', 'other records'], ...groups.map(groupRow)];
  return `${table(fields)}\n${groups.length === 0 ? 'nothing is stored yet\n' : table(rows)}`;
}

function groupRow({ group, firstIndex, lastIndex, checkpoint, otherRecords }: JournalGroupReport): string[] {
  const entries = lastIndex === 0 ? 'none' : `${firstIndex} to ${lastIndex}`;
  const checkpointText = checkpoint === null ? 'none' : `number ${checkpoint.sequence}, ${checkpoint.bytes} bytes`;
  return [group, entries, checkpointText, String(otherRecords)];
}

/** Formats the result of a restore as text. */
export function restoreText(
  { cluster, members }: RestoreCommand,
  directories: readonly string[],
  groups: readonly SeededGroup[],
  from: Pick<JournalReport, 'cluster' | 'node' | 'takenAt'>,
): string {
  const rows = Object.entries(members).map(([id, address], i) => [id, address ?? '', directories[i] ?? '']);
  const logs = groups.map(({ group, lastIndex, term }) => [
    group,
    `up to entry ${lastIndex}`,
    `begins in term ${term}`,
  ]);
  return (
    `Cluster ${cluster} was created from the data that ${from.node} of ${from.cluster} had at ${escapeControls(String(from.takenAt))}.\n\n` +
    `${table(logs)}\n${table([['member', 'address', 'journal'], ...rows])}\n` +
    `WARNING: commands that ${from.node} had not received by then are lost, even if they were acknowledged. Also, ` +
    'commands that were never acknowledged may take effect. Tell the clients of the old cluster.\n\n' +
    `When member ${Object.keys(members).sort()[0]} first starts, it uses its clock to move these numbers far ahead: fencing tokens, ` +
    'revisions, ids and context.index. They are then higher than any that the old cluster gave out. Watches start again with a full list.\n\n'
  );
}

/** Formats rows with aligned columns. Cells are escaped, so each row takes exactly one line. */
export function table(cells: readonly (readonly string[])[]): string {
  const rows = cells.map((row) => row.map(escapeControls));
  const widths = (rows[0] ?? []).map((_, i) => rows.reduce((width, row) => Math.max(width, row[i]?.length ?? 0), 0));
  const line = (row: readonly string[]): string => row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join('  ');
  return rows.map((row) => `${line(row).trimEnd()}\n`).join('');
}

/** The maximum length of user data in a table cell. */
const MAX_CELL_LENGTH = 60;

/** Truncates a string to fit a table cell. */
export function truncateCell(text = ''): string {
  return text.length > MAX_CELL_LENGTH ? `${text.slice(0, MAX_CELL_LENGTH - 1)}…` : text;
}

/** Formats a timestamp in ISO 8601. */
export function timeText(at: number | null): string {
  return at === null ? '' : new Date(at).toISOString();
}
