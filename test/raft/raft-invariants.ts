import type { NodeId } from '../../src/entries/core.ts';
import { isEntry } from '../../src/entries/raft.ts';
import type * as Raft from '../../src/entries/raft.ts';
import { InvariantViolation } from '../../src/entries/testing.ts';
import type { LeaderLogState } from '../../src/raft/leader-log/state.ts';
import type { MembershipChange } from './raft-scenario.ts';
import type { Application, Host } from './raft-simulation.ts';

type Member = Raft.Configuration['voters'][number];

/** The command that every server proposes as the first of the log. */
export const FIRST_COMMAND = Uint8Array.of(1, 2, 3);

interface KnownEntry {
  readonly entry: Raft.Entry;
  readonly previousTerm: number | undefined;
}

/** A node's state at its last check. */
interface LastChecked {
  commitIndex: number;
  term: number;
  votedFor: string | null;
  /** The index of its configuration. */
  configuration: number;
}

/**
 * Checks the properties in figure 3 of the Raft paper, and the rules for membership changes (section 6). Every step of
 * every node is compared with global state, so each check costs no more than the change that it examines.
 *
 * Zab has the same properties under other names, which the messages give in brackets. Its integrity and primary order
 * are checked in `primaries.ts`.
 */
export class RaftInvariants {
  /** Whether any command was applied. */
  #hasCommands = false;
  /** How many leaders were elected. */
  elections = 0;
  readonly #leaders = new Map<number, string>();
  /**
   * Every entry ever written, by index and then term. By log matching, the pair determines the entry and all earlier
   * entries.
   */
  readonly #entries: Map<number, KnownEntry>[] = [];
  /** The term of each committed entry, by index. */
  readonly #committedTerms: number[] = [];
  /** By index, the term of the node that first committed the entry. Never decreases. */
  readonly #committedIn: number[] = [];
  /** The digest of the state machine after each index. */
  readonly #digests: (number | undefined)[] = [0];
  readonly #lastChecked = new WeakMap<LeaderLogState, LastChecked>();
  readonly #reads = new Map<number, number>();
  #latest: LeaderLogState['configurations'][number] | null = null;
  /** The configurations that any node has committed, by index. */
  readonly #committedConfigurations = new Map<number, Raft.Configuration>();

  /** The highest commit index of any node. */
  get committed(): number {
    return this.#committedTerms.length - 1;
  }

  /** The latest configuration that any node has committed, or `null` if there is none. */
  get latestConfiguration(): LeaderLogState['configurations'][number] | null {
    return this.#latest;
  }

  /** Checks log matching: entries with the same index and term are equal, and so are their predecessors. */
  written(host: Host, writes: readonly Raft.RaftRecord[]): void {
    const { log } = host.state();
    const isTermUnstored = leadsUnstoredTerm(host.state());
    for (const record of writes) {
      if (!isEntry(record)) continue;
      if (record.type === 'configuration') this.#checkConfiguration(host, record.index);
      if (isTermUnstored) continue;
      // An entry that was overwritten in the same turn may have had a different predecessor.
      const stays = termAt(log, record.index) === record.term;
      const previousTerm = stays ? termBefore(log, record.index) : undefined;
      const byTerm = (this.#entries[record.index] ??= new Map<number, KnownEntry>());
      const known = byTerm.get(record.term);
      if (known === undefined) byTerm.set(record.term, { entry: record, previousTerm });
      else this.#compareEntries(host, known, { entry: record, previousTerm });
    }
  }

  #compareEntries({ id }: Host, known: KnownEntry, { entry, previousTerm }: KnownEntry): void {
    const which = `${entry.index} of term ${entry.term}`;
    if (!sameEntry(known.entry, entry)) throw new InvariantViolation(`log matching: two entries ${which}`);
    if (known.previousTerm === undefined || previousTerm === undefined) return;
    if (known.previousTerm !== previousTerm) {
      throw new InvariantViolation(`log matching: ${id} has entry ${which} behind term ${previousTerm}`);
    }
  }

  /** Checks all invariants of a node after a step. */
  check(host: Host): void {
    const state = host.state();
    const previous = this.#lastCheckedOf(state);
    this.#checkTerm(host, state, previous);
    if (state.commitIndex > previous.commitIndex) this.#checkCommit(host, state, previous.commitIndex);
    else if (state.commitIndex < previous.commitIndex) throw new InvariantViolation(`${host.id} took a commit back`);
    if (state.role === 'leader' && !leadsUnstoredTerm(state)) this.#checkLeader(host, state);
    if (state.commitIndex > state.log.lastIndex) throw new InvariantViolation(`${host.id} committed behind its log`);
    this.#recordConfiguration(state, previous);
    previous.commitIndex = state.commitIndex;
    previous.term = state.currentTerm;
    previous.votedFor = state.votedFor;
  }

