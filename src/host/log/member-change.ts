import { QuorateError, type Clock, type NodeId } from '../../core/index.js';
import { checkSignal, linkAbort, onDeadline, whileHeld } from '../../waiting/index.js';
import type { CallOptions } from '../requests/call-options.js';
import { idsOf } from '../driver/members.js';
import { targetOf } from './membership.js';
import type { PendingRequests } from './pending-requests.js';
import type { MemberProblem } from './problems.js';
import type { MembershipChange } from './replicated-log.js';

/** How often silence is looked at, within the time that it may last. */
const LOOKS = 10;

/** What {@link changeMembers} needs of the node that leads. */
export interface ChangingNode {
  readonly clock: Clock;
  /** How long a new voter may be silent, in milliseconds. */
  readonly timeoutMs: number;
  readonly requests: PendingRequests<never>;
  /** The members that vote now. */
  readonly voters: () => readonly NodeId[];
  /** The members from which this leader has heard nothing for `timeoutMs`. */
  readonly silent: () => readonly NodeId[];
  readonly problems: () => readonly MemberProblem[];
}

/**
 * Changes the members. Catching up may take long, and is waited for. A new voter that does not say a word in `timeoutMs` never
 * will catch up: then the change is given up.
 *
 * @throws QuorateError with code `timeout` and outcome `unknown`, and says why the member is silent
 */
export async function changeMembers(
  node: ChangingNode,
  change: MembershipChange,
  options: CallOptions = {},
): Promise<void> {
  const { clock, timeoutMs, requests } = node;
  const wanted = idsOf(targetOf({ voters: [], learners: [] }, change).voters);
  const end = new AbortController();
  const unlink = linkAbort(end, [checkSignal(options.signal)]);
  const look = (): void => {
    const voters = node.voters();
    const silent = node.silent().find((id) => wanted.includes(id) && !voters.includes(id));
    if (silent === undefined) cancel = onDeadline(clock, timeoutMs / LOOKS, look);
    else end.abort(silentError(silent, timeoutMs, node.problems()));
  };
  let cancel = onDeadline(clock, timeoutMs, look);
  try {
    await whileHeld(clock, requests.change(change, { signal: end.signal }));
  } finally {
    cancel();
    unlink();
  }
}

function silentError(id: NodeId, timeoutMs: number, problems: readonly MemberProblem[]): QuorateError {
  const problem = problems.find(({ member }) => member === id);
  const why = problem === undefined ? '' : ` (${problem.message})`;
  const remedy = 'it stays a learner: start it and make the change again, or remove it';
  const message = `the change of members was given up, since ${id} did not answer for ${timeoutMs} ms${why}; ${remedy}`;
  return new QuorateError('timeout', message, { outcome: 'unknown' });
}
