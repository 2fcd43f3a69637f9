import { isBytes } from '../../base/core/bytes.js';
import type { Clock } from '../../base/core/clock.js';
import { MalformedError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Transport } from '../../base/core/transport.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import { ChannelRequests, type RequestsOptions } from '../../io/requests/request.js';
import type { RequestContext } from '../../io/requests/serve.js';
import { trace, tracingChannel, type TracedProposal } from '../../io/requests/traced.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import type { SessionAnswer } from '../sessions/answer.js';
import { noBatches } from '../sessions/leader-route.js';
import { Batcher } from './batcher.js';
import { encodeBatch, isBatch, stampedBatch } from './batch.js';
import type { CallResult } from './call-result.js';
import { decodeCall } from './command.js';
import type { CollectionMachine } from './machine.js';
import { stamped } from './stamp.js';

/** What a client asks a member for, as it crosses the network. */
export type ServiceRequest =
  /** A command of a session, or a batch of them: proposed here. Answered with a {@link SessionAnswer}, or a list of them. */
  | Uint8Array
  /** A query; `local` asks for what the member has by now. Answered with a {@link CallResult}. */
  | { readonly query: Uint8Array; readonly local: boolean };

/** Asks a member for its wall clock. */
export const TIME_OF_DAY = '$time';

/** Of commands that may share an entry. The proposal of that entry belongs to the trace of the first one alone. */
const batchChannel = /* @__PURE__ */ tracingChannel<TracedProposal>('batch');

/** What a {@link StateService} stands on. */
export interface ServiceOptions {
  readonly log: ReplicatedLog<SessionAnswer<CallResult>>;
  readonly machine: CollectionMachine;
  readonly clock: Clock;
  /** Answers requests that are none of a state. Default: they are refused */
  readonly onRequest: OnRequest | undefined;
}

/** Answers what a member is asked for besides the calls of its state. The body may come from outside: parse it. */
export type OnRequest = (body: unknown, signal?: AbortSignal) => unknown;

/** Requests that wait for something to happen may be many: each client may have thousands of them. */
const MOST_REQUESTS = 131_072;

/** Clients send a third of it at most. */
const MOST_BATCH_BYTES = 65_536;

/** For the batch of a client, which must not become part of another one. */
const ALONE: CallOptions = {};

/** Opens the requests of members and clients of a group on a transport. */
export function openStateRequests(transport: Transport, group: string, settings: RequestsOptions): ChannelRequests {
  const channel = transport.channel(`${group}/calls`);
  return new ChannelRequests(channel, { ...settings, maxPending: MOST_REQUESTS, maxServing: MOST_REQUESTS });
}

/** What a member does for clients, and for itself. */
export class StateService {
  readonly #options: ServiceOptions;
  readonly #batcher: Batcher<SessionAnswer<CallResult>>;

  constructor(options: ServiceOptions) {
    const { log } = options;
    this.#options = options;
    this.#batcher = new Batcher({
      propose: (command, call) => log.propose(command, call),
      proposeBatch: (commands) =>
        log.propose(encodeBatch(commands)) as Promise<unknown> as Promise<readonly SessionAnswer<CallResult>[]>,
    });
  }

  /**
   * Answers a request from outside.
   *
   * @param tellsAddresses - whether clients reach the members where these reach each other
   */
  answer(body: unknown, tellsAddresses: boolean, context: Pick<RequestContext, 'signal'>): unknown {
    if (isBytes(body)) return this.#propose(body); // without the signal, which takes a tenth of the time of a leader
    if (body === 'members') return this.#members(tellsAddresses);
    if (body === TIME_OF_DAY) return this.#options.clock.wall();
    if (body === 'effects') return this.#options.machine.effects.all;
    const { query, local } = Object(body) as Record<string, unknown>;
    if (isBytes(query)) return this.ask({ query, local: local === true }, context.signal);
    return this.answerOther(body, context.signal);
  }

  /** Answers a request that is none of a state. */
  answerOther(body: unknown, signal?: AbortSignal): unknown {
    const { onRequest } = this.#options;
    if (onRequest !== undefined) return onRequest(body, signal);
    const remedy = 'the client may have a newer version: upgrade the members';
    throw new MalformedError(`members do not know such a request; ${remedy}`);
  }

  /** Proposes a command here, or runs a query on what this member has. */
  async ask(request: ServiceRequest, signal?: AbortSignal): Promise<SessionAnswer<CallResult> | CallResult> {
    const { log, machine } = this.#options;
    const options = signal && { signal };
    if (isBytes(request)) return this.#propose(request, options);
    const call = decodeCall(request.query);
    if (!request.local) await log.read(options);
    return machine.query(call);
  }

  #propose(command: Uint8Array, options?: CallOptions): Promise<SessionAnswer<CallResult>> {
    const { log, machine, clock } = this.#options;
    const takesBatches = machine.programs.batches === true;
    if (isBatch(command)) {
      if (!takesBatches || command.length > MOST_BATCH_BYTES) return Promise.reject(noBatches());
      return this.#batcher.propose(stampedBatch(command, clock), ALONE);
    }
    const entry = stamped(command, clock);
    if (!takesBatches) return log.propose(entry, options);
    return trace(batchChannel, { bytes: entry.length }, () => this.#batcher.propose(entry, options));
  }

  /** As clients of any log are told: see `serveClients`. */
  #members(tellsAddresses: boolean): Readonly<Record<NodeId, string | null>> {
    const { addresses } = this.#options.log.status();
    return tellsAddresses ? addresses : Object.fromEntries(Object.keys(addresses).map((id) => [id, null]));
  }
}