  #lastCheckedOf(state: LeaderLogState): LastChecked {
    let previous = this.#lastChecked.get(state);
    if (previous === undefined) {
      previous = { commitIndex: 0, term: 0, votedFor: null, configuration: 0 };
      this.#lastChecked.set(state, previous);
    }
    return previous;
  }

  #checkTerm(host: Host, state: LeaderLogState, previous: LastChecked): void {
    if (state.currentTerm < previous.term) throw new InvariantViolation(`${host.id} went back to an older term`);
    const changed =
      state.currentTerm === previous.term && previous.votedFor !== null && state.votedFor !== previous.votedFor;
    if (changed) throw new InvariantViolation(`${host.id} changed its vote in term ${previous.term}`);
  }

  /**
   * Checks that the quorums of consecutive configurations intersect, and that a leader appends a configuration only
   * once the previous is committed. This is checked on every append, so it holds for all committed configurations.
   */
  #checkConfiguration(host: Host, index: number): void {
    const { id } = host;
    const { configurations, commitIndex, role } = host.state();
    const position = configurations.findLastIndex((known) => known.index === index);
    const before = configurations[position - 1];
    if (before === undefined) return;
    if (!quorumsIntersect(before.configuration, configurations[position]!.configuration)) {
      throw new InvariantViolation(`${id}: the configurations at ${before.index} and ${index} can decide separately`);
    }
    if (role === 'leader' && before.index > commitIndex) {
      throw new InvariantViolation(`${id} appended a configuration at ${index} while that at ${before.index} was open`);
    }
  }

  #recordConfiguration({ configurations, commitIndex }: LeaderLogState, previous: LastChecked): void {
    if (configurations.length === 0 || previous.configuration === configurations.at(-1)!.index) {
      if (previous.commitIndex === commitIndex) return;
    }
    previous.configuration = configurations.at(-1)?.index ?? 0;
    const committed = configurations.findLast(({ index }) => index <= commitIndex);
    if (committed === undefined) return;
    if (committed.index > (this.#latest?.index ?? 0)) this.#latest = committed;
    this.#committedConfigurations.set(committed.index, committed.configuration);
  }

  /**
   * Checks a removal notice: a committed configuration, no older than the last that the server has committed, must
   * exclude the server.
   */
  removed(host: Host): void {
    const committed = [...this.#committedConfigurations].sort(([a], [b]) => a - b);
    const known = committed.findLastIndex(([index]) => index <= host.state().commitIndex);
    const without = committed.slice(Math.max(0, known)).some(([, { voters, outgoing, learners }]) => {
      return ![voters, outgoing, learners].some((members) => has(members, host.id));
    });
    if (!without) throw new InvariantViolation(`${host.id} was told that it is removed, and is not`);
  }

  /** Election safety and leader completeness. */
  #checkLeader(host: Host, state: LeaderLogState): void {
    this.#checkMembership(host, state);
    const leader = this.#leaders.get(state.currentTerm);
    if (leader === host.id) return;
    if (leader !== undefined) {
      throw new InvariantViolation(
        `election safety (one established leader an epoch): ${leader} and ${host.id} lead in term ${state.currentTerm}`,
      );
    }
    this.#leaders.set(state.currentTerm, host.id);
    this.elections++;
    // Entries committed in a term must be in the logs of all later leaders. A long-paused server may still win an old
    // term.
    const last = this.#committedIn.findLastIndex((term) => term < state.currentTerm);
    if (last < 1 || state.log.snapshotIndex >= last) return;
    const term = termAt(state.log, last);
    if (term !== this.#committedTerms[last]) {
      throw new InvariantViolation(`leader completeness: ${host.id} leads without the committed entry ${last}`);
    }
  }

  /**
   * Checks that a leader whose removal is committed has stepped down, and that no leader has two uncommitted
   * configurations.
   */
  #checkMembership({ id }: Host, { configurations, commitIndex }: LeaderLogState): void {
    const { index, configuration } = configurations.at(-1)!;
    const { voters, outgoing } = configuration;
    const votes = voters.some((voter) => voter.id === id) || outgoing.some((voter) => voter.id === id);
    if (index <= commitIndex && !votes) throw new InvariantViolation(`${id} leads, and was removed at ${index}`);
    const before = configurations.at(-2);
    if (before !== undefined && before.index > this.committed) {
      throw new InvariantViolation(`${id} leads with open configurations at ${before.index} and ${index}`);
    }
  }

  /** Checks a completed membership change: the requested configuration is committed and in effect at `index`. */
  changed(host: Host, index: number, change: MembershipChange): void {
    const { commitIndex, configurations } = host.state();
    if (index > commitIndex) throw new InvariantViolation(`${host.id}: the change at ${index} is not committed`);
    const { configuration } = configurations.findLast((known) => known.index <= index)!;
    if (isTarget(configuration, change)) return;
    throw new InvariantViolation(`${host.id}: another configuration than was asked for is in force at ${index}`);
  }

  #checkCommit(host: Host, state: LeaderLogState, before: number): void {
    for (let index = Math.max(before + 1, state.log.snapshotIndex); index <= state.commitIndex; index++) {
      const term = termAt(state.log, index);
      if (index === 0 || term === undefined) continue;
      const known = this.#committedTerms[index];
      if (known !== undefined && known !== term) {
        throw new InvariantViolation(
          `log matching (prefix): ${host.id} committed entry ${index} of term ${term}, not ${known}`,
        );
      }
      this.#committedTerms[index] = term;
      this.#committedIn[index] ??= state.currentTerm;
    }
  }

  /** Checks state machine safety: all nodes apply the same entries in the same order. Returns the new digest. */
  applied(host: Host, application: Application, entry: Raft.Entry): number {
    if (entry.index !== application.index + 1) {
      throw new InvariantViolation(
        `state machine safety (total order): ${host.id} applied ${entry.index} after ${application.index}`,
      );
    }
    if (entry.type === 'command' && !this.#hasCommands) {
      this.#hasCommands = true;
      if (entry.data !== FIRST_COMMAND)
        throw new InvariantViolation(`the log begins with another command at ${entry.index}`);
    }
    let digest = Math.imul(application.digest ^ entry.term, 0x0100_0193);
    if (entry.type === 'command') for (const byte of entry.data) digest = Math.imul(digest ^ byte, 0x0100_0193);
    this.compareDigest(host, entry.index, digest);
    return digest;
  }

  /** A snapshot must hold the same state that applying would have led to. */
  restored(host: Host, application: Application): void {
    this.compareDigest(host, application.index, application.digest);
  }

  protected compareDigest(host: Host, index: number, digest: number): void {
    const known = this.#digests[index];
    if (known === undefined) this.#digests[index] = digest;
    else if (known !== digest)
      throw new InvariantViolation(`state machine safety (agreement): ${host.id} differs at ${index}`);
  }

  /** Records the start of a read, which must see every entry committed so far on any node. */
  startRead(id: number): void {
    this.#reads.set(id, this.committed);
  }

  /** Reads are linearizable: the read index covers what was committed when the read began. */
  readable(id: number, index: number): void {
    const committed = this.#reads.get(id)!;
    if (index < committed) {
      throw new InvariantViolation(`read ${id} got index ${index}, but ${committed} was committed when it began`);
    }
  }
}

