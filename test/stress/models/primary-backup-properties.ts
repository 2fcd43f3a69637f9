import type { NodeId } from '../../../src/entries/core.ts';
import type { LostRange, PrimaryBackupState } from '../../../src/entries/primary-backup.ts';
import type { MachinesState } from '../../../src/entries/testing.ts';
import type { Entry } from '../../../src/raft/leader-log/entry.ts';
import { termAt } from '../../../src/raft/leader-log/log.ts';
import { FIRST_TERM } from './leader-log.ts';
import type { Allowance, HostMessage, HostOutput, HostState } from './primary-backup-host.ts';
import { STORE, type StoreState } from './record-store.ts';

/** A committed entry. Each epoch has one primary, so index and term identify the entry. */
interface CommittedEntry {
  readonly term: number;
  /** The epoch in which it was committed. */
  readonly epoch: number;
  /** The payload, if the entry is a command. */
  readonly list: readonly number[] | null;
}

/** The history variables of a run. */
export interface History {
  readonly spent: Readonly<Record<Allowance, number>>;
  /** The primary of each epoch. */
  readonly primaries: Readonly<Record<number, NodeId>>;
  readonly committed: readonly CommittedEntry[];
  /** For each pending read: the number of entries committed when it began. */
  readonly reads: Readonly<Record<number, number>>;
  /** In asynchronous mode: for each epoch, the last index that its primary applied before committing it. */
  readonly acknowledged: Readonly<Record<number, number>>;
  /** The reported lost ranges, by epoch. */
  readonly lost: Readonly<Record<number, LostRange>>;
  /** The invariant that an output violated, if any. */
  readonly broken: (typeof OUTPUT_INVARIANTS)[number] | null;
}

/** The global state: the members, the store and the messages in flight. */
export type World = MachinesState<HostMessage, HostState | StoreState, History>;

const OUTPUT_INVARIANTS = [
  'an epoch has one primary',
  'all commit the same entries',
  'no read is stale',
  'backups apply only what is committed',
] as const;

/** The empty history. */
export const NO_HISTORY: History = {
  spent: { timeouts: 0, reviews: 0 },
  primaries: {},
  committed: [],
  reads: {},
  acknowledged: {},
  lost: {},
  broken: null,
};

/** The history after an output of a member. */
export function recordOutput(history: History, id: NodeId, output: HostOutput): History {
  const { spent, primaries, committed, reads, acknowledged, lost } = history;
  switch (output.type) {
    case 'spent':
      return { ...history, spent: { ...spent, [output.on]: spent[output.on] + 1 } };
    case 'role':
      if (output.role !== 'leader') return history;
      if (output.term in primaries) return { ...history, broken: 'an epoch has one primary' };
      return { ...history, primaries: { ...primaries, [output.term]: id } };
    case 'committed':
      return recordCommitted(history, output.epoch, output.entries);
    case 'asked':
      return { ...history, reads: { ...reads, [output.id]: committed.length } };
    case 'readable': {
      const { [output.id]: needed, ...open } = reads;
      return output.index < needed! ? { ...history, broken: 'no read is stale' } : { ...history, reads: open };
    }
    case 'ahead':
      if (!output.isPrimary) return { ...history, broken: 'backups apply only what is committed' };
      return { ...history, acknowledged: { ...acknowledged, [output.last.term]: output.last.index } };
    case 'lostRange':
      return { ...history, lost: { ...lost, [output.range.epoch]: output.range } };
    default:
      return history;
  }
}

function recordCommitted(history: History, epoch: number, entries: readonly Entry[]): History {
  const committed = [...history.committed];
  for (const entry of entries) {
    const { term, index } = entry;
    const known = (committed[index - 1] ??= { term, epoch, list: entry.type === 'command' ? [...entry.data] : null });
    if (known.term !== term) return { ...history, broken: 'all commit the same entries' };
  }
  return { ...history, committed };
}

export function hostsOf({ nodes }: World): HostState[] {
  return Object.keys(nodes).flatMap((id) => (id === STORE ? [] : (nodes[id]!.state as HostState)));
}

function storeOf({ nodes }: World): StoreState {
  return nodes[STORE]!.state as StoreState;
}

function hostOf({ nodes }: World, id: NodeId): HostState {
  return nodes[id]!.state as HostState;
}

/** Whether a log holds the committed entries up to `index`. By log matching, comparing the last entry is enough. */
function hasPrefix({ log }: PrimaryBackupState, committed: readonly CommittedEntry[], index: number): boolean {
  return index === 0 || termAt(log, index) === committed[index - 1]!.term;
}

function primariesHaveAll(world: World): boolean {
  const { committed } = world.history;
  return hostsOf(world).every(({ member }) => {
    if (member.role !== 'leader') return true;
    return hasPrefix(member, committed, committed.findLastIndex(({ epoch }) => epoch <= member.currentTerm) + 1);
  });
}

