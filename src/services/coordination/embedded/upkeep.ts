import { resultOf } from '../../../replication/sessions/answer.js';
import { plainCommand } from '../../../replication/sessions/session-command.js';
import { valueOf } from '../../../replication/state/call-result.js';
import { stamped } from '../../../replication/state/calls/stamp.js';
import { encodeCall } from '../../../replication/state/command.js';
import type { Calls } from '../../../replication/state/define.js';
import type { ReplicaNode } from '../../../replication/state/replica.js';
import type { storeState } from './state.js';

/** The commands by which a leader keeps its store in order. */
export type UpkeepCalls = Pick<Calls<typeof storeState>, 'keep' | 'expire' | 'compact'>;

/**
 * Proposes each call once, to the member's own log: without a session and past the queues of clients, which may all be full. None of these
 * commands does harm when it is applied twice, and none reads the time.
 */
export function upkeepCalls(node: ReplicaNode): UpkeepCalls {
  const calling =
    (name: keyof UpkeepCalls) =>
    async (...args: readonly unknown[]): Promise<never> =>
      valueOf(resultOf(await node.propose(stamped(plainCommand(encodeCall({ name, args })), 0)))) as never;
  return { keep: calling('keep'), expire: calling('expire'), compact: calling('compact') };
}
