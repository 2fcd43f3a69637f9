import { output } from '../../replication/consensus/leader-log/context.js';
import type { FailoverCommand, FailoverOutput } from './messages.js';
import { isOlder, type EpochRecord } from './record.js';
import type { Member } from './state.js';

/** Has the host read the record. An answer to an earlier request no longer counts. */
export function readRecord(member: Member): void {
  output<FailoverOutput>(member, { type: 'readRecord', id: begin(member, false) });
}

/** Has the host write the record, in the place of the revision that was seen last. */
export function writeRecord(member: Member, record: EpochRecord): void {
  const ifRevision = member.state.store.revision!;
  output<FailoverOutput>(member, { type: 'writeRecord', id: begin(member, true), record, ifRevision });
}

function begin({ state: { store } }: Member, isWrite: boolean): number {
  store.request = { id: ++store.requests, isWrite };
  store.readAt = Infinity;
  return store.requests;
}

/** Takes an answer in. The next read is due after an election timeout, and after a failure sooner. */
export function noteAnswer(member: Member, answer: FailoverCommand & { type: 'record' | 'recordFailed' }): void {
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
  if (newest !== null && (answer.record === null || isOlder(answer.record, newest))) store.lost = newest;
  else delete store.lost;
  store.record = answer.record;
  store.revision = answer.revision;
}
