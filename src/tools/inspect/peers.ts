/** Forwards API requests between the status pages ("inspections") of a cluster's members. */
import type { Clock } from '../../core/clock.ts';
import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Transport } from '../../core/transport.ts';
import { ChannelRequests, type Requests } from '../../host/requests/request.ts';

/** The fields of an HTTP request that one member forwards to another. */
export interface PeerRequest {
  readonly method: string;
  /** The path relative to the inspection's root, such as `/status/member`. */
  readonly path: string;
  /** The `Authorization` header. The receiving member checks it against its own tokens. */
  readonly authorization: string | null;
  readonly body: string;
}

/** The response to a {@link PeerRequest}. */
export interface PeerAnswer {
  readonly status: number;
  /** The response body, as JSON. */
  readonly body: string;
}

/** The transport channel, which must be the same on all members. */
const CHANNEL = 'inspect';

/** The timeout for a peer's status. It is short because an operator is waiting for the page. */
const STATUS_TIMEOUT_MS = 700;

/** The timeout for a forwarded command. It is generous because commands such as adding a member can be slow. */
const COMMAND_TIMEOUT_MS = 60_000;

/**
 * Sends requests to the inspections of other members over the cluster's transport. Their HTTP addresses are therefore
 * not needed, and the transport's access control applies.
 */
export class Peers {
  readonly #requests: Requests;
  readonly id: NodeId;

  /** @throws QuorateError with code `channel-in-use` when the transport has an inspection already */
  constructor(transport: Transport, clock: Clock, answer: (request: PeerRequest) => Promise<PeerAnswer>) {
    this.id = transport.id;
    const handler = (body: unknown): Promise<PeerAnswer> => answer(parseRequest(body));
    this.#requests = new ChannelRequests(transport.channel(CHANNEL), {
      clock,
      handler,
      maxPending: 256,
      maxServing: 64,
    });
  }

  /** Forwards a request to another member. @throws the same errors as `Requests.request` */
  async ask(member: NodeId, request: PeerRequest): Promise<PeerAnswer> {
    const timeoutMs = request.method === 'GET' ? STATUS_TIMEOUT_MS : COMMAND_TIMEOUT_MS;
    const { status, body } = Object(
      await this.#requests.request(member, request, { timeoutMs }),
    ) as Partial<PeerAnswer>;
    const isValid = Number.isInteger(status) && status! >= 200 && status! <= 599 && typeof body === 'string';
    if (isValid) return { status: status!, body };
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
  const hasStrings = [method, path, body].every((text) => typeof text === 'string');
  if (!hasStrings || (authorization !== null && typeof authorization !== 'string')) {
    throw new QuorateError('malformed', 'the message is not a valid inspection request');
  }
  return { method, path, authorization, body } as PeerRequest;
}
