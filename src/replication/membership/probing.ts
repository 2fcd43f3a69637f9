/**
 * Failure detection by SWIM. A member pings one other member per interval. If no ack arrives before the `help` timer
 * fires, it asks a few helpers to ping the target too. If that also fails, it suspects the target.
 */
import { LinkedMap } from '../../core/collections/linked-map.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Dissemination } from './dissemination.ts';
import type { Group } from './group.ts';
import type { Ack, PingRequest } from './messages.ts';
import type { MembershipState } from './state.ts';

/** The probe in progress: a ping that waits for its answer. */
export interface Probe {
  readonly sequence: number;
  readonly target: NodeId;
  /** The id of the target's process, which changes when the target restarts. */
  readonly run: string;
  readonly sentAt: number;
  /** The other members that were asked to ping the target. */
  readonly helpers: readonly NodeId[];
  /** How many helpers reported that the target did not answer their ping. */
  readonly nacks: number;
}

/** A ping that this member sent on behalf of another member. */
export interface RelayedPing {
  readonly sequence: number;
  readonly target: NodeId;
  readonly from: NodeId;
  /** The sequence number that the requesting member used in its ping request. */
  readonly theirs: number;
  /** When to tell the requesting member that the target did not answer. */
  readonly nackAt: number;
}

/** The state of a machine's probes. */
export interface ProbingState {
  readonly sequence: number;
  /**
   * How slow this member appears to be; 0 when healthy. Its probe interval is multiplied by this number plus 1.
   */
  readonly slowness: number;
  readonly probe: Probe | null;
  readonly relayed: readonly RelayedPing[];
}

/** The maximum number of relayed pings in flight. */
const MAX_RELAYED = 1024;
/**
 * A member that pings on behalf of another member reports failure (a nack) after this fraction of the probe timeout, so
 * that the report reaches the requester in time.
 */
const NACK_FRACTION = 0.8;

/** The SWIM failure detector: pings each member in turn, and relays indirect pings for other members. */
export class Probing {
  readonly #group: Group;
  readonly #gossip: Dissemination;
  readonly #onProbeFailed: (name: NodeId, run: string, now: number) => void;
  #sequence: number;
  #slowness: number;
  /** When the current probe fails and the next probe starts. */
  #nextAt: number;
  /** When to request indirect pings; `Infinity` if they were requested already, or no probe is in flight. */
  #indirectPingAt: number;
  #probe: Probe | null;
  /**
   * The pings sent on behalf of other members, by sequence number. All have the same timeout, so insertion order is
   * deadline order.
   */
  readonly #relayedPings = new LinkedMap<number, RelayedPing>();

  /** @param onProbeFailed - called when a probed member did not answer */
  constructor(
    group: Group,
    gossip: Dissemination,
    state: MembershipState,
    onProbeFailed: (name: NodeId, run: string, now: number) => void,
  ) {
    this.#group = group;
    this.#gossip = gossip;
    this.#onProbeFailed = onProbeFailed;
    const { sequence, slowness, probe, relayed } = state.probing;
    this.#sequence = sequence;
    this.#slowness = slowness;
    this.#nextAt = state.timers['probe']!;
    this.#indirectPingAt = state.timers['help']!;
    this.#probe = probe;
    for (const ping of relayed) this.#relayedPings.set(ping.sequence, ping);
  }

