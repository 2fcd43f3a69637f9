/**
 * Detects a common operator mistake: a new member that was first started without the option `join`, and so tried to
 * bootstrap a cluster. Its journal can safely be discarded.
 */
import type { Journal } from '../../../core/journal.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { pickOptions } from '../../../core/options.ts';
import { decodeRecord } from '../../../raft/leader-log/record-codec.ts';
import { connect, CONNECT_KEYS, type ConnectOptions } from './connect.ts';

/** How long a starting member waits for the running cluster to report its members: long enough for an election. */
const ANSWER_TIMEOUT_MS = 5000;

/**
 * Whether a journal was created by mistake, because a new member was first started without the option `join`. That is
 * so if the member never voted or stored a leader's entry, and the running cluster confirms that it is not a voter. The
 * last check matters, because a voter that lost its disk must stay refused.
 */
export async function wasStartedWithoutJoin(
  journal: Journal,
  options: ConnectOptions & { readonly id: NodeId; readonly group: string },
): Promise<boolean> {
  const { id, group, state } = options;
  try {
    const initial = await awaitedMembers(journal, group);
    if (initial === null) return false;
    const { [id]: _, ...members } = { ...initial, ...options.members };
    const cluster = await connect({
      ...pickOptions(options, CONNECT_KEYS),
      members,
      state,
      callTimeoutMs: ANSWER_TIMEOUT_MS,
    });
    const status = await cluster.clusterStatus().finally(() => cluster.close());
    return !status.members.some((member) => member.id === id && member.voter);
  } catch {
    return false; // no leader answers, or this is not a Raft or Zab journal
  }
}

/** The addresses of the initial members, if the journal's member still waits for them to admit it. */
async function awaitedMembers(journal: Journal, group: string): Promise<Record<NodeId, string> | null> {
  const addresses: Record<NodeId, string> = {};
  let isWaiting = false;
  for await (const item of journal.replay({ group })) {
    if (item.type !== 'record') return null;
    const record = decodeRecord(item.record);
    if (record.type === 'identity') isWaiting = !record.admitted;
    if (record.type !== 'configuration') continue;
    for (const { id, address } of record.data.voters) if (address) addresses[id] = address;
  }
  return isWaiting ? addresses : null;
}
