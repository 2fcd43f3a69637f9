import type { NodeId } from '../../../src/entries/core.ts';
import type { PrimaryBackupOptions } from '../../../src/entries/primary-backup.ts';
import * as primaryBackupModule from '../../../src/entries/primary-backup.ts';
import type { MachineModel } from '../../../src/entries/testing.ts';
import { applyAtOnce, describe, bootstrapEntry, renumber, serverIds } from './leader-log.ts';
import {
  Host,
  normalizeHost,
  type ExploredPrimaryBackup,
  type HostCommand,
  type HostMessage,
  type HostOutput,
  type HostRecord,
  type HostState,
} from './primary-backup-host.ts';
import {
  GOALS,
  hostsOf,
  INVARIANTS,
  NO_HISTORY,
  recordOutput,
  type History,
  type World,
} from './primary-backup-properties.ts';
import { emptyStore, RecordStore, STORE, STORE_DRAWS, type StoreState } from './record-store.ts';

/**
 * Options for {@link primaryBackup}. Counts are for a whole run, and 0 by default. `n1` tries to become the first
 * primary.
 */
export interface PrimaryBackupModelOptions {
  readonly members: number;
  /** @defaultValue `'all'` */
  readonly acks?: PrimaryBackupOptions['acks'];
  /** How many times a backup may time out on the primary, or a primary on its backups. */
  readonly timeouts?: number;
  /** How many times a primary may change the epoch record after reviewing its backups. */
  readonly reviews?: number;
  /** How many requests to the store may fail or time out. */
  readonly storeFaults?: number;
  readonly crashes?: number;
  /** How many heartbeats each primary may send. */
  readonly heartbeats?: number;
  /** The client requests, in order. Each can go to any member that is able to handle it. */
  readonly requests?: readonly Request[];
  /** @defaultValue `'atOnce'` */
  readonly storage?: 'atOnce' | 'later';
  /** The goals that must be reachable. */
  readonly goals?: readonly (keyof typeof GOALS)[];
  /** @defaultValue the sources */
  readonly module?: ExploredPrimaryBackup;
}

type Request = keyof typeof REQUESTS;
type CommandGenerator = (id: number, host: HostState, last: NodeId) => readonly HostCommand[];

/** The commands for each request type. `remove` and `add` always target the last member. */
const REQUESTS = {
  update: (id, { member }) => {
    const hasBegun = member.role === 'leader' && member.lastApplied >= member.termStartIndex;
    return hasBegun && member.transfer === null ? [{ type: 'update', id }] : [];
  },
  read: (id, { member }) => (member.leader === null ? [] : [{ type: 'read', id }]),
  promote: (id, { member }) => (member.role === 'leader' ? [] : [{ type: 'promote', id, force: false }]),
  transfer: (id, { member }) => member.peers.map((peer) => ({ type: 'transfer', id, to: peer.id })),
  remove: (id, host, last) => change(host, { type: 'changeMembers', id, change: { type: 'remove', member: last } }),
  add: (id, host, last) =>
    change(host, {
      type: 'changeMembers',
      id,
      change: { type: 'add', member: { id: last, address: null }, as: 'voter' },
    }),
} satisfies Record<string, CommandGenerator>;

function change({ member }: HostState, command: HostCommand): HostCommand[] {
  return member.role === 'leader' && member.change === null && member.commitIndex >= member.termStartIndex
    ? [command]
    : [];
}

/** Real `PrimaryBackupMachine`s, and a store. */
export type PrimaryBackupModel = MachineModel<
  HostMessage,
  HostCommand,
  HostOutput,
  HostRecord,
  HostState | StoreState,
  History
>;

/** Models a primary, its backups and their store. Messages are never lost, but can be delayed indefinitely. */
export function primaryBackup(options: PrimaryBackupModelOptions): PrimaryBackupModel {
  const {
    acks = 'all',
    heartbeats = 0,
    reviews = 0,
    requests = [],
    goals = [],
    module = primaryBackupModule,
  } = options;
  const members = serverIds(options.members);
  return {
    nodes: [...members, STORE],
    initialState: (id) => {
      if (id === STORE) return emptyStore();
      const member = module.initialState({ id, acks });
      module.replay(member, bootstrapEntry(members));
      return { member, run: 0, list: [], sent: null, timers: {} };
    },
    create: (id, state) => {
      if (!isHost(state)) return new RecordStore(state, options.storeFaults ?? 0);
      const machine = module.create({ id, acks, incarnation: state.run, ordered: true }, state.member);
      return new Host(machine, state, id === members[0] && state.run === 0);
    },
    replay: (state, record) => {
      if (record.type === 'started') (state as HostState).run++;
      else module.replay((state as HostState).member, record);
    },
    network: { ordered: true },
    crashes: options.crashes ?? 0,
    storage: options.storage ?? 'atOnce',
    draws: STORE_DRAWS,
    mayFire: (_, timer, state) => {
      if (timer === 'heartbeat') return (state as HostState).member.round < heartbeats;
      return !timer.startsWith('review') || reviews > 0;
    },
    maxCommands: requests.length,
    commands: (_, state, commandCount) =>
      isHost(state) ? REQUESTS[requests[commandCount]!](commandCount + 1, state, members.at(-1)!) : [],
    answer: (id, output) => (output.type === 'apply' ? applyAtOnce(id, output) : []),
    normalize: (state) => (isHost(state) ? normalizeHost(state) : undefined),
    renumber: (state, by) => renumber((state as HostState).member, by),
    history: { initial: NO_HISTORY, output: recordOutput },
    within: (world) => isWithin(world, options),
    always: INVARIANTS,
    sometimes: Object.fromEntries(goals.map((goal) => [goal, GOALS[goal]])),
    describe,
  };
}

function isHost(state: HostState | StoreState): state is HostState {
  return 'member' in state;
}

/** Enforces the run's limits. Every crash must match a member restart, which excludes crashes of the store. */
function isWithin(world: World, { timeouts = 0, reviews = 0 }: PrimaryBackupModelOptions): boolean {
  const { spent } = world.history;
  if (spent.timeouts > timeouts || spent.reviews > reviews) return false;
  return hostsOf(world).reduce((sum, { run }) => sum + run, 0) === world.crashes;
}
