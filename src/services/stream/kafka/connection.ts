import type { Clock } from '../../../core/clock.ts';
import { unlessAborted, waitAtMost, Lifetime } from '../../../core/waiting/index.ts';
import { ATTEMPT_MS } from '../../engine-client/link.ts';
import type { KafkaConnection } from './client.ts';
import { fromKafka } from './errors.ts';

/** Connects a client, and leaves no socket open if that fails. */
export async function connectClient<Client extends KafkaConnection>(client: Client): Promise<Client> {
  try {
    await client.connect();
    return client;
  } catch (error) {
    await client.disconnect().catch(() => null); // the original error is more useful
    throw error;
  }
}

/**
 * Disconnects a client once its pending work has settled, since that work would reconnect it. During an outage, this
 * resolves after a timeout and the disconnect continues in the background.
 */
async function disconnectAfter(
  clock: Clock,
  work: Iterable<Promise<unknown>>,
  client: Promise<KafkaConnection>,
): Promise<void> {
  const disconnected = Promise.allSettled(work).then(async () => (await client).disconnect());
  await waitAtMost({ clock, timeoutMs: ATTEMPT_MS }, Promise.allSettled([disconnected]));
}

interface ActiveClient<Client> {
  readonly client: Promise<Client>;
  readonly calls: Set<Promise<unknown>>;
}

/** An admin client that is replaced after each failure. Otherwise kafkajs would keep contacting a former leader. */
export class Connection<Client extends KafkaConnection> {
  readonly #clock: Clock;
  readonly #connect: () => Promise<Client>;
  readonly #disconnects = new Set<Promise<unknown>>();
  readonly #lifetime = new Lifetime('the engine');
  #active: ActiveClient<Client> | undefined;

  constructor(clock: Clock, connect: () => Promise<Client>) {
    this.#clock = clock;
    this.#connect = connect;
  }

  /**
   * Runs a request on the current client, connecting first if necessary.
   * @param signal - aborts the wait, but not the request
   * @throws the error translated by `fromKafka`; ClosedError
   */
  async use<Result>(request: (client: Client) => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    this.#lifetime.requireOpen();
    signal?.throwIfAborted();
    const active = (this.#active ??= { client: this.#connect(), calls: new Set() });
    const call: Promise<Result> = active.client
      .then(request)
      .catch((error: unknown) => {
        if (this.#active === active) this.#discardClient();
        throw fromKafka(error);
      })
      .finally(() => active.calls.delete(call));
    active.calls.add(call);
    return unlessAborted(call, signal);
  }

  close(): Promise<void> {
    return this.#lifetime.close(async () => {
      this.#discardClient();
      await Promise.all(this.#disconnects);
    });
  }

  #discardClient(): void {
    if (this.#active === undefined) return;
    const { calls, client } = this.#active;
    const ended: Promise<unknown> = disconnectAfter(this.#clock, calls, client).then(() =>
      this.#disconnects.delete(ended),
    );
    this.#disconnects.add(ended);
    this.#active = undefined;
  }
}
