/**
 * The protocol's requests to the coordination store, whose record names the cluster's epoch, primary and in-sync
 * members. The machine does no I/O, so each request is an output that its host performs.
 */
import { output } from '../../raft/leader-log/context.ts';
import type { FailoverCommand, FailoverOutput } from './messages.ts';
import { isOlderRecord, type EpochRecord } from './record.ts';
import type { PrimaryBackupServer } from './state.ts';

/** Asks the host to read the record. Responses to earlier requests are ignored from now on. */
export function readRecord(member: PrimaryBackupServer): void {
  output<FailoverOutput>(member, { type: 'readRecord', id: startRequest(member, false) });
}

/** Asks the host to write the record, on condition that the store still has the last seen revision. */
export function writeRecord(member: PrimaryBackupServer, record: EpochRecord): void {
  const ifRevision = member.state.store.revision!;
  output<FailoverOutput>(member, { type: 'writeRecord', id: startRequest(member, true), record, ifRevision });
}

function startRequest({ state: { store } }: PrimaryBackupServer, isWrite: boolean): number {
  store.request = { id: ++store.requests, isWrite };
  store.readAt = Infinity;
  return store.requests;
}

/**
 * Updates the view of the store from a response. Schedules the next read after an election timeout, or sooner after a
 * failure. If the store has gone back to an older record, `store.lost` keeps the newest record seen.
 */
export function updateStoreView(
  member: PrimaryBackupServer,
  answer: FailoverCommand & { type: 'record' | 'recordFailed' },
): void {
  const { state, options, now } = member;
  const { store } = state;
  store.request = null;
  store.hasFailed = answer.type === 'recordFailed';
  store.readAt = now + (store.hasFailed ? options.heartbeatIntervalMs : options.electionTimeoutMs);
  if (answer.type === 'recordFailed') return;
  const members = answer.record?.inSync ?? [];
  if (members.join() !== (store.record?.inSync ?? []).join())
    output<FailoverOutput>(member, { type: 'inSync', members });
  const newest = store.lost ?? store.record;
  if (newest !== null && (answer.record === null || isOlderRecord(answer.record, newest))) store.lost = newest;
  else delete store.lost;
  store.record = answer.record;
  store.revision = answer.revision;
}
