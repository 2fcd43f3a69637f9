import { QuorateError } from '../../core/errors.ts';
import type { Transport } from '../../core/transport.ts';
import { MemberAddresses } from '../../host/driver/member-addresses.ts';
import type { RequestHooks } from '../../host/requests/late-requests.ts';
import { MIN_TIMEOUT_MS, toWireTimeout } from '../../traffic/rpc/attempts.ts';
import { Endpoint } from '../../traffic/rpc/endpoint.ts';
import type { CallBody } from '../../traffic/rpc/wire.ts';
import type { ListedOwner } from './layout.ts';
import type { Shards } from './shards.ts';

/** The backoff between attempts at the same owner. A new owner is tried immediately. */
export const OWNER_BACKOFF = { backoffMs: 10, maxBackoffMs: 500 };

/** How long an answer may still take once its owner has lost the shard. A running owner has sent it by then. */
const LATE_ANSWER_MS = 2000;

/** One attempt of an RPC call. */
interface OwnerRequest {
  readonly head: string;
  readonly input: unknown;
  readonly signal?: AbortSignal | undefined;
}

/** Connects to the owners of shards, sends them RPC requests, and ends the requests to an owner that has vanished. */
export class OwnerRequests {
  readonly #shards: Shards;
  readonly #endpoint: Endpoint;
  /** For each shard, the owner that was called last, and the hooks that identify the requests to it. */
  readonly #called = new Map<number, { readonly token: bigint; readonly hooks: RequestHooks }>();
  /** The tokens of the owners that have just announced their shutdown. */
  readonly #leaving = new Set<bigint>();
  readonly #statuses: ReturnType<Shards['watch']>;

  constructor(shards: Shards, transport: Transport, channel?: string) {
    this.#shards = shards;
    this.#endpoint = Endpoint.of(transport, shards.clock, channel);
    this.#endpoint.addClient(this);
    this.#statuses = shards.watch();
    void this.#dialMembers(new MemberAddresses(transport));
  }

  /** Sends a request to an owner, which may be this process. */
  send(
    shard: number,
    owner: Pick<ListedOwner, 'id' | 'token'>,
    request: OwnerRequest,
    leftMs: number,
  ): Promise<unknown> {
    if (this.#leaving.size > 0 && this.#leaving.has(owner.token))
      return Promise.reject(new QuorateError('draining', `${owner.id} is shutting down`));
    const timeoutMs = toWireTimeout(Math.max(MIN_TIMEOUT_MS, leftMs));
    const body: CallBody = [request.head, request.input, timeoutMs];
    this.#endCallsIfMoved(shard);
    const { hooks } = this.#called.get(shard) ?? this.#called.getOrInsert(shard, { token: owner.token, hooks: {} });
    return this.#endpoint.requests.request(owner.id, body, { timeoutMs, signal: request.signal }, hooks);
  }

  /**
   * Called when a server announces its shutdown. Until the store shows that its shards have moved, a request to it could
   * be lost with its transport, and have an unknown outcome.
   */
  serverLeaves(id: string): void {
    const owners = this.#shards.status().owners.map((_, shard) => this.#shards.listedOwner(shard));
    const tokens = owners.flatMap((owner) => (owner?.id === id ? [owner.token] : []));
    for (const token of tokens) this.#leaving.add(token);
    this.#shards.clock.after(LATE_ANSWER_MS, () => tokens.forEach((token) => this.#leaving.delete(token)));
  }

  async close(): Promise<void> {
    await this.#statuses.return?.();
    await this.#endpoint.removeClient(this);
  }

  /** Keeps the transport's peer addresses in step with the members of the shard set. */
  async #dialMembers(addresses: MemberAddresses): Promise<void> {
    for await (const { members, owners } of this.#statuses) {
      // Include the owners, since a leaving member still owns shards.
      const all = new Map(
        [...owners, ...members].flatMap((member) => (member === null ? [] : [[member.id, member.address]])),
      );
      addresses.add(Array.from(all, ([id, address]) => ({ id, address, role: 'voter' })));
      addresses.keep([...all.keys()]);
      for (const shard of this.#called.keys()) this.#endCallsIfMoved(shard);
    }
    addresses.close();
  }

  /** Ends the calls to a shard's former owner. If its host has vanished, no connection error would end them. */
  #endCallsIfMoved(shard: number): void {
    const called = this.#called.get(shard);
    if (called === undefined || called.token === this.#shards.listedOwner(shard)?.token) return;
    this.#called.delete(shard);
    const message = `the owner of shard ${shard} has lost it without answering; retry only if the call is idempotent`;
    this.#shards.clock.after(LATE_ANSWER_MS, () =>
      this.#endpoint.requests.cancelAll(called.hooks, new QuorateError('shard-moved', message, { outcome: 'unknown' })),
    );
  }
}
