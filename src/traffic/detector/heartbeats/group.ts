import type { Clock } from '../../../base/core/clock.ts';
import type { ListedMember } from '../../../base/core/members.ts';
import type { NodeId } from '../../../base/core/node-id.ts';
import { checkOptionKeys, checkOptions } from '../../../base/core/options.ts';
import type { Follower } from '../../../base/waiting/feed.ts';
import { soon } from '../../../base/waiting/index.ts';
import { checkFixedMembers, MemberList } from '../../members/member-list.ts';
import {
  isMemberSource,
  type EndpointSource,
  type Members,
  type MemberSource,
  type SourceOptions,
} from '../../members/member-source.ts';
import { Sources } from '../../members/sources.ts';
import type { Endpoint } from '../../members/endpoint.ts';
import type { Heartbeats, HeartbeatsOptions } from './heartbeats.ts';

type Options = Pick<HeartbeatsOptions, 'transport' | 'watchAll' | 'onError' | 'log'>;

/** Validates the option `members`. @throws InvalidOptionError */
export function checkGroupMembers(members: Members | undefined): MemberSource | ListedMember[] | undefined {
  return members === undefined || isMemberSource(members) ? members : checkFixedMembers(members);
}

/** Makes `Heartbeats` beat to and watch a list of members, and publishes the live ones as sources. */
export class HeartbeatGroup {
  readonly #heartbeats: Heartbeats;
  readonly #clock: Clock;
  readonly #options: Options;
  readonly #sources = new Sources();
  #members: MemberList | undefined;
  /** The last list of `members`, by name. */
  #listed = new Map<NodeId, Endpoint>();
  /** The ids passed to `watch`. The machine learns of them a turn later, and ignores this node's id. */
  readonly #watched = new Set<NodeId>();
  #isRefreshDue = false;

  constructor(heartbeats: Heartbeats, clock: Clock, options: Options) {
    this.#heartbeats = heartbeats;
    this.#clock = clock;
    this.#options = options;
  }

  follow(members: MemberSource | readonly ListedMember[]): void {
    const { transport } = this.#options;
    const onChange = (_: unknown, endpoints: readonly Endpoint[]): void => this.#setMembers(endpoints);
    const list = new MemberList({
      name: 'heartbeats',
      clock: this.#clock,
      transport,
      reporting: this.#options,
      onChange,
    });
    this.#members = list;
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
    this.changed();
  }

  setWatched(id: NodeId, isWatched: boolean): void {
    if (isWatched) this.#watched.add(id);
    else this.#watched.delete(id);
    this.changed();
    if (this.#isRefreshDue) return;
    this.#isRefreshDue = true;
    soon(this.#clock, () => {
      this.#isRefreshDue = false;
      this.changed();
    });
  }

  changed(): void {
    this.#sources.changed();
  }

  endpoints(options: SourceOptions = {}): EndpointSource {
    checkOptionKeys('endpoints', checkOptions('options', options), 'signal', this.#options);
    const members = this.#members;
    const newest = ({ keepsSuspected }: Follower): Endpoint[] | undefined => {
      if (members?.isKnown === false) return undefined;
      const ids = new Set(this.#watched);
      for (const { id, condition } of this.#heartbeats.peers()) {
        if (condition === 'stopped' || (condition === 'suspected' && keepsSuspected !== true)) ids.delete(id);
        else if (this.#options.watchAll === true) ids.add(id);
      }
      return [...ids].sort().map((node) => ({ node, ...this.#listed.get(node) }));
    };
    return this.#sources.open(options, newest, () => members?.source.isKnown ?? true);
  }

  close(): void {
    this.#members?.close();
    this.#sources.close();
  }
}
