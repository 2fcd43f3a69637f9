import { LinkedMap } from '../../base/collections/linked-map.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Dissemination } from './dissemination.js';
import type { Group } from './group.js';
import type { Ack, PingRequest } from './messages.js';
import type { MembershipState } from './state.js';

/** The probe in progress: a ping that waits for its answer. @group Machine */
export interface Probe {
  readonly sequence: number;
  readonly target: NodeId;
  readonly run: string;
  readonly sentAt: number;
  /** The other members that were asked to ping the target. */
  readonly helpers: readonly NodeId[];
  /** How many helpers reported that the target did not answer their ping. */
  readonly nacks: number;
}

/** A ping that this member sent on behalf of another member. @group Machine */
export interface RelayedPing {
  readonly sequence: number;
  readonly target: NodeId;
  readonly from: NodeId;
  /** The ping's number at the member that requested it. */
  readonly theirs: number;
  /** When to tell the requesting member that the target did not answer. */
  readonly nackAt: number;
}

/** The state of a machine's probes. @group Machine */
export interface ProbingState {
  readonly sequence: number;
  /**
   * How slow this member appears to be; 0 when healthy. Its probe interval is multiplied by this number plus 1.
   */
  readonly slowness: number;
  readonly probe: Probe | null;
  readonly relayed: readonly RelayedPing[];
}

/** How many pings for others may wait for an answer. */
const MAX_RELAYED = 1024;
/** A helper says that it had no answer after this part of the timeout, so that its word comes in time. */
const NACK_SHARE = 0.8;

/** Pings one member after the other, and helps others to do so. */
export class Probing {
  readonly #group: Group;
  readonly #news: Dissemination;
  readonly #accuse: (name: NodeId, run: string, now: number) => void;
  #sequence: number;
  #slowness: number;
  /** When the next member is probed, and the present probe has failed. */
  #nextAt: number;
  /** When helpers are asked; `Infinity` when they were, or there is no probe. */
  #helpAt: number;
  #probe: Probe | null;
  /** The first one is due first: all wait for the same time. */
  readonly #relayed = new LinkedMap<number, RelayedPing>();

  /** @param accuse - this run of a member did not answer */
  constructor(
    group: Group,
    news: Dissemination,
    state: MembershipState,
    accuse: (name: NodeId, run: string, now: number) => void,
  ) {
    this.#group = group;
    this.#news = news;
    this.#accuse = accuse;
    const { sequence, slowness, probe, relayed } = state.probing;
    this.#sequence = sequence;
    this.#slowness = slowness;
    this.#nextAt = state.timers['probe']!;
    this.#helpAt = state.timers['help']!;
    this.#probe = probe;
    for (const ping of relayed) this.#relayed.set(ping.sequence, ping);
  }

  get wakeAt(): number {
    return Math.min(this.#nextAt, this.#helpAt, this.#relayed.first?.nackAt ?? Infinity);
  }

  get timers(): { readonly probe: number; readonly help: number } {
    return { probe: this.#nextAt, help: this.#helpAt };
  }

  /** How slow this member seems to be itself: 0 when all goes well. */
  get slowness(): number {
    return this.#slowness;
  }

  state(): ProbingState {
    return {
      sequence: this.#sequence,
      slowness: this.#slowness,
      probe: this.#probe,
      relayed: [...this.#relayed.values()],
    };
  }

  /** Probes from then on; never with `Infinity`. */
  start(at: number): void {
    this.#probe = null;
    this.#helpAt = Infinity;
    this.#nextAt = at;
  }

  /** Something shows that this member itself is slow, or that it is not. */
  slow(by: number): void {
    this.#slowness = Math.min(Math.max(0, this.#slowness + by), this.#group.options.maxStretch - 1);
  }

  /** What is due: when all that has arrived was taken in. */
  expire(now: number): void {
    for (let ping = this.#relayed.first; ping !== undefined && ping.nackAt <= now; ping = this.#relayed.first) {
      this.#relayed.delete(ping.sequence);
      this.#group.send(ping.from, { type: 'nack', sequence: ping.theirs });
    }
    if (this.#nextAt <= now) {
      this.#judge(now);
      this.#next(now);
    } else if (this.#helpAt <= now) {
      this.#askHelpers();
    }
  }

  /** Somebody answers a ping. */
  ack(from: NodeId, { sequence, coordinate }: Ack, now: number): void {
    const relayed = this.#relayed.get(sequence);
    if (relayed?.target === from) {
      this.#relayed.delete(sequence);
      const ack = { type: 'ack', sequence: relayed.theirs, coordinate: null } as const;
      return this.#group.send(relayed.from, { ...ack, ...this.#news.for(relayed.from) });
    }
    const probe = this.#probe;
    if (probe?.sequence !== sequence || (from !== probe.target && !probe.helpers.includes(from))) return;
    if (from === probe.target)
      this.#group.output({ type: 'answered', peer: from, roundTripMs: now - probe.sentAt, coordinate });
    this.#probe = null;
    this.#helpAt = Infinity;
    this.slow(-1);
  }

  /** A helper had no answer. */
  nack(from: NodeId, sequence: number): void {
    const probe = this.#probe;
    if (probe?.sequence !== sequence || !probe.helpers.includes(from) || probe.nacks >= probe.helpers.length) return;
    this.#probe = { ...probe, nacks: probe.nacks + 1 };
  }

  /** Pings a member for another one. */
  help(from: NodeId, { sequence: theirs, target, run }: PingRequest, now: number): void {
    if (this.#relayed.size >= MAX_RELAYED) return;
    const sequence = ++this.#sequence;
    const nackAt = now + NACK_SHARE * this.#group.options.probeTimeoutMs;
    this.#relayed.set(sequence, { sequence, target, from, theirs, nackAt });
    this.#ping(target, run, sequence);
  }

  #ping(to: NodeId, run: string, sequence: number): void {
    const { updates, events } = this.#news.for(to);
    this.#group.send(to, { type: 'ping', sequence, run, updates, events });
  }

  /** The probe had all its time. */
  #judge(now: number): void {
    const probe = this.#probe;
    if (probe === null) return;
    // Helpers that say nothing at all show that this member does not hear, rather than that the target does not speak.
    this.slow(probe.helpers.length === 0 ? 1 : probe.helpers.length - probe.nacks);
    this.#probe = null;
    this.#accuse(probe.target, probe.run, now);
  }

  #next(now: number): void {
    const { probeIntervalMs, probeTimeoutMs, stretchTimeout } = this.#group.options;
    const stretch = this.#slowness + 1;
    this.#nextAt = now + probeIntervalMs * stretch;
    this.#helpAt = Infinity;
    const target = this.#group.members.next(this.#group.random);
    if (target === undefined) return;
    const { name, run } = target;
    const sequence = ++this.#sequence;
    this.#probe = { sequence, target: name, run, sentAt: now, helpers: [], nacks: 0 };
    this.#helpAt = now + probeTimeoutMs * (stretchTimeout ? stretch : 1);
    this.#ping(name, run, sequence);
  }

  #askHelpers(): void {
    this.#helpAt = Infinity;
    const probe = this.#probe!;
    const { members, random } = this.#group;
    const helpers = members.some(this.#group.options.indirectProbes, random, probe.target).map(({ name }) => name);
    this.#probe = { ...probe, helpers };
    const { sequence, target, run } = probe;
    for (const helper of helpers)
      this.#group.send(helper, { type: 'pingRequest', sequence, target, run, ...this.#news.for(helper) });
  }
}
