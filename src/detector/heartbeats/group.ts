import type { Cancel, Clock } from '../../core/clock.ts';
import type { ListedMember } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import type { Reporter } from '../../core/report.ts';
import type { Follower } from '../../core/waiting/feed.ts';
import { soon } from '../../core/waiting/index.ts';
import type { Endpoint } from '../../host/members/endpoint.ts';
import { checkFixedMembers, MemberList } from '../../host/members/member-list.ts';
import {
  isMemberSource,
  type EndpointSource,
  type Members,
  type MemberSource,
  type SourceOptions,
} from '../../host/members/member-source.ts';
import { SourceFollower } from '../../host/members/source-follower.ts';
import { Sources } from '../../host/members/sources.ts';
import type { ReadyOptions } from '../../host/requests/ready-options.ts';
import type { Heartbeats, HeartbeatsOptions } from './heartbeats.ts';

type Options = Pick<
  HeartbeatsOptions,
  'transport' | 'intervalMs' | 'firstHeartbeatMs' | 'watchAll' | 'onError' | 'log'
>;

const NAME = 'this Heartbeats object';
/** The longest time for which a source holds back its first list, so that the live peers can answer. */
const MAX_WARM_UP_MS = 1000;
/** How long the list waits for a silent peer by default. A long interval delays its suspicion, but not its answer. */
const MAX_ANSWER_MS = 10_000;
/** How many silent peers the error of `ready` names. */
const MAX_NAMED_PEERS = 5;

/** Validates the option `members`. @throws InvalidOptionError */
export function checkGroupMembers(members: Members | undefined): MemberSource | ListedMember[] | undefined {
  return members === undefined || isMemberSource(members) ? members : checkFixedMembers(members);
}

/** Makes `Heartbeats` beat to and watch a list of members, and publishes the live ones as sources. */
export class HeartbeatGroup {
  readonly #heartbeats: Heartbeats;
  readonly #clock: Clock;
  readonly #options: Options;
  readonly #reporter: Reporter;
  readonly #sources = new Sources();
  #members: MemberList | undefined;
  /** Runs the waits of `ready`. */
  #follower: SourceFollower;
  /** The last list of `members`, by name. */
  #listed = new Map<NodeId, Endpoint>();
  /** The ids passed to `watch`. The machine learns of them a turn later, and ignores this node's id. */
  readonly #watched = new Set<NodeId>();
  /** The watched peers that have neither sent a heartbeat nor been suspected. */
  readonly #awaited = new Set<NodeId>();
  /** The ids passed to `watch` since the last refresh; `null` if no refresh is due. */
  #added: NodeId[] | null = null;
  /** Whether the list has been complete. A member that is added later does not make it provisional again. */
  #wasComplete = false;
  /** When the wait for the first heartbeats ends; `Infinity` until there is a peer to wait for. */
  #warmUpEndsAt = Infinity;
  #cancelWarmUp: Cancel | undefined;
  #cancelAnswerWait: Cancel | undefined;

  constructor(heartbeats: Heartbeats, clock: Clock, options: Options, reporter: Reporter) {
    this.#reporter = reporter;
    this.#heartbeats = heartbeats;
    this.#clock = clock;
    this.#options = options;
    this.#follower = new SourceFollower(NAME, clock, options);
    if (options.watchAll === true) this.#startWarmUp();
  }

  follow(members: MemberSource | readonly ListedMember[]): void {
    const { transport } = this.#options;
    const onChange = (_: unknown, endpoints: readonly Endpoint[]): void => this.#setMembers(endpoints);
    const list = new MemberList({
      name: NAME,
      clock: this.#clock,
      transport,
      reporting: this.#options,
      onChange,
    });
    this.#members = list;
    this.#follower = list.source;
    if (isMemberSource(members)) list.follow(members);
    else list.set(members);
  }

