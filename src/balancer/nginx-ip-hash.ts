/** A port of nginx's `ip_hash`. The constants are those of nginx, so that both map a client to the same server. */
import { checkSync } from '../core/callback-results.ts';
import { InvalidOptionError } from '../core/errors.ts';
import type { Lease, NodesLike, PickView } from './balancer.ts';
import { canPick } from './candidates.ts';
import { ipBytes } from './keys/client-address.ts';
import { serverFullError } from './layers/wait-keys.ts';
import { Members, UncountedMember } from './members.ts';
import { breakTie } from './nginx-least-connections.ts';
import { FULL } from './reasons.ts';

/** Options of {@link NginxIpHash}. */
export interface NginxIpHashOptions<Context> {
  /** Returns the address of the client, such as `request.socket.remoteAddress` or the result of `clientAddress`. */
  readonly address: (context: Context) => string | null | undefined;
}

const HASH_SEED = 89;
const HASH_MULTIPLIER = 113;
const HASH_MODULUS = 6271;
/** How many times the address is rehashed if its server is down. */
const MAX_RETRIES = 20;
/** The bytes that nginx hashes for clients on UNIX sockets. */
const NO_ADDRESS = /* @__PURE__ */ new Uint8Array(3);

/** A server with its current weight in the fallback round robin. */
class Peer extends UncountedMember {
  current = 0;
}

/**
 * Picks the same server for the same client, exactly as nginx's `ip_hash` does with the same servers, order and
 * weights. It hashes the first three bytes of an IPv4 address, so a /24 network shares a server. IPv6 addresses are
 * hashed whole. An invalid address counts as 0.0.0.0.
 *
 * Use it to replace nginx. Each change of the list or of a weight moves most clients; `ConsistentHashing` moves few.
 * Clients of a server that is down are spread over the others, and return later. Under `ConnectionLimits`, a client
 * waits for its full server.
 *
 * O(servers). Weights must be whole numbers. Keep their sum to a few hundred.
 *
 * @typeParam Context - the argument of `pick`, such as a request, from which `address` extracts the client's address
 */
export class NginxIpHash<Context> extends Members<Peer, Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'NginxIpHash';
  }

  /** {@inheritDoc Balancer.weighting} */
  readonly weighting = 'placed';
  readonly #address: (context: Context) => string | null | undefined;
  /** All servers, including unavailable ones, in the order in which they were added. */
  #peers: readonly Peer[] = [];
  /** The cached sum of all weights. Reset to 0 by a change, and recomputed at the next pick. */
  #totalWeight = 0;

  /** @throws InvalidOptionError for an invalid option or server, including a weight that is not a whole number */
  constructor(nodes: NodesLike, options: NginxIpHashOptions<Context>) {
    super();
    this.#address = options.address;
    this.addAll(nodes);
  }

  /** Adds a server at the end of the list, or changes its weight. @throws InvalidOptionError */
  override add(node: string, weight = 1): void {
    if (Number.isFinite(weight) && weight % 1 !== 0)
      throw new InvalidOptionError(`weight of ${node}`, weight, 'a whole number from 0');
    super.add(node, weight);
    this.#totalWeight = 0;
  }

  /** Removes a server. Returns whether it was there. */
  override remove(node: string): boolean {
    this.#totalWeight = 0;
    return super.remove(node);
  }

  /** Picks the server for a client's address. @throws NoNodeError; OverloadedError if that server is full */
  pick(context: Context, view?: PickView): Lease {
    const active = this.active();
    if (this.#totalWeight === 0) {
      this.#peers = Array.from(this.members());
      for (const { weight } of this.#peers) this.#totalWeight += weight;
    }
    const bytes = this.affinityKeyOf(context);
    for (let hash = HASH_SEED, retries = 0; retries <= MAX_RETRIES; retries++) {
      for (const byte of bytes) hash = (hash * HASH_MULTIPLIER + byte) % HASH_MODULUS; // continues the previous hash
      const peer = this.#peerAt(hash % this.#totalWeight);
      if (canPick(peer, view)) return peer.lease();
      if (peer.reasons === FULL && !view?.excluded.size) throw serverFullError('key', peer.node);
    }
    // Fall back to weighted round robin, as nginx does. `breakTie` rotates among equally loaded servers, and here every
    // load is 0.
    return breakTie(this.candidates(active, view), active[0]!).lease();
  }

  /** The key by which a grouping layer chooses the request's group. @internal */
  affinityKeyOf(context: Context): Uint8Array {
    return hashedBytes(this.#address(context));
  }

  /** @internal */
  protected member(node: string, order: number): Peer {
    return new Peer(node, order);
  }

  #peerAt(point: number): Peer {
    let index = 0;
    for (let remaining = point; remaining >= this.#peers[index]!.weight; index++)
      remaining -= this.#peers[index]!.weight;
    return this.#peers[index]!;
  }
}

/** The bytes that nginx hashes: the first three of an IPv4 address, or all of an IPv6 address. */
function hashedBytes(address: string | null | undefined): Uint8Array {
  if (!address) return NO_ADDRESS;
  const bytes = ipBytes(checkSync('address', address));
  if (bytes === undefined) return NO_ADDRESS;
  return bytes.length === 4 ? bytes.subarray(0, 3) : bytes;
}
