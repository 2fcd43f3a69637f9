/**
 * The causal broadcast protocol, without I/O. A "run" is one incarnation of a member, from its start until it restarts.
 * Members exchange `seen` messages, which carry their version vectors. The first exchange in a run is the handshake:
 * each side announces the sequence number (`first`) from which the other should receive its values. Values that arrive
 * out of order are buffered in `early`, and delivered values stay in `kept` for retransmission.
 */
import { mergeVectors, pruneVector, type VersionVector } from '../../clock/vector.ts';
import { BaseMachine } from '../../core/base-machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import type { BroadcastMessage, BroadcastMissing, BroadcastSeen, BroadcastValue } from './messages.ts';
import type { BroadcastCommand, BroadcastOutput, BroadcastState } from './state.ts';

/** The default of `giveUpAfterMs`. */
export const GIVE_UP_AFTER_MS = 10_000;
/** The default of `maxKept`. */
export const DEFAULT_MAX_BUFFERED = 1000;

/** The maximum number of values resent per request. A member that lacks more asks again. */
const MAX_RESENT = 100;

/** How often a value is requested although its sender has sent more than `maxKept` values since. */
const MAX_HOPELESS_REQUESTS = 3;

/**
 * For how many former members the last sequence number is remembered, so that their old values are not redelivered if
 * they rejoin.
 */
const MAX_FORMER_MEMBERS = 1000;

/**
 * The highest run number: a time in the year 2112, in microseconds. It leaves enough safe integers for sequence
 * numbers.
 */
const MAX_RUN = 2 ** 52;

/** Options of a {@link CausalBroadcastMachine}. */
export interface BroadcastOptions {
  /**
   * How often members exchange what they have seen and request missing values, in milliseconds. Nothing is sent while
   * no value is missing.
   * @defaultValue 200: a lost value is resent within half a second
   */
  readonly exchangeEveryMs?: number;
  /**
   * How long to wait for a missing value before skipping it and emitting `lost`, in milliseconds. Later values are held
   * back meanwhile.
   * @defaultValue 10000: a member that is disconnected for a shorter time misses no value, up to `maxKept` per sender
   */
  readonly giveUpAfterMs?: number;
  /**
   * How many values per sender are kept for members that lack them; the same limit applies to values that arrived too
   * early. A `CausalBroadcast` holds further values back for a slow member. A member that stays silent loses the oldest.
   * @defaultValue 1000
   */
  readonly maxKept?: number;
}

/**
 * Causal broadcast as a machine (Birman, Schiper and Stephenson, 1991): each member sends values to all others, and no
 * member gets a reply before the value that it replies to. Concurrent values arrive in any order.
 *
 * Members keep a value until all members have it. So if a sender crashes after reaching only some members, the others
 * still get the value.
 *
 * @group Machine
 */
export class CausalBroadcastMachine extends BaseMachine<
  BroadcastMessage,
  BroadcastCommand,
  BroadcastOutput,
  never,
  BroadcastState