  #setMembers(endpoints: readonly Endpoint[]): void {
    const [heartbeats, before] = [this.#heartbeats, this.#listed];
    this.#listed = new Map(endpoints.map((endpoint) => [endpoint.node, endpoint]));
    for (const id of before.keys()) {
      if (this.#listed.has(id)) continue;
      heartbeats.stopBeatingTo(id);
      heartbeats.unwatch(id);
    }
    for (const id of this.#listed.keys()) {
      if (before.has(id)) continue;
      heartbeats.beatTo(id);
      heartbeats.watch(id);
    }
    this.#refreshSoon();
  }

  watch(id: NodeId): void {
    this.#watched.add(id);
    if (id !== this.#options.transport.id) this.#awaitAnswer(id);
    this.#startWarmUp();
    this.#refreshSoon().push(id);
  }

  #awaitAnswer(id: NodeId): void {
    if (this.#awaited.size === 0 && this.#options.firstHeartbeatMs === undefined) {
      this.#cancelAnswerWait?.();
      this.#cancelAnswerWait = this.#clock.after(MAX_ANSWER_MS, () => {
        this.#awaited.clear();
        this.#changed();
      });
    }
    this.#awaited.add(id);
  }

  unwatch(id: NodeId): void {
    this.#watched.delete(id);
    this.#awaited.delete(id);
    this.#refreshSoon();
  }

  /** Called when the machine reports anything about a peer. */
  update(id: NodeId): void {
    if (this.#heartbeats.peer(id)?.condition !== 'awaited') this.#awaited.delete(id);
    this.#changed();
  }

  /** Publishes the list again once the machine has taken this turn's commands. */
  #refreshSoon(): NodeId[] {
    this.#sources.changed();
    if (this.#added !== null) return this.#added;
    const added: NodeId[] = (this.#added = []);
    soon(this.#clock, () => {
      this.#added = null;
      // The machine reports nothing about a peer that it had already judged.
      for (const id of added) if (this.#heartbeats.peer(id) !== undefined) this.update(id);
      this.#changed();
    });
    return added;
  }

  #changed(): void {
    if (this.#awaited.size === 0) this.#cancelAnswerWait?.();
    this.#wasComplete ||= this.#watched.size > 0 && this.#isKnown;
    this.#sources.changed();
    this.#follower.wake();
  }

  #startWarmUp(): void {
    const warmUpMs = Math.min(this.#options.intervalMs ?? Infinity, MAX_WARM_UP_MS);
    this.#warmUpEndsAt = Math.min(this.#warmUpEndsAt, this.#clock.now() + warmUpMs);
  }

  get #isWarmingUp(): boolean {
    return this.#clock.now() < this.#warmUpEndsAt;
  }

  get #hasHeardAll(): boolean {
    return this.#awaited.size === 0 && !(this.#options.watchAll === true && this.#isWarmingUp);
  }

  get #isKnown(): boolean {
    return this.#wasComplete || (this.#follower.isKnown && this.#hasHeardAll);
  }

  async ready(options?: ReadyOptions): Promise<void> {
    const missing = (): string | undefined => {
      if (this.#hasHeardAll) return undefined;
      const { size } = this.#awaited;
      if (size === 0) return 'it still waits for the first heartbeats of unknown peers';
      const named = this.#awaited.values().take(MAX_NAMED_PEERS).toArray().join(', ');
      const peers = size > MAX_NAMED_PEERS ? `${named} and ${size - MAX_NAMED_PEERS} more` : named;
      return `no heartbeat has come from ${peers}; start them, or allow more time than firstHeartbeatMs`;
    };
    await this.#follower.ready(options, { missing });
    await this.#sources.applied();
  }

  endpoints(options: SourceOptions = {}): EndpointSource {
    checkOptionKeys('endpoints', options, 'signal', this.#reporter);
    const source = this.#sources.open(
      options,
      (follower) => this.#newest(follower),
      () => this.#isKnown,
    );
    return Object.assign(source, {
      isKnownWithSuspected: () => this.#follower.isKnown,
      isAlone: () => !this.#follower.isKnown && this.#members?.isKnown === true,
    });
  }

  #newest({ keepsSuspected = false }: Follower): Endpoint[] | undefined {
    if (this.#members?.isKnown === false) return undefined;
    const isPartial = !keepsSuspected && !this.#wasComplete && !this.#hasHeardAll;
    if (isPartial && this.#isWarmingUp) return this.#awaitWarmUp();
    const ids = new Set(this.#watched.values().filter((id) => keepsSuspected || id === this.#options.transport.id));
    for (const { id, condition } of this.#heartbeats.peers()) {
      if (condition === 'stopped' || (condition !== 'trusted' && !keepsSuspected)) ids.delete(id);
      else if (this.#options.watchAll === true || this.#watched.has(id)) ids.add(id);
    }
    if (isPartial && ids.size === 0) return undefined;
    return [...ids].sort().map((node) => ({ node, ...this.#listed.get(node) }));
  }

  /** Wakes the readers when the warm-up ends. */
  #awaitWarmUp(): undefined {
    this.#cancelWarmUp ??= this.#clock.after(this.#warmUpEndsAt - this.#clock.now(), () => {
      this.#warmUpEndsAt = -Infinity; // a timer may fire slightly early
      this.#changed();
    });
  }

  close(): void {
    this.#cancelWarmUp?.();
    this.#cancelAnswerWait?.();
    this.#members?.close();
    this.#follower.close();
    this.#sources.close();
  }
}
