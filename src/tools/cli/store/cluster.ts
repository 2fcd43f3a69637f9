/**
 * Runs the `quorate cluster` commands that operate on a running cluster: status, add, remove, transfer, promote and
 * backup.
 */
import { QuorateError } from '../../../core/errors.ts';
import { systemClock } from '../../../core/system.ts';
import { seeRecoveryGuide } from '../../../host/log/log-errors.ts';
import { describeCapacity, percentOf, type Capacity } from '../../../replication/state/capacity.ts';
import type { ClusterStatus, MemberStatus } from '../../../replication/state/cluster/status.ts';
import { every } from '../../../host/requests/every.ts';
import { GROUP as APP } from '../../../services/app/embedded/state.ts';
import { storeStatus } from '../../../services/coordination/embedded/access.ts';
import type { StoreStatus } from '../../../services/coordination/embedded/service.ts';
import {
  connectStore,
  type ConnectedStore,
  type ConnectStoreOptions,
} from '../../../services/coordination/node/member.ts';
import { afterBackupText } from '../journal-instructions.ts';
import { shutdownSignal, type Streams } from '../shell.ts';
import { escapeControls } from '../terminal.ts';
import { reportText, table } from '../text.ts';
import type { OperateCommand, Operation } from './cluster-arguments.ts';
import { resolveConnection } from './connect.ts';
import { findGroup } from './groups.ts';
import { promote, requireMember } from './promote.ts';

/** How long to search for the leader, in milliseconds: enough for several elections. */
const LEADER_TIMEOUT_MS = 10_000;

/** The interval of progress messages, in milliseconds. */
const PROGRESS_MS = 2000;

/** The connection and output functions of an operation. */
interface OperationContext {
  readonly cluster: ConnectedStore;
  /** Prints the result as JSON or as text. */
  readonly print: (data: object, text: string) => void;
  readonly progress: (text: string) => void;
}

/** Runs a `quorate cluster` command on a running cluster. Returns the exit code: 1 if the status shows a problem. */
export async function operate(command: OperateCommand, streams: Streams): Promise<number> {
  const connection = await resolveConnection(command.store);
  const { group, part } = await findGroup(connection, null, command.store);
  const isStore = part === 'store' && command.store.group === undefined;
  return runOnCluster({ ...connection, group }, isStore, command, streams);
}

/** Connects to the chosen replication group, and runs the operation. `isStore` says whether the group hosts a store. */
async function runOnCluster(
  connection: ConnectStoreOptions & { readonly group: string },
  isStore: boolean,
  { operation, json }: OperateCommand,
  streams: Streams,
): Promise<number> {
  await using cluster = await connectStore({ ...connection, callTimeoutMs: LEADER_TIMEOUT_MS });
  const context: OperationContext = {
    cluster,
    print: (data, text) => streams.out(json ? `${JSON.stringify(data)}\n` : text),
    progress: (text) => streams.error(`quorate: ${escapeControls(text)}\n`),
  };
  if (operation.type === 'status') {
    const status = withCapacityProblems(
      isStore ? await readStoreStatus(cluster) : withProblemMessages(await cluster.clusterStatus()),
    );
    const usage = connection.group === APP ? capacityText(status) : '';
    context.print(status, statusText(status) + usage + memberDifferencesText(connection.members, status.members));
    return status.problems.length === 0 ? 0 : 1;
  }
  if (operation.type === 'transfer') {
    const leader = await cluster.transferLeadership(operation.to);
    context.print({ ok: true, leader }, `${escapeControls(leader)} leads\n`);
  } else if (operation.type === 'promote') {
    await promote(cluster, connection, operation);
    context.print({ ok: true, leader: operation.id }, `${escapeControls(operation.id)} leads\n`);
  } else if (operation.type === 'add') await add(context, operation);
  else if (operation.type === 'remove') await remove(context, operation);
  else await backUp(context, operation.target);
  return 0;
}

async function readStoreStatus(store: ConnectedStore): Promise<Status> {
  const { capacity } = await store.clusterStatus();
  return { ...(await storeStatus(store)), ...(capacity && { capacity }) };
}

/** The status of any cluster, plus the store's fields if it hosts a store. */
type Status = Pick<StoreStatus, 'leader' | 'members' | 'problems'> &
  Partial<StoreStatus> &
  Pick<ClusterStatus, 'capacity'>;

/** Returns the usage of each resource on the member where it is highest. */
function peakUsage({ capacity = [] }: Status): Capacity[] {
  const sorted = [...capacity].sort((a, b) => +b.isNearlyFull - +a.isNearlyFull || b.used / b.limit - a.used / a.limit);
  return sorted.filter((entry) => entry === sorted.find(({ resource }) => resource === entry.resource));
}

