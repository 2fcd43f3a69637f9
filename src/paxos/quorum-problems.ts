import type { NodeId } from '../core/node-id.ts';
import type { Transport } from '../core/transport.ts';
import type { MemberProblem } from '../host/log/problems.ts';

/**
 * Explains why a node with fixed members is not ready.
 *
 * @param missing - the other members that have not answered, as far as the node knows
 */
export function findQuorumProblems(
  transport: Transport,
  admitted: boolean,
  missing: readonly NodeId[],
): MemberProblem[] {
  const { id } = transport;
  const { peers } = transport.status();
  const remedy = admitted
    ? 'check that the other members run, with the same options group and members'
    : 'start it: a node with an empty journal takes part once all other members have answered it';
  const problems = missing.map((member): MemberProblem => {
    const problem = peers.find((peer) => peer.id === member)?.problem;
    const message = `${member} does not answer${problem === undefined ? '' : ` (${problem.message})`}`;
    if (!admitted) return { member, reason: 'never-up', message, remedy };
    return { member, reason: 'not-answering', remedy, ...problem, message };
  });
  if (!admitted) return problems;
  return [
    { member: id, reason: 'no-majority', message: `too few members answer ${id} to decide`, remedy },
    ...problems,
  ];
}
