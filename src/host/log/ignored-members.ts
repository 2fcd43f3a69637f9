import type { Warner } from '../../core/report.ts';
import type { Transport } from '../../core/transport.ts';
import { idsOf, type Member } from '../driver/members.ts';

interface WatchedNode {
  readonly reporter: Warner;
  readonly transport: Transport;
  /** The value of the `members` option. */
  readonly members: readonly Member[];
  readonly currentMembers: () => readonly Member[];
}

/**
 * Warns once about servers that are in the `members` option but not in the log's configuration. The option may
 * legitimately list removed members, so the warning is logged only if such a server is running, or if this node is the
 * only member.
 *
 * @returns a function to call when a peer connects
 */
export function watchIgnoredMembers(node: WatchedNode): () => void {
  const { transport, currentMembers } = node;
  let ignoredIds = idsOf(node.members).filter((id) => id !== transport.id);
  const check = (): void => {
    const members = idsOf(currentMembers());
    ignoredIds = ignoredIds.filter((id) => !members.includes(id));
    if (ignoredIds.length === 0 || !members.includes(transport.id)) return;
    const isRunning = transport.status().peers.some(({ id, connected }) => connected && ignoredIds.includes(id));
    if (members.length > 1 && !isRunning) return;
    const message =
      `the option members lists ${ignoredIds.join(', ')}, but the cluster and its data are only on ${members.join(', ')}: ` +
      'the list counts only at the first start. Start each new member on an empty journal with join: true, ' +
      'and add it with changeMembers or "quorate cluster add ID=HOST:PORT"';
    ignoredIds = [];
    node.reporter.warn('invalid-option', message);
  };
  check();
  return check;
}