> {
  readonly #options: Required<BroadcastOptions>;

  /** @throws InvalidOptionError */
  constructor(options: BroadcastOptions, state: BroadcastState) {
    super(state);
    const { exchangeEveryMs = 200, giveUpAfterMs = GIVE_UP_AFTER_MS, maxKept = DEFAULT_MAX_BUFFERED } = options;
    this.#options = {
      exchangeEveryMs: checkNumber('exchangeEveryMs', exchangeEveryMs, { min: 1, integer: false }),
      giveUpAfterMs: checkNumber('giveUpAfterMs', giveUpAfterMs, { min: exchangeEveryMs, integer: false }),
      maxKept: checkNumber('maxKept', maxKept, { min: 1 }),
    };
  }

  protected override onCommand(command: BroadcastCommand, now: number): void {
    if (command.type === 'send') this.#broadcast(command.value);
    else this.#setMembers(command.members);
    this.#scheduleExchange(now);
  }

  protected override onMessage(from: NodeId, message: BroadcastMessage, now: number): void {
    if (this.state().peers[from] === undefined) return;
    if (message.type === 'missing') return this.#resend(from, message);
    if (message.type === 'seen') this.#onSeen(from, message, now);
    else this.#receive(message);
    this.#deliver();
    this.#scheduleExchange(now);
  }

  protected override onWake(now: number): void {
    const { peers, timers } = this.state();
    timers.exchange = Infinity;
    for (const peer in peers) {
      if (this.#isBehind(peer)) this.#sendSeen(peer, true);
      this.#expireHandshake(peer, now);
      this.#askForMissing(peer, now);
    }
    this.#deliver();
    this.#scheduleExchange(now);
  }

  /** Schedules the next exchange if any member is missing a value. */
  #scheduleExchange(now: number): void {
    const { peers, timers } = this.state();
    if (timers.exchange !== Infinity) return;
    const isNeeded = Object.keys(peers).some((peer) => this.#isBehind(peer) || this.#missingCount(peer) > 0);
    timers.exchange = isNeeded ? now + this.#options.exchangeEveryMs : Infinity;
  }

  #broadcast(value: unknown): void {
    const { id, peers, seen } = this.state();
    const after = Object.fromEntries(Object.entries(seen).filter(([sender]) => peers[sender] !== undefined));
    const message = { type: 'value', sender: id, number: ++seen[id]!, after, value } as const;
    this.#retain(message);
    for (const peer in peers) this.send(peer, message);
  }

  #setMembers(members: readonly NodeId[]): void {
    const { id, peers, seen } = this.state();
    for (const peer in peers) if (!members.includes(peer)) this.#remove(peer);
    for (const peer of members) {
      if (peer === id || peers[peer] !== undefined) continue;
      peers[peer] = { run: null, known: {}, first: seen[id]! + 1 };
      this.#sendSeen(peer, true);
    }
    this.#pruneRetained();
    this.#deliver(); // buffered values no longer have to wait for values from the removed members
  }

  #remove(peer: NodeId): void {
    const { id, peers, seen, early, kept, gaps } = this.state();
    const count = this.#missingCount(peer);
    if (count > 0) this.output({ type: 'lost', sender: peer, count });
    for (const table of [peers, early, kept, gaps]) delete table[peer];
    const former = Object.keys(seen).filter((sender) => sender !== id && peers[sender] === undefined);
    if (former.length > MAX_FORMER_MEMBERS) delete seen[former[0]!];
  }

  #sendSeen(to: NodeId, wantsReply: boolean): void {
    const { run, peers, seen } = this.state();
    const { run: knownRun, first } = peers[to]!;
    this.send(to, { type: 'seen', seen: { ...seen }, run, knows: knownRun, first, asks: wantsReply });
  }

  /**
   * Handles a peer's `seen` message: detects a restart, and merges its version vector into `peer.known`. The handshake
   * is complete once the peer echoes this member's current run.
   */
  #onSeen(from: NodeId, { seen, run, knows: knownRun, first, asks: wantsReply }: BroadcastSeen, now: number): void {
    const state = this.state();
    const peer = state.peers[from]!;
    // The message has a lower incarnation number than the peer used before. Either it is stale, or the peer restarted
    // with its clock set back. The reply carries the known number, so that the peer can move past it.
    if (run < (peer.run ?? 0)) return this.#sendSeen(from, false);
    const isRestarted = peer.run !== null && run > peer.run;
    if (isRestarted) Object.assign(peer, { known: {}, first: state.seen[state.id]! + 1 });
    if (isRestarted && state.seen[from] === undefined) peer.start ??= { after: peer.run!, since: now };
    peer.run = run;
    peer.known = pruneVector(mergeVectors(peer.known, seen), [state.id, ...Object.keys(state.peers)]);
    if (this.#advanceRunPast(Math.max(knownRun ?? 0, seen[state.id] ?? 0))) return;
    this.#pruneRetained();
    const isKnown = knownRun === state.run;
    if (isKnown) {
      this.#acceptHandshake(from, first);
      this.#recordStart(seen, now);
    }
    if (wantsReply || !isKnown) this.#sendSeen(from, !isKnown);
  }

  /**
   * Recovers from a restart with the clock set back. If a peer remembers a higher `number` for this member than its
   * current sequence number, peers would drop its new values as duplicates. So this starts a new incarnation above
   * `number` and notifies all peers. Returns whether it did so.
   */
  #advanceRunPast(number: number): boolean {
    const state = this.state();
    const { id, peers, seen, kept } = state;
    if (number <= seen[id]! || number >= MAX_RUN) return false;
    state.run = seen[id] = number + 1;
    delete kept[id];
    for (const peer in peers) {
      peers[peer]!.first = seen[id] + 1;
      this.#sendSeen(peer, true);
    }
    return true;
  }

  /**
   * Records where delivery starts for each sender that has not completed its handshake. The first version vector
   * received from any member is used, because it is a consistent cut: it includes the causes of every value in it.
   * Starting later could deliver a reply without the value that it replies to.
   */
  #recordStart(cut: VersionVector, now: number): void {
    const { peers, seen } = this.state();
    for (const sender in peers) {
      const after = cut[sender];
      if (seen[sender] === undefined && after !== undefined) peers[sender]!.start ??= { after, since: now };
    }
  }

  /**
   * Stops waiting for the handshake of a sender that is down, because other members' values may depend on that sender's
   * values and would stay blocked.
   */
  #expireHandshake(sender: NodeId, now: number): void {
    const { peers, seen } = this.state();
    const { start } = peers[sender]!;
    if (seen[sender] !== undefined || start === undefined || now - start.since < this.#options.giveUpAfterMs) return;
    seen[sender] = start.after;
    this.output({ type: 'resumed', sender });
  }

  /**
   * Handles a sender's handshake. `first` is the sequence number of its first value that is meant for this member.
   * `peer.offered` is the highest `first` received so far, so a repeated handshake is ignored.
   */
  #acceptHandshake(sender: NodeId, first: number): void {
    const { peers, seen } = this.state();
    const peer = peers[sender]!;
    const { offered = 0, start, run } = peer;
    if (first <= offered) return;
    peer.offered = first;
    if (start === undefined) return this.#skipTo(sender, first);
    delete peer.start;
    const skipped = seen[sender] === undefined ? 0 : start.after + 1 - first;
    if (skipped > 0) this.output({ type: 'lost', sender, count: skipped });
    // The recorded start is from before the sender's restart. Setting `seen` makes `#skipTo` emit `resumed`.
    if (start.after < run!) seen[sender] ??= start.after;
    this.#skipTo(sender, Math.min(first, Math.max(start.after, run!) + 1));
  }

  /** Skips the values of a sender before `first`. */
  #skipTo(sender: NodeId, first: number): void {
    const { seen } = this.state();
    const last = seen[sender];
    if (last !== undefined && first <= last + 1) return;
    seen[sender] = first - 1;
    if (last !== undefined) this.output({ type: 'resumed', sender });
  }

  #receive(message: BroadcastValue): void {
    const { peers, seen, early } = this.state();
    const { sender, number } = message;
    if (peers[sender] === undefined || number <= (seen[sender] ?? 0)) return;
    const waiting = (early[sender] ??= []);
    const insertAt = waiting.findLastIndex((other) => other.number <= number) + 1;
    if (waiting[insertAt - 1]?.number === number) return;
    waiting.splice(insertAt, 0, message);
    // Buffer full: the dropped value is requested again later.
    if (waiting.length > this.#options.maxKept) waiting.pop();
  }

  /** Delivers all buffered values whose causal dependencies are met. */
  #deliver(): void {
    const { peers, seen, early } = this.state();
    for (let isDone = false; !isDone;) {
      isDone = true;
      for (const sender in early) {
        const waiting = early[sender]!;
        while (waiting.length > 0 && waiting[0]!.number <= (seen[sender] ?? 0)) waiting.shift(); // already skipped
        while (waiting.length > 0 && this.#isDeliverable(waiting[0]!)) {
          const message = waiting.shift()!;
          seen[sender] = message.number;
          if (Object.keys(peers).length > 1) this.#retain(message);
          this.output({ type: 'delivered', sender, value: message.value });
          isDone = false;
        }
        if (waiting.length === 0) delete early[sender];
      }
    }
  }

  #isDeliverable({ sender, number, after }: BroadcastValue): boolean {
    const { peers, seen } = this.state();
    if (number !== seen[sender]! + 1) return false;
    for (const peer in peers) if (peer !== sender && (after[peer] ?? 0) > (seen[peer] ?? 0)) return false;
    return true;
  }

  #retain(message: BroadcastValue): void {
    const kept = (this.state().kept[message.sender] ??= []);
    kept.push(message);
    if (kept.length > this.#options.maxKept) kept.shift();
  }

  /** Drops the retained values that all members have received. */
  #pruneRetained(): void {
    const { peers, kept } = this.state();
    for (const sender in kept) {
      let seenByAll = Infinity;
      for (const peer in peers) {
        if (peer !== sender) seenByAll = Math.min(seenByAll, peers[peer]!.known[sender] ?? 0);
      }
      const values = kept[sender]!;
      while (values.length > 0 && values[0]!.number <= seenByAll) values.shift();
      if (values.length === 0) delete kept[sender];
    }
  }

  #resend(to: NodeId, { sender, first, last }: BroadcastMissing): void {
    const values = this.state().kept[sender] ?? [];
    const missing = values.filter(({ number }) => number >= first && number <= last);
    for (const message of missing.slice(0, MAX_RESENT)) this.send(to, message);
  }

  /** Whether a peer may lack a value that this member has, according to the peer's last report. */
  #isBehind(peer: NodeId): boolean {
    const { peers, seen } = this.state();
    const { known, run } = peers[peer]!;
    if (run === null || seen[peer] === undefined) return true; // no handshake yet
    for (const sender in seen) {
      const isRelevantSender = sender !== peer && (peers[sender] !== undefined || sender === this.state().id);
      if (isRelevantSender && seen[sender]! > (known[sender] ?? 0)) return true;
    }
    return false;
  }

  /**
   * How many values of a sender are missing: up to the next buffered value, or else up to the highest number that any
   * member reported.
   */
  #missingCount(sender: NodeId): number {
    const { peers, seen, early } = this.state();
    const last = seen[sender];
    if (last === undefined) return 0;
    const next = early[sender]?.[0];
    if (next !== undefined) return next.number - last - 1;
    let newest = last;
    const include = (vector: VersionVector): void => void (newest = Math.max(newest, vector[sender] ?? 0));
    for (const peer in peers) include(peers[peer]!.known);
    for (const other in early) for (const { after } of early[other]!) include(after);
    return newest - last;
  }

  /** Skips the missing values up to `last`, and delivers the buffered values between them. */
  #giveUpThrough(sender: NodeId, last: number): void {
    const { seen, gaps } = this.state();
    delete gaps[sender];
    for (let count; (count = Math.min(this.#missingCount(sender), last - seen[sender]!)) > 0; this.#deliver()) {
      seen[sender]! += count;
      this.output({ type: 'lost', sender, count });
    }
  }

  /** Requests a sender's missing values from each member in turn, and reports them as lost after `giveUpAfterMs`. */
  #askForMissing(sender: NodeId, now: number): void {
    const { peers, seen, gaps } = this.state();
    const count = this.#missingCount(sender);
    if (count === 0) return void delete gaps[sender];
    const last = seen[sender]!;
    if (gaps[sender]?.after !== last) gaps[sender] = { after: last, since: now, next: 0 };
    const gap = gaps[sender];
    const { giveUpAfterMs, exchangeEveryMs, maxKept } = this.#options;
    if (now - gap.since >= giveUpAfterMs) return this.#giveUpThrough(sender, last + count);
    const candidates = [sender, ...Object.keys(peers).filter((peer) => peer !== sender)];
    // The sender has dropped its older values. Waiting for them would overflow the buffer, and so open the next gap.
    const { known, run } = peers[sender]!;
    const lastDropped = last >= (run ?? Infinity) ? (known[sender] ?? 0) - maxKept : 0; // a restart skips numbers
    if (last < lastDropped && now - gap.since >= Math.min(candidates.length, MAX_HOPELESS_REQUESTS) * exchangeEveryMs) {
      this.#giveUpThrough(sender, lastDropped);
      return this.#askForMissing(sender, now);
    }
    this.send(candidates[gap.next]!, { type: 'missing', sender, first: last + 1, last: last + count });
    gap.next = (gap.next + 1) % candidates.length;
  }
}

/** Creates a machine that continues from the given state. @throws InvalidOptionError @group Machine */
export function create(options: BroadcastOptions, state: BroadcastState): CausalBroadcastMachine {
  return new CausalBroadcastMachine(options, state);
}
