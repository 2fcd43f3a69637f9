/**
 * Finds the replication group that a command should talk to. Cluster members can run several groups, each of which
 * hosts one part: a store, jobs, streams, a replicated state or a whole app.
 */
import { QuorateError } from '../../../core/errors.ts';
import { systemClock } from '../../../core/system.ts';
import type { Transport } from '../../../core/transport.ts';
import { sleep } from '../../../core/waiting/index.ts';
import { ChannelRequests } from '../../../host/requests/request.ts';
import { describeGroup, GROUPS_CHANNEL, isPartGroup } from '../../../replication/state/cluster/groups.ts';
import type { Part, PartGroup } from '../../../replication/state/cluster/groups.ts';
import { openClientTransport } from '../../../replication/state/node/connect.ts';
import { GROUP as APP } from '../../../services/app/embedded/state.ts';
import type { ConnectStoreOptions } from '../../../services/coordination/node/member.ts';
import { usageError } from '../shell.ts';
import type { StoreChoice } from './choice.ts';

/** How long to wait for members to list their groups, in milliseconds. */
const DISCOVERY_TIMEOUT_MS = 3000;

const POLL_MS = 5;

/** A part's default group has the same name as the part, except for these. */
const DEFAULT_GROUPS: Partial<Record<Part, string>> = { state: 'raft', app: APP };

/**
 * Chooses the replication group for a command. In order of preference: `--group`, the part's default group if the
 * members run it, or their only group of that part or app. If no member answers, returns the default, so that the
 * command itself reports the failure.
 *
 * @param part - `null` for a command that works on any part, which prefers the store
 * @param choice - with an app URL, the default group is the app's
 * @throws QuorateError with code `not-found` if the members run no such group; UsageError if several match
 */
export async function findGroup(
  connection: ConnectStoreOptions,
  part: Part | null,
  { app }: Pick<StoreChoice, 'app'> = {},
): Promise<PartGroup> {
  const defaultPart = app === undefined ? (part ?? 'store') : 'app';
  const expected = { part: defaultPart, group: connection.group ?? DEFAULT_GROUPS[defaultPart] ?? defaultPart };
  await using transport = await openClientTransport({ ...connection, log: () => {} });
  const others = await discoverOtherGroups(expected.group, transport, Object.keys(connection.members));
  if (others.length === 0) return expected;
  const matches =
    connection.group === undefined
      ? others.filter((candidate) => part === null || [part, 'app'].includes(candidate.part))
      : [];
  if (matches.length === 1) return matches[0]!;
  const actual = `the members run ${others.map(describeGroup).join(' and ')}`;
  if (matches.length > 1) throw usageError(`${actual}; choose one with --group NAME`);
  throw new QuorateError('not-found', `${actual}, but not the group ${expected.group}; check --member and --group`);
}

/** The groups that the members run. Empty if they run the expected group, or do not answer. */
async function discoverOtherGroups(expected: string, transport: Transport, members: string[]): Promise<PartGroup[]> {
  await using listRequests = new ChannelRequests(transport.channel(GROUPS_CHANNEL), {});
  const parts = new Map<string, string>();
  const respondedMembers = new Set<string>();
  const askForList = async (id: string): Promise<void> => {
    const list = [await listRequests.request(id, null)].flat();
    for (const { group, part } of list.filter(isPartGroup)) parts.set(group, part);
    respondedMembers.add(id);
  };
  listRequests.onPeerUp.add((id) => void askForList(id).catch(() => {}));
  const isSettled = (id: string): boolean =>
    respondedMembers.has(id) || transport.status().peers.some((peer) => peer.id === id && peer.problem !== undefined);
  const deadline = systemClock.now() + DISCOVERY_TIMEOUT_MS;
  while (!parts.has(expected) && !members.every(isSettled) && systemClock.now() < deadline)
    await sleep(systemClock, POLL_MS);
  return parts.has(expected) ? [] : Array.from(parts, ([group, part]) => ({ group, part }));
}