/**
 * Whether a sole voter leads in a term that is not durable yet. Nothing from that term has left the server, so after a
 * crash the term may have another leader.
 */
function leadsUnstoredTerm({ role, hardStateWrite }: LeaderLogState): boolean {
  return role === 'leader' && hardStateWrite > 0;
}

function has(members: readonly Member[], id: NodeId): boolean {
  return members.some((member) => member.id === id);
}

/** Whether `ids` form a quorum in the configuration. Deliberately naive, as the reference for the library. */
export function hasQuorum({ voters, outgoing }: Raft.Configuration, ids: readonly NodeId[]): boolean {
  return [voters, outgoing].every((set) => {
    return set.length === 0 || 2 * set.filter(({ id }) => ids.includes(id)).length > set.length;
  });
}

/** Whether every quorum of `a` intersects every quorum of `b`. */
function quorumsIntersect(a: Raft.Configuration, b: Raft.Configuration): boolean {
  const ids = [...new Set([a.voters, a.outgoing, b.voters, b.outgoing].flat().map(({ id }) => id))];
  for (let group = 0; group < 1 << ids.length; group++) {
    const side = ids.filter((_, position) => (group >> position) & 1);
    const others = ids.filter((id) => !side.includes(id));
    if (hasQuorum(a, side) && hasQuorum(b, others)) return false;
  }
  return true;
}

/** Whether the configuration is the result of the change. */
function isTarget({ voters, outgoing, learners }: Raft.Configuration, change: MembershipChange): boolean {
  if (outgoing.length > 0) return false;
  if (change.type === 'remove') return !has(voters, change.member) && !has(learners, change.member);
  if (change.type === 'add') {
    const [role, other] = change.as === 'voter' ? [voters, learners] : [learners, voters];
    const found = role.find(({ id }) => id === change.member.id);
    return found?.address === change.member.address && !has(other, change.member.id);
  }
  return sameList(voters, change.voters) && sameList(learners, change.learners);
}

function sameList(a: readonly Member[], b: readonly Member[]): boolean {
  return a.length === b.length && a.every(({ id }, position) => id === b[position]!.id);
}

function termAt(log: LeaderLogState['log'], index: number): number | undefined {
  if (index === log.snapshotIndex) return log.snapshotTerm;
  if (index < log.firstIndex || index > log.lastIndex) return undefined;
  for (let i = log.terms.length - 1; i >= 0; i--) if (log.terms[i]!.index <= index) return log.terms[i]!.term;
  return undefined;
}

function termBefore(log: LeaderLogState['log'], index: number): number | undefined {
  return index === 1 ? 0 : termAt(log, index - 1);
}

function sameEntry(a: Raft.Entry, b: Raft.Entry): boolean {
  if (a === b) return true;
  if (a.type !== b.type) return false;
  if (a.type === 'configuration') return JSON.stringify(a.data) === JSON.stringify(b.data);
  if (a.type !== 'command' || b.type !== 'command') return true;
  return a.data.length === b.data.length && a.data.every((byte, i) => byte === b.data[i]);
}
