/** The member list of a group without consensus: CRDT replicas, a fleet cache or a causal broadcast. */
import { checkNodeId, isNodeId, type NodeId } from '../../../base/core/node-id.js';
import type { ReportOptions } from '../../../base/core/report.js';
import type { Transport } from '../../../base/core/transport.js';
import type { HashRing } from '../../../base/hashing/ring.js';
import { MemberAddresses } from '../../../io/driver/member-addresses.js';
import type { Member } from '../../../io/driver/members.js';
import type { Endpoint } from '../../health/endpoint.js';
import { followEndpoints, noServersReason, sourceReporter } from '../endpoints/follow-endpoints.js';

/** Service discovery: yields the whole list on each change. */
export type MemberSource = AsyncIterable<readonly NodeId[] | readonly Endpoint[]>;

interface MemberListOptions {
  readonly id: NodeId;
  /** The transport whose peer addresses are kept in sync with the list; `null` if the user manages the addresses. */
  readonly transport: Transport | null;
  /** Called with the other members of each list. */
  readonly onChange: (peers: readonly NodeId[]) => void;
}

/** Matches a member id that is also an address: `host:port`, or a URL. */
const ADDRESS = /:\d+$|:\/\//;

/** A stub that `followEndpoints` updates if the group has no hash ring. It only validates the member ids. */
const ID_CHECKER = { nodes: [], add: (id: string): void => void checkNodeId('members', id), remove(): void {} };

export function isMemberSource(members: unknown): members is MemberSource {
  return typeof (Object(members) as Partial<MemberSource>)[Symbol.asyncIterator] === 'function';
}

/** Tracks the members from lists or from a source, and keeps the transport's addresses up to date. */
export class MemberList {
  /** The other members. */
  peers: readonly NodeId[] = [];
  /** Whether a list has arrived. Until then, an empty `peers` does not mean that this member is alone. */
  isKnown = false;
  readonly #options: MemberListOptions;
  readonly #addresses: MemberAddresses | null;
  readonly #shutdown = new AbortController();

  constructor(options: MemberListOptions) {
    this.#options = options;
    this.#addresses = options.transport && new MemberAddresses(options.transport);
  }

  /** Replaces the list. */
  set(members: readonly Member[]): void {
    const ids = members.map(({ id }) => id);
    this.#addresses?.keep(ids);
    this.#addresses?.add(members);
    this.peers = [...new Set(ids)].filter((id) => id !== this.#options.id);
    this.isKnown = true;
    this.#options.onChange(this.peers);
  }

  /** Like `set`, but if a member has no known address and its id looks like an address, connects to that id. */
  setAndDial(members: readonly Member[]): void {
    const idsWithAddress = new Set(
      this.#options.transport?.status().peers.flatMap(({ id, address }) => (address ? [id] : [])),
    );
    const addressOf = (id: NodeId): string | null => (ADDRESS.test(id) && !idsWithAddress.has(id) ? id : null);
    this.set(members.map(({ id, address }) => ({ id, address: address ?? addressOf(id) })));
  }

  /**
   * Follows a source until `close`. An empty first list means that no member has registered yet. A later empty list
   * more likely means that discovery failed, so the last list stays.
   *
   * @param ring - a hash ring to keep in sync. If it is given, an empty first list is reported as an error too
   */
  follow(source: MemberSource, options: ReportOptions, ring?: HashRing): void {
    const { signal } = this.#shutdown;
    const report = sourceReporter(options, source);
    const onEndpoints = (endpoints: readonly Endpoint[]): void =>
      this.setAndDial(endpoints.flatMap(({ node: id }) => (isNodeId(id) ? [{ id, address: null }] : [])));
    const onError = (error: unknown): void => {
      const isEmptyStart = !this.isKnown && noServersReason(error) === undefined;
      if (isEmptyStart) this.set([]);
      if (!isEmptyStart || ring !== undefined) report(error);
    };
    followEndpoints(ring ?? ID_CHECKER, source, { signal, onError, onEndpoints }).catch((error: unknown) => {
      if (!signal.aborted) report(error);
    });
  }

  /** Ends the source. */
  close(): void {
    this.#shutdown.abort();
    this.#addresses?.close();
  }
}