function hasEnoughCopies(world: World): boolean {
  const { record } = storeOf(world);
  const { committed } = world.history;
  if (record === null) return committed.length === 0;
  const holders = record.inSync.filter((id) => {
    const { member } = hostOf(world, id);
    return member.storedIndex >= committed.length && hasPrefix(member, committed, committed.length);
  });
  return holders.length >= record.copies;
}

function listsOf({ committed }: History): (readonly number[])[] {
  return committed.flatMap(({ list }) => (list === null ? [] : [list]));
}

/**
 * Checks that epochs never decrease and that each update extends the previous update: local and global primary order,
 * and primary integrity.
 */
function isInPrimaryOrder({ history }: World): boolean {
  const lists = listsOf(history);
  return (
    history.committed.every(({ term }, i, all) => term >= (all[i - 1]?.term ?? 0)) &&
    lists.every((list, i) => list.slice(0, -1).join() === (lists[i - 1] ?? []).join())
  );
}

/** The index of an epoch's last committed entry, known once a later epoch has committed an entry. */
function endOf({ committed }: History, epoch: number): number | undefined {
  const end = committed.findIndex(({ term }) => term > epoch);
  return end < 0 ? undefined : end;
}

function recordKnowsEnds(world: World): boolean {
  const { history } = world;
  return storeOf(world).record?.ends.every(({ term, index }) => endOf(history, term) === index) ?? true;
}

/** A restarted former primary no longer knows which entries it acknowledged, so it may report a larger range. */
function lostRangesAreExact(world: World): boolean {
  const { history } = world;
  return Object.values(history.lost).every(({ epoch, from, to }) => {
    const acknowledged = history.acknowledged[epoch] ?? 0;
    const isEndRight = hostOf(world, history.primaries[epoch]!).run > 0 ? to >= acknowledged : to === acknowledged;
    return from - 1 === endOf(history, epoch) && from <= to && isEndRight;
  });
}

/** A former primary must have reported its lost entries by the time it commits an entry of a later epoch. */
function lossesAreReported(world: World): boolean {
  const { history } = world;
  return Object.entries(history.acknowledged).every(([name, index]) => {
    const epoch = Number(name);
    const end = endOf(history, epoch) ?? Infinity;
    const { member } = hostOf(world, history.primaries[epoch]!);
    return index <= end || member.commitIndex <= end || epoch in history.lost;
  });
}

/**
 * No state machine holds a lost update, except on a former primary that has not yet learned of the loss or has
 * requested a restart.
 */
function keepsNothingLost(world: World): boolean {
  const lists = [[], ...listsOf(world.history)].map((list) => list.join());
  return hostsOf(world).every(
    ({ member, list }) => member.acknowledged !== null || member.mustRewind || lists.includes(list.join()),
  );
}

export const INVARIANTS: Readonly<Record<string, (world: World) => boolean>> = {
  ...Object.fromEntries(OUTPUT_INVARIANTS.map((rule) => [rule, ({ history }: World) => history.broken !== rule])),
  'committed entries survive every promotion': primariesHaveAll,
  'enough members of the stored set have each committed entry': hasEnoughCopies,
  'updates are committed in primary order': isInPrimaryOrder,
  'the record says where epochs ended': recordKnowsEnds,
  'no state machine keeps what is lost': keepsNothingLost,
  'a lost range is exact': lostRangesAreExact,
  'a former primary reports what is lost': lossesAreReported,
};

/** Whether the stored in-sync set is larger than the set last confirmed to the primary of the same epoch. */
function inSyncSetGrows(world: World): boolean {
  const stored = storeOf(world).record;
  return hostsOf(world).some(({ member: { office } }) => {
    return (
      office?.record.epoch === stored?.epoch && office !== null && office.record.inSync.length < stored!.inSync.length
    );
  });
}

/**
 * Reachability goals, which show that a model is not vacuous. All initial members start in sync, so a set that grows
 * must have shrunk first.
 */
export const GOALS = {
  'another member takes over and commits an update': ({ history }: World) =>
    history.committed.some(
      ({ term, list }) => list !== null && history.primaries[term] !== history.primaries[FIRST_TERM + 1],
    ),
  'another member takes over after an update is committed': ({ history }: World) =>
    history.committed.some(({ term, list }) => list !== null && endOf(history, term) !== undefined) &&
    new Set(Object.values(history.primaries)).size > 1,
  'two members are primaries at once': (world: World) =>
    hostsOf(world).filter(({ member }) => member.role === 'leader').length > 1,
  'the set shrinks': (world: World) => (storeOf(world).record?.inSync.length ?? Infinity) < hostsOf(world).length,
  'the set shrinks and grows again': inSyncSetGrows,
  'a write can land after its primary gave up on it': (world: World) =>
    storeOf(world).late.some(({ record }) => hostOf(world, record.primary).member.office?.isUnsure === true),
  'a read waits at a primary that was replaced': (world: World) =>
    hostsOf(world).some(({ member }) => member.reads.length > 0 && member.currentTerm < storeOf(world).record!.epoch),
  'a loss is reported': ({ history }: World) => Object.keys(history.lost).length > 0,
  'a former primary must rewind': (world: World) => hostsOf(world).some(({ member }) => member.mustRewind),
};
