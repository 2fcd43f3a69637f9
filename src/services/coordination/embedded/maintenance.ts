import { resultOf } from '../../../host/sessions/answer.ts';
import { plainCommand } from '../../../host/sessions/session-command.ts';
import { unwrapResult } from '../../../replication/state/call-result.ts';
import { withTimestamp } from '../../../replication/state/calls/stamp.ts';
import { encodeCall } from '../../../replication/state/command.ts';
import type { Calls } from '../../../replication/state/define.ts';
import type { ReplicaNode } from '../../../replication/state/replica.ts';
import type { storeState } from './state.ts';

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
