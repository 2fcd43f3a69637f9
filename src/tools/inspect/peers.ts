import type { Clock } from '../../base/core/clock.js';
import { QuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Transport } from '../../base/core/transport.js';
import { openRequests, type Requests } from '../../io/requests/request.js';

/** A request that one member passes on to another: what of it the other one looks at. */
export interface PeerRequest {
  readonly method: string;
  /** From the root of the inspection, such as `/status/member`. */
  readonly path: string;
  /** The header `Authorization`: the other one checks it by its own tokens. */
  readonly authorization: string | null;
  readonly body: string;
}

/** What came of it. */
export interface PeerAnswer {
  readonly status: number;
  /** JSON. */
  readonly body: string;
}

/** The same on all members. */
const CHANNEL = 'inspect';

/** How long another member has to say how it is: people wait for the page. */
const STATUS_WITHIN_MS = 700;

/** Commands such as adding a member take as long as they take; this is longer than people wait. */
const COMMAND_WITHIN_MS = 60_000;

/**
 * The inspections of the other members, by the transport that the members have in common: so nobody needs to know where they listen, and
 * who is not let in there does not get in here.
 */
export class Peers {
  readonly #requests: Requests;
  readonly id: NodeId;

  /** @throws QuorateError with code `channel-in-use` when the transport has an inspection already */
  constructor(transport: Transport, clock: Clock, answer: (request: PeerRequest) => Promise<PeerAnswer>) {
    this.id = transport.id;
    const handler = (body: unknown): Promise<PeerAnswer> => answer(parseRequest(body));
    this.#requests = openRequests(transport.channel(CHANNEL), { clock, handler, maxPending: 256, maxServing: 64 });
  }

  /** @throws as `request` of `openRequests` */
  async ask(member: NodeId, request: PeerRequest): Promise<PeerAnswer> {
    const timeoutMs = request.method === 'GET' ? STATUS_WITHIN_MS : COMMAND_WITHIN_MS;
    const { status, body } = Object(
      await this.#requests.request(member, request, { timeoutMs }),
    ) as Partial<PeerAnswer>;
    const isAnswer = Number.isInteger(status) && status! >= 200 && status! <= 599 && typeof body === 'string';
    if (isAnswer) return { status: status!, body };
    throw new QuorateError(
      'malformed',
      `${member} did not send a valid inspection response; upgrade that member first`,
    );
  }

  close(): Promise<void> {
    return this.#requests.close();
  }
}

function parseRequest(value: unknown): PeerRequest {
  const { method, path, authorization = null, body = '' } = Object(value) as Readonly<Record<string, unknown>>;
  const isText = [method, path, body].every((text) => typeof text === 'string');
  if (!isText || (authorization !== null && typeof authorization !== 'string')) {
    throw new QuorateError('malformed', 'the message is not a valid inspection request');
  }
  return { method, path, authorization, body } as PeerRequest;
}