function withCapacityProblems(status: Status): Status {
  const shortages = peakUsage(status).filter(({ isNearlyFull }) => isNearlyFull);
  return { ...status, problems: [...status.problems, ...shortages.map(describeCapacity)] };
}

function withProblemMessages({ problems, ...status }: ClusterStatus): Status {
  return { ...status, problems: problems.map(({ member, message, remedy }) => `${member}: ${message}; ${remedy}`) };
}

/** Formats a cluster's status as text. */
function statusText({ leader, members, problems, revision, keys, leases, bytes, maxBytes }: Status): string {
  const rows = members.map(({ id, address, voter, lag, silentMs }) => {
    const role = id === leader ? 'leads' : voter ? 'follows' : 'learns';
    return [id, role, address ?? '', id === leader ? '' : `${lag} entries behind, last seen ${silentMs} ms ago`];
  });
  const limit = maxBytes === undefined ? '' : ` of at most ${maxBytes}`;
  const sizes =
    revision === undefined ? [] : [`revision ${revision}, ${keys} keys, ${leases} leases, ${bytes} bytes${limit}`];
  return table(rows) + [...sizes, ...problems.map((problem) => `PROBLEM ${escapeControls(problem)}`), ''].join('\n');
}

function capacityText(status: Status): string {
  const usage = peakUsage(status).map((entry) => `${escapeControls(entry.resource)} ${percentOf(entry)} %`);
  return usage.length === 0 ? '' : `capacity used: ${usage.join(', ')}\n`;
}

/**
 * Lists the differences between the configured and the actual members. They are only notes, since the list may be
 * outdated or use a tunnel.
 */
function memberDifferencesText(configured: Readonly<Record<string, string>>, members: readonly MemberStatus[]): string {
  const notes = Object.entries(configured).flatMap(([id, address]) => {
    const storedAddress = members.find((member) => member.id === id)?.address;
    if (storedAddress === undefined)
      return `${id} is in your list, but it is not a member ${seeRecoveryGuide('lost-disk')}`;
    if (storedAddress === null || storedAddress === address) return [];
    return `${id} is at ${address} in your list, but the other members connect to it at ${storedAddress} ${seeRecoveryGuide('new-addresses')}`;
  });
  return notes.map((note) => `NOTE ${escapeControls(note)}\n`).join('');
}

async function add(
  { cluster, print, progress }: OperationContext,
  operation: Operation & { type: 'add' },
): Promise<void> {
  const { id, address, force } = operation;
  const role = operation.learner ? 'learner' : 'voter';
  const progressAbort = new AbortController();
  const stopProgress = every(systemClock, PROGRESS_MS, async () => {
    // Ignore errors of this progress check, because `changeMembers` below reports any real failure.
    const status = await cluster.clusterStatus({ signal: progressAbort.signal }).catch(() => null);
    const lag = status?.members.find((member) => member.id === id)?.lag;
    const problem = status?.problems.find(({ member }) => member === id)?.message;
    if (lag !== undefined) progress(problem ?? `${id} is ${lag} entries behind`);
  });
  try {
    await cluster.changeMembers({ type: 'add', member: { id, address }, role }, { force });
  } finally {
    stopProgress();
    progressAbort.abort();
  }
  print({ ok: true, id, address, role }, `${escapeControls(id)} is a ${role} at ${escapeControls(address)}\n`);
}

async function remove(
  { cluster, print }: OperationContext,
  { id, force }: Operation & { type: 'remove' },
): Promise<void> {
  requireMember(id, (await cluster.clusterStatus()).members); // a misspelt name must not look like a removal
  await cluster.changeMembers({ type: 'remove', member: id }, { force });
  print({ ok: true, id, role: null }, `${escapeControls(id)} is removed; stop it if it still runs\n`);
}

async function backUp({ cluster, print, progress }: OperationContext, target: string): Promise<void> {
  const signal = shutdownSignal();
  let progressText = 'the leader is reading its journal';
  const onProgress = (bytes: number, total: number): void =>
    void (progressText = `${bytes} of ${total} bytes have arrived`);
  const stopProgress = every(systemClock, PROGRESS_MS, async () => progress(progressText));
  try {
    const report = await cluster.backUp(target, { signal, onProgress });
    print({ ok: true, ...report }, reportText(report) + (await afterBackupText(report)));
  } catch (error) {
    throw signal.aborted ? new QuorateError('cancelled', `${signal.reason} ended the backup; nothing is kept`) : error;
  } finally {
    stopProgress();
  }
}
