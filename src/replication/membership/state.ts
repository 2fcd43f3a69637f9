import type { NodeId } from '../../core/node-id.ts';
import { seedRandom, streamOf, type RandomState } from '../../core/random.ts';
import type { WithGpidOrText } from '../../id/gpid.ts';
import type { GossipItem } from './gossip-queue.ts';
import type { ForgottenEvents, SeenEvent } from './group-events.ts';
import type { KnownMember } from './member-table.ts';
import type { Member } from './member.ts';
import type { GroupEvent, MemberUpdate } from './messages.ts';
import { resolveOptions, type MembershipMachineOptions } from './options.ts';
import type { ProbingState } from './probing.ts';

/**
 * A member's status in its group. `displaced`: another live process has its name. `leaving`: not enough members know
 * yet that it has left.
 */
export type Standing = 'member' | 'leaving' | 'left' | 'displaced';

/** The state of a `MembershipMachine`, as plain data. @group Machine */
export interface MembershipState {
  readonly random: RandomState;
  /** This member's own record. */
  readonly self: Member;
  /** This member's status in the group. */
  readonly standing: Standing;
  /** The members to contact whenever they are not in the group. */
  readonly seeds: readonly NodeId[];
  /** Whether no seed has answered yet. */
  readonly joining: boolean;
  readonly members: readonly KnownMember[];
  /** How many live members were probed in this round. These are the first live entries of `members`. */
  readonly cursor: number;
  readonly probing: ProbingState;
  /** The updates about members that wait to be gossiped. */
  readonly updates: readonly GossipItem<MemberUpdate>[];
  /** The broadcasts and queries that wait to be gossiped. */
  readonly events: readonly GossipItem<GroupEvent>[];
  /** Whether events had priority over updates in the last message. The two take turns. */
  readonly eventsFirst: boolean;
  /** For how many gossip rounds this member has relayed departures since it began to leave; absent for none. */
  readonly relayRounds?: number;
  /** The logical clock for broadcasts and queries. */
  readonly time: number;
  /** The most recently delivered events. */
  readonly seen: readonly SeenEvent[];
  /** The events that were delivered and forgotten, for each run (one lifetime of a member's process). */
  readonly forgottenRuns: readonly ForgottenEvents[];
  /**
   * For runs that are not in `forgottenRuns`: events up to this time may have been delivered already, and are not
   * accepted.
   */
  readonly forgottenTime: number;
  /** This member's network coordinates, if the host has set them. */
  readonly coordinate: readonly number[] | null;
  /**
   * Deadlines by name; `Infinity` for never. `probe`: ping the next member; `help`: ask other members to ping the
   * target; `gossip`: send updates; `sync`: compare member lists with another member; `heal`: contact a seed or a
   * failed member; `suspect NAME`: declare that member failed.
   */
  readonly timers: Readonly<Record<string, number>>;
  readonly counters: MembershipCounters;
}

/** The counters of a `MembershipMachine` since it started. */
export interface MembershipCounters {
  /** How often this member refuted a suspicion. */
  refuted: number;
  /** How often this member suspected another member that did not answer. */
  accused: number;
  /** How often this process was paused for longer than an interval. */
  pauses: number;
  /** How many received updates had an invalid process id in their `run` field. */
  badRuns: number;
  /** How often a member was ignored because of `maxMembers`. */
  refused: number;
}

/** Returns the state of a new machine. @throws InvalidOptionError @group Machine */
export function initialState(options: WithGpidOrText<MembershipMachineOptions>): MembershipState {
  const { name, run, address, metadata, seed } = resolveOptions(options);
  return {
    random: seedRandom(seed, streamOf(name)),
    self: Object.freeze({ name, run, address, state: 'alive', incarnation: 0, metadata }),
    standing: 'member',
    seeds: [],
    joining: false,
    members: [],
    cursor: 0,
    probing: { sequence: 0, slowness: 0, probe: null, relayed: [] },
    updates: [],
    events: [],
    eventsFirst: false,
    time: 0,
    seen: [],
    forgottenRuns: [],
    forgottenTime: 0,
    coordinate: null,
    timers: { probe: -Infinity, help: Infinity, gossip: Infinity, sync: Infinity, heal: Infinity },
    counters: { refuted: 0, accused: 0, pauses: 0, badRuns: 0, refused: 0 },
  };
}
