import { warn, type LogOptions } from '../../base/core/report.js';
import type { Transport } from '../../base/core/transport.js';
import { idsOf, type Member } from '../../io/driver/members.js';

interface ListingNode extends LogOptions {
  readonly transport: Transport;
  /** The option `members`. */
  readonly members: readonly Member[];
  readonly currentMembers: () => readonly Member[];
}

/**
 * Warns once of servers that the option `members` lists and the log does not. A list may rightly name removed members,
 * so it warns only if such a server runs, or if this node has the only copy.
 *
 * @returns a function to call when a peer connects
 */
export function watchIgnoredMembers(node: ListingNode): () => void {
  const { transport, currentMembers } = node;
  let ignored = idsOf(node.members).filter((id) => id !== transport.id);
  const check = (): void => {
    const members = idsOf(currentMembers());
    ignored = ignored.filter((id) => !members.includes(id));
    if (ignored.length === 0 || !members.includes(transport.id)) return;
    const isRunning = transport.status().peers.some(({ id, connected }) => connected && ignored.includes(id));
    if (members.length > 1 && !isRunning) return;
    const message =
      `the option members lists ${ignored.join(', ')}, but the cluster and its data are only on ${members.join(', ')}: ` +
      'the list counts only at the first start. Start each new member on an empty journal with join: true (a bare ' +
      'node: without members), and add it with changeMembers or "quorate cluster add ID=HOST:PORT"';
    ignored = [];
    warn(node, 'invalid-option', message);
  };
  check();
  return check;
}
