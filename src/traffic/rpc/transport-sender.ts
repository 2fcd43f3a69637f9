/** Connects an RPC client to a transport: sends each attempt of a call, and registers the addresses of the servers. */
import type { Clock } from '../../core/clock.ts';
import type { ListedMember } from '../../core/members.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import type { Transport } from '../../core/transport.ts';
import { dialRecord, looksLikeAddress, MemberAddresses } from '../../host/driver/member-addresses.ts';
import type { Waiter } from '../../host/requests/request.ts';
import { tracesRequests } from '../../host/requests/traced.ts';
import { MIN_TIMEOUT_MS, toWireTimeout, type Attempt, type AttemptsOptions, type AttemptSender } from './attempts.ts';
import { decodeOutput, encodeValue, type CallCodec } from './codecs.ts';
import { streamsInput, streamsOutput } from './contract.ts';
import type { Endpoint } from './endpoint.ts';
import { Negotiation } from './negotiation.ts';
import { checkJsonInput } from './outgoing-call.ts';
import { isQueueFull, QueueRetries } from './queue-retries.ts';
import type { ServerAddresses } from './servers.ts';
import type { CallBody } from './wire.ts';

/** Sends attempts as requests on a transport. */
export class TransportSender implements AttemptSender {
  readonly isQueueFull = isQueueFull;
  readonly #retries: QueueRetries;
  readonly #endpoint: Endpoint;
  readonly #clock: Clock;
  /** Chooses each call's codec; `undefined` if all calls use MessagePack. */
  readonly #negotiation: Negotiation | undefined;

  constructor(endpoint: Endpoint, codecs: readonly CallCodec[], { clock }: Pick<AttemptsOptions, 'clock'>) {
    this.#endpoint = endpoint;
    this.#clock = clock;
    this.#retries = new QueueRetries(clock, (attempt) => this.#request(attempt));
    this.#negotiation = codecs.length === 0 ? undefined : new Negotiation(codecs, clock);
  }

  begin({ to, input, call, leftMs: remainingMs, signal }: Attempt, waiter: Waiter): boolean {
    if (call.stream !== 'none' || this.#negotiation !== undefined || tracesRequests()) return false;
    const timeoutMs = toWireTimeout(remainingMs);
    const body: CallBody = [call.head.with(call.metadata), input ?? null, timeoutMs];
    this.#endpoint.requests.begin(to, body, { timeoutMs, signal }, waiter);
    return true;
  }

  request(attempt: Attempt): Promise<unknown> {
    return this.#retries.request(attempt);
  }

  /** Sends the call with the preferred codec, and falls back to the next if the server rejects it. */
  #request(attempt: Attempt): Promise<unknown> {
    const { to, input, call, leftMs: remainingMs, signal } = attempt;
    const [endpoint, negotiation] = [this.#endpoint, this.#negotiation];
    const { metadata, stream } = call;
    const codecs = negotiation?.choose(to, call);
    const options = { timeoutMs: toWireTimeout(remainingMs), signal };
    const value = streamsInput(stream) ? null : (input ?? null);
    const sent = codecs === undefined ? value : encodeValue(codecs.input, value);
    if (codecs !== undefined) checkJsonInput(call, codecs.input, value);
    const body: CallBody = [(codecs ?? call).head.with(metadata), sent, options.timeoutMs];
    const response =
      stream === 'none'
        ? endpoint.requests.request(to, body, options)
        : endpoint.streams.request(endpoint.requests, attempt, body, codecs);
    if (codecs === undefined) return response;
    const deadline = this.#clock.now() + remainingMs;
    return response.then(
      (output) => (streamsOutput(stream) ? output : decodeOutput(codecs.output, output)),
      (error: unknown) => {
        if (!negotiation!.isRefusal(error, to, call, codecs)) throw error;
        return this.request({ ...attempt, leftMs: Math.max(MIN_TIMEOUT_MS, deadline - this.#clock.now()) });
      },
    );
  }
}

/** Registers server addresses with a transport. */
export class TransportAddresses implements ServerAddresses {
  readonly check = checkNodeId;
  readonly #transport: Transport;
  readonly #members: MemberAddresses;

  constructor(transport: Transport) {
    this.#transport = transport;
    this.#members = new MemberAddresses(transport);
  }

  set(servers: readonly ListedMember[]): void {
    dialRecord(this.#transport, servers);
  }

  replace(ids: readonly NodeId[]): void {
    // Any name from a source counts as an address, as custom transports have addresses in any form. The
    // exception is a peer whose packets have told such a transport its address.
    this.#members.addListed(
      ids.map((id) => ({ id })),
      (id) => looksLikeAddress(id) || this.#transport.hasLearnedAddress?.(id) !== true,
    );
    this.#members.keep(ids);
  }

  close(): void {
    this.#members.close();
  }
}
