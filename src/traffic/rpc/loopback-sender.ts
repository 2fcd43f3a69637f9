import type { NodeId } from '../../base/core/node-id.ts';
import type { ChannelRequests, Waiter } from '../../io/requests/request.ts';
import type { Attempt } from './attempts.ts';
import { TransportSender } from './transport-sender.ts';

/**
 * The sender of a client with the option `loopback`. All clients of a transport share one channel, so the option applies
 * to each attempt and not to the channel.
 */
export class LoopbackSender extends TransportSender {
  readonly #id: NodeId;
  readonly #requests: ChannelRequests;

  constructor(id: NodeId, ...parts: ConstructorParameters<typeof TransportSender>) {
    super(...parts);
    this.#id = id;
    this.#requests = parts[0].requests;
  }

  override begin(attempt: Attempt, waiter: Waiter): boolean {
    return this.#requests.withLoopback(this.#id, () => super.begin(attempt, waiter));
  }

  override request(attempt: Attempt): Promise<unknown> {
    return this.#requests.withLoopback(this.#id, () => super.request(attempt));
  }
}
