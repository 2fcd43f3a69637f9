/**
 * Parses the JSON status of a cluster member for the status page. It may come from another process and library version,
 * so missing or malformed fields get defaults.
 */
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import { isSystem } from '../../quorum/system.ts';
import { parseCapacity } from '../../replication/state/capacity.ts';
import type { LogStatus } from './cluster.ts';
import type { Json } from './to-json.ts';

type Fields = Readonly<Record<string, unknown>>;

const fieldsOf = (value: unknown): Fields => Object(value) as Fields;
const stringOr = <Fallback>(value: unknown, fallback: Fallback): string | Fallback =>
  typeof value === 'string' ? value : fallback;
const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const idsOf = (value: unknown): NodeId[] => listOf(value).filter(isNodeId);

/**
 * Extracts the status of one replicated log. Returns `null` if that component is missing or is not a replicated log.
 *
 * @param parts - the status of each of the member's components, by name
 * @param part - the name of the log
 */
export function readLogStatus(parts: Json, part: string): LogStatus | null {
  const { status, version, awaySince, contents } = fieldsOf(fieldsOf(parts)[part]);
  const { id, leader, members, learners, addresses, problems, joint, peers, inSync, mayFail, quorums, capacity } =
    fieldsOf(status);
  if (!isNodeId(id) || !Array.isArray(members)) return null;
  return {
    id,
    parts,
    leader: isNodeId(leader) ? leader : null,
    voters: idsOf(members),
    learners: idsOf(learners),
    addresses: Object.fromEntries(
      Object.entries(fieldsOf(addresses)).flatMap(([member, address]) =>
        isNodeId(member) ? [[member, stringOr(address, null)]] : [],
      ),
    ),
    problems: listOf(problems).flatMap(readProblem),
    version: stringOr(version, null),
    awaySince: new Map(Object.entries(fieldsOf(awaySince)).flatMap(readTime)),
    store: readStore(contents),
    ...(capacity !== undefined && { capacity: parseCapacity(capacity) }),
    quorums: Object.values(fieldsOf(quorums)).filter(isSystem),
    isChanging: joint === true,
    ...(typeof mayFail === 'number' && { inSync: { members: idsOf(inSync), mayFail } }),
    peers: new Map(listOf(peers).flatMap(readPeer)),
  };
}

function readTime([member, time]: [string, unknown]): [NodeId, number][] {
  const ms = Date.parse(stringOr(time, ''));
  return Number.isNaN(ms) ? [] : [[member, ms]];
}

function readStore(contents: unknown): LogStatus['store'] {
  const { keys, bytes, maxBytes } = fieldsOf(contents);
  if (typeof keys !== 'number' || typeof bytes !== 'number') return null;
  return { keys, bytes, maxBytes: typeof maxBytes === 'number' ? maxBytes : null };
}

function readProblem(value: unknown): LogStatus['problems'] {
  const { member, reason, message, remedy, isRunning } = fieldsOf(value);
  if (!isNodeId(member)) return [];
  const parsedReason = stringOr(reason, 'failed') as LogStatus['problems'][number]['reason'];
  return [
    {
      member,
      reason: parsedReason,
      message: stringOr(message, ''),
      remedy: stringOr(remedy, ''),
      ...(isRunning === true && { isRunning }),
    },
  ];
}

function readPeer(value: unknown): [NodeId, { readonly lag: number; readonly getsSnapshot: boolean }][] {
  const { id, lag, flow, tooLargeIndex = null } = fieldsOf(value);
  if (!isNodeId(id)) return [];
  return [
    [id, { lag: typeof lag === 'number' ? lag : 0, getsSnapshot: flow === 'snapshot' || tooLargeIndex !== null }],
  ];
}
