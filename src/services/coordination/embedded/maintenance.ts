import { resultOf } from '../../../replication/sessions/answer.js';
import { plainCommand } from '../../../replication/sessions/session-command.js';
import { unwrapResult } from '../../../replication/state/call-result.js';
import { withTimestamp } from '../../../replication/state/calls/stamp.js';
import { encodeCall } from '../../../replication/state/command.js';
import type { Calls } from '../../../replication/state/define.js';
import type { ReplicaNode } from '../../../replication/state/replica.js';
import type { storeState } from './state.js';

/**
 * The maintenance commands that a leader proposes: `keep` takes over lease expiry from earlier leaders, `expire`
 * revokes expired leases, and `compact` discards old history.
 */
export type MaintenanceCalls = Pick<Calls<typeof storeState>, 'keep' | 'expire' | 'compact'>;

/**
 * Proposes each command once, directly to the member's log. This bypasses sessions and client queues, which may be
 * full. It is safe because these commands can be applied twice without harm, and do not read the time.
 */
export function maintenanceCalls(node: ReplicaNode): MaintenanceCalls {
  const command =
    (name: keyof MaintenanceCalls) =>
    async (...args: readonly unknown[]): Promise<never> =>
      unwrapResult(resultOf(await node.propose(withTimestamp(plainCommand(encodeCall({ name, args })), 0)))) as never;
  return { keep: command('keep'), expire: command('expire'), compact: command('compact') };
}
