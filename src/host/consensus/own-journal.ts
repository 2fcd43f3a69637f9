/**
 * Keeps a node from running on a log that a different consensus protocol wrote. A journal can hold several logs, each
 * in a named group.
 */
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import type { Journal, JournalRecord } from '../../core/journal.ts';
import { onDiskOf } from '../log/on-disk.ts';
import { recoverLog, type RecoveryOptions } from '../log/snapshot-header.ts';
import { PROTOCOLS, type ProtocolName } from './protocol-names.ts';

/** The protocols that keep a log in a journal. A protocol's default group is its name in lower case. */
type LogProtocol = ProtocolName | 'Multi-Paxos';

const LOG_PROTOCOLS: readonly LogProtocol[] = [...PROTOCOLS, 'Multi-Paxos'];

/**
 * Like {@link recoverLog}, but refuses a log that another protocol wrote, and names that protocol. Writes nothing.
 *
 * @throws the error of {@link otherProtocolError}, and any error of `recoverLog`
 */
export async function recoverOwnLog<Header>(protocol: LogProtocol, options: RecoveryOptions<Header>): Promise<void> {
  const { journal, group, stateMachine } = options;
  const onDisk = onDiskOf(stateMachine);
  if (onDisk !== undefined) {
    // A primary may apply updates that are never committed.
    if (protocol === 'primary-backup')
      throw new InvalidOptionError('stateMachine', stateMachine, 'one without appliedIndex in primary-backup');
    await onDisk.open();
  }
  let isBlank = true;
  const replay = (record: JournalRecord): void => {
    isBlank = false;
    options.replay(record);
  };
  try {
    await recoverLog({ ...options, replay });
  } catch (error) {
    const found = await detectProtocol(journal, group).catch(() => undefined); // the original error is more useful
    throw found === undefined || found === protocol ? error : otherProtocolError(group, found, protocol);
  }
  if (isBlank && group === protocol.toLowerCase()) await rejectOtherProtocols(journal, protocol);
}

/** The error for a group of a journal that another protocol wrote. */
export function otherProtocolError(group: string, found: LogProtocol, expected: LogProtocol): QuorateError {
  const message = `${describeProtocolMismatch(group, found, expected)}, or give this node an empty journal`;
  return new QuorateError('journal-mismatch', message);
}

/**
 * Throws if the journal has a log in another protocol's default group. Otherwise a program that changed its protocol
 * would start an empty log beside its data.
 */
async function rejectOtherProtocols(journal: Journal, expected: LogProtocol): Promise<void> {
  for (const other of LOG_PROTOCOLS) {
    const group = other.toLowerCase();
    if (other === expected || (await detectProtocol(journal, group)) !== other) continue;
    const remedy = 'give this node an empty journal, or choose another option group to keep a second log in this one';
    throw new QuorateError('journal-mismatch', `${describeProtocolMismatch(group, other, expected)}, ${remedy}`);
  }
}

function describeProtocolMismatch(group: string, found: LogProtocol, expected: LogProtocol): string {
  return `the group ${group} of the journal was written by ${found}, not by ${expected}; open it with a node of ${found}`;
}

/**
 * Detects which protocol wrote a group, from the records without an index. Every log has such records, and their first
 * bytes differ between the protocols.
 */
async function detectProtocol(journal: Journal, group: string): Promise<LogProtocol | undefined> {
  for await (const item of journal.replay({ group })) {
    if (item.type !== 'record' || item.record.group !== group || item.record.index > 0) continue;
    const writer = protocolOfRecord(item.record.data);
    if (writer !== undefined) return writer;
  }
  return undefined;
}

/**
 * Identifies the protocol by the record's format. Raft, Zab and primary-backup write a 9-byte header, whose first byte
 * has the protocol in its upper four bits and the kind in its lower four (0, 4 or 5 for metadata). Multi-Paxos writes
 * MessagePack maps, which start at 0x80. See `record-codec.ts` in `leader-log` and in `multi-paxos`.
 */
function protocolOfRecord(data: Uint8Array): LogProtocol | undefined {
  const [first = 0] = data;
  if (first < 0x80) return data.length > 9 && [0, 4, 5].includes(first % 16) ? PROTOCOLS[first >> 4] : undefined;
  try {
    const record = Object(messagePackCodec().decode(data)) as object;
    return 'membership' in record || 'chosenIndex' in record ? 'Multi-Paxos' : undefined;
  } catch {
    return undefined;
  }
}