  get wakeAt(): number {
    return Math.min(this.#nextAt, this.#indirectPingAt, this.#relayedPings.first?.nackAt ?? Infinity);
  }

  get timers(): { readonly probe: number; readonly help: number } {
    return { probe: this.#nextAt, help: this.#indirectPingAt };
  }

  /** Lifeguard's local health score: how slow this member appears to be; 0 when healthy. */
  get slowness(): number {
    return this.#slowness;
  }

  state(): ProbingState {
    return {
      sequence: this.#sequence,
      slowness: this.#slowness,
      probe: this.#probe,
      relayed: [...this.#relayedPings.values()],
    };
  }

  /** Cancels the current probe and schedules the next. `Infinity` stops probing. */
  start(at: number): void {
    this.#probe = null;
    this.#indirectPingAt = Infinity;
    this.#nextAt = at;
  }

  /** Raises or lowers the slowness, within its limits. */
  adjustSlowness(by: number): void {
    this.#slowness = Math.min(Math.max(0, this.#slowness + by), this.#group.options.maxStretch - 1);
  }

  /** Runs the timers that are due. Call it after all received messages have been processed. */
  runDueTimers(now: number): void {
    for (
      let ping = this.#relayedPings.first;
      ping !== undefined && ping.nackAt <= now;
      ping = this.#relayedPings.first
    ) {
      this.#relayedPings.delete(ping.sequence);
      this.#group.send(ping.from, { type: 'nack', sequence: ping.theirs });
    }
    if (this.#nextAt <= now) {
      this.#finishProbe(now);
      this.#startProbe(now);
    } else if (this.#indirectPingAt <= now) {
      this.#sendPingRequests();
    }
  }

  /** Handles the ack of a probe or of a relayed ping. */
  ack(from: NodeId, { sequence, coordinate }: Ack, now: number): void {
    const relayed = this.#relayedPings.get(sequence);
    if (relayed?.target === from) {
      this.#relayedPings.delete(sequence);
      const ack = { type: 'ack', sequence: relayed.theirs, coordinate: null } as const;
      return this.#group.send(relayed.from, { ...ack, ...this.#gossip.takePiggyback(relayed.from) });
    }
    const probe = this.#probe;
    if (probe?.sequence !== sequence || (from !== probe.target && !probe.helpers.includes(from))) return;
    if (from === probe.target)
      this.#group.output({ type: 'answered', peer: from, roundTripMs: now - probe.sentAt, coordinate });
    this.#probe = null;
    this.#indirectPingAt = Infinity;
    this.adjustSlowness(-1);
  }

  /** Records that a helper got no answer from the target. */
  nack(from: NodeId, sequence: number): void {
    const probe = this.#probe;
    if (probe?.sequence !== sequence || !probe.helpers.includes(from) || probe.nacks >= probe.helpers.length) return;
    this.#probe = { ...probe, nacks: probe.nacks + 1 };
  }

  /** Pings a target on behalf of another member. */
  relayPing(from: NodeId, { sequence: requesterSequence, target, run }: PingRequest, now: number): void {
    if (this.#relayedPings.size >= MAX_RELAYED) return;
    const sequence = ++this.#sequence;
    const nackAt = now + NACK_FRACTION * this.#group.options.probeTimeoutMs;
    this.#relayedPings.set(sequence, { sequence, target, from, theirs: requesterSequence, nackAt });
    this.#ping(target, run, sequence);
  }

  #ping(to: NodeId, run: string, sequence: number): void {
    const { updates, events } = this.#gossip.takePiggyback(to);
    this.#group.send(to, { type: 'ping', sequence, run, updates, events });
  }

  /** Suspects the target if the current probe is still unanswered. */
  #finishProbe(now: number): void {
    const probe = this.#probe;
    if (probe === null) return;
    // Each helper should have answered, if only with a nack. Missing answers suggest that this member is the slow one,
    // so raise its slowness score.
    this.adjustSlowness(probe.helpers.length === 0 ? 1 : probe.helpers.length - probe.nacks);
    this.#probe = null;
    this.#onProbeFailed(probe.target, probe.run, now);
  }

  #startProbe(now: number): void {
    const { probeIntervalMs, probeTimeoutMs, stretchTimeout } = this.#group.options;
    const stretch = this.#slowness + 1;
    this.#nextAt = now + probeIntervalMs * stretch;
    this.#indirectPingAt = Infinity;
    const target = this.#group.members.nextProbeTarget(this.#group.random);
    if (target === undefined) return;
    const { name, run } = target;
    const sequence = ++this.#sequence;
    this.#probe = { sequence, target: name, run, sentAt: now, helpers: [], nacks: 0 };
    this.#indirectPingAt = now + probeTimeoutMs * (stretchTimeout ? stretch : 1);
    this.#ping(name, run, sequence);
  }

  #sendPingRequests(): void {
    this.#indirectPingAt = Infinity;
    const probe = this.#probe!;
    const { members, random } = this.#group;
    const helpers = members.sample(this.#group.options.indirectProbes, random, probe.target).map(({ name }) => name);
    this.#probe = { ...probe, helpers };
    const { sequence, target, run } = probe;
    for (const helper of helpers)
      this.#group.send(helper, { type: 'pingRequest', sequence, target, run, ...this.#gossip.takePiggyback(helper) });
  }
}
