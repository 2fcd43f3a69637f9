/**
 * The JSON API behind the status page. It serves the status and commands of this process's parts, and queries the other
 * cluster members for an overview. A part is an inspected component, such as a store or a job queue; a part of kind
 * `log` is a member of a replicated log.
 */
import { tryOrUndefined } from '../../core/callback-results.ts';
import type { Clock } from '../../core/clock.ts';
import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { isDefiniteRefusal } from '../../core/outcome.ts';
import { withTimeout } from '../../core/waiting/index.ts';
import type { Tokens } from '../../traffic/http/tokens.ts';
import { buildClusterView, type ClusterView } from './cluster.ts';
import type { CommandRecord, Commands } from './commands.ts';
import { readEvents, SHARED_EVENTS, type EventLog, type MemberEvent } from './events.ts';
import { readLogStatus } from './log-status.ts';
import type { ShownPayloads } from './options.ts';
import type { PartCommand } from './part.ts';
import { toErrorFields, type NamedPart } from './parts.ts';
import type { PeerAnswer, PeerRequest, Peers } from './peers.ts';
import { toJson, type Json } from './to-json.ts';
import { ViewReader, type ViewRequest } from './views/view.ts';

/** The dependencies of the {@link Api}. */
export interface ApiDependencies {
  readonly parts: ReadonlyMap<string, NamedPart>;
  readonly tokens: Tokens;
  readonly payloads: ShownPayloads;
  readonly commands: Commands;
  readonly events: EventLog;
  readonly clock: Clock;
  /** The client for other members; `null` if there is no transport. */
  peers(): Peers | null;
}

/** A request over HTTP, or from another member. Members do not forward the query. */
interface ApiRequest extends PeerRequest {
  readonly query?: ViewRequest['query'];
}

interface JsonResponse {
  readonly status: number;
  readonly json: unknown;
}

/** The status of all parts of this process. */
interface Status {
  readonly member: NodeId | null;
  readonly parts: Json;
}

/** Another member's response to `/status`. */
interface PeerStatus {
  readonly parts: Json;
  readonly events: readonly MemberEvent[];
}

/** The timeout for a part's `status()`, which may do I/O. */
const STATUS_TIMEOUT_MS = 500;

const statusByOutcome = { done: 200, failed: 409, unknown: 504 } as const satisfies Record<
  CommandRecord['outcome'],
  number
>;

/** Routes API requests from scripts, the status page and other members. */
export class Api {
  readonly #deps: ApiDependencies;
  readonly #views: ViewReader;

  constructor(deps: ApiDependencies) {
    this.#deps = deps;
    this.#views = new ViewReader(deps.clock);
  }

  /**
   * Handles an API request, and turns any error into an error response.
   *
   * @param isFromPeer - whether another member forwarded the request
   */
  async answer(request: ApiRequest, isFromPeer = false): Promise<PeerAnswer> {
    try {
      const { status, json } = await this.#route(request, isFromPeer);
      return { status, body: JSON.stringify(json) };
    } catch (error) {
      const outcome = isQuorateError(error) ? error.outcome : 'unknown';
      return { status: httpStatusOf(error), body: JSON.stringify({ outcome, error: toErrorFields(error) }) };
    }
  }

  async #route(apiRequest: ApiRequest, isFromPeer: boolean): Promise<JsonResponse> {
    const { query, ...request } = apiRequest;
    const { method, path, authorization } = request;
    const user = await this.authorize(authorization);
    const [first, second, third, ...rest] = path.slice(1).split('/').map(decode);
    if (first === 'members' && second !== undefined && !isFromPeer) return this.#forward(second, request);
    const isCommand = first === 'commands' && third !== undefined && rest.length === 0;
    if (isCommand && method === 'POST') return this.#command(user, second!, third, request.body);
    if (isCommand || method !== 'GET')
      throw new QuorateError('wrong-method', `${path} does not accept ${method}; use POST for commands, else GET`);
    if (path === '/cluster') return ok((await this.#overview(authorization)).clusters);
    if (path === '/overview') return ok(await this.#overview(authorization));
    if (path === '/status') {
      const events = isFromPeer && { events: this.#deps.events.after(0).slice(-SHARED_EVENTS) };
      const listed = [...this.#deps.parts.values()].filter(({ part }) => part?.isUnlisted?.() !== true);
      return ok({ ...(await this.#status(listed)), ...events });
    }
    if (first === 'views' && third !== undefined && rest.length === 0 && query !== undefined) {
      const { views = {} } = this.#part(second!).require();
      return ok(await this.#views.read(views, third, { query, payloads: this.#deps.payloads }));
    }
    if (first === 'status' && third === undefined) return ok(await this.#readStatus(this.#part(second!)));
    throw new QuorateError('not-found', `there is nothing at ${path}; see /cluster, /status, /events and /metrics`);
  }

  /**
   * Returns the name of the token's owner, or `null` if no tokens are configured.
   *
   * @throws QuorateError with code `unauthorized`
   */
  async authorize(authorization: string | null): Promise<string | null> {
    const { tokens } = this.#deps;
    const user = await tokens.ownerOf(authorization);
    if (user !== null || !tokens.isConfigured) return user;
    const problem = authorization === null ? 'the request has no token' : 'the token was refused';
    throw new QuorateError('unauthorized', `${problem}; send a valid one in the header Authorization: Bearer TOKEN`);
  }

  #part(name: string): NamedPart {
    const part = this.#deps.parts.get(name);
    if (part !== undefined) return part;
    const partNames = [...this.#deps.parts.keys()].join(', ') || 'none';
    throw new QuorateError('not-found', `there is no part ${name}; there are ${partNames}`);
  }

  async #command(user: string | null, part: string, command: string, body: string): Promise<JsonResponse> {
    if (user === null)
      throw new QuorateError('read-only', 'commands are disabled: set the option token to enable them');
    const [record, result] = await this.#deps.commands.run(user, this.#part(part), command, parseBody(body));
    return { status: statusByOutcome[record.outcome], json: { ...record, result } };
  }

  async #forward(member: NodeId, request: PeerRequest): Promise<JsonResponse> {
    const peers = this.#deps.peers();
    if (peers === null) await this.#requireOwnId(member);
    const forwarded = { ...request, path: request.path.replace(/^\/members\/[^/]*/, '') };
    const isLocal = peers === null || peers.id === member;
    const { status, body } = isLocal ? await this.answer(forwarded, true) : await peers.ask(member, forwarded);
    return { status, json: JSON.parse(body) };
  }

  /**
   * Checks that `member` is this process. Without a transport, the id is only in a part's status.
   *
   * @throws QuorateError
   */
  async #requireOwnId(member: NodeId): Promise<void> {
    const statuses = Array.from(this.#deps.parts.values(), (part) => this.#readStatus(part).catch(() => null));
    const ids = (await Promise.all(statuses)).map((status) => (Object(status) as { readonly id?: Json }).id);
    if (ids.includes(member)) return;
    const problem = `no part here has the id ${member}, and this inspection cannot reach other members`;
    throw new QuorateError('not-found', `${problem}; set the option transport, or ask that member directly`);
  }

  /** Returns the status and the available commands of the given parts, or of all parts by default. */
  async #status(selectedParts: Iterable<NamedPart> = this.#deps.parts.values()): Promise<Status> {
    const parts = Array.from(selectedParts, async (part) => [part.name, await this.#describe(part)]);
    return { member: this.#deps.peers()?.id ?? null, parts: Object.fromEntries(await Promise.all(parts)) as Json };
  }

  async #describe(part: NamedPart): Promise<Json> {
    try {
      const { kind, commands, verdict, details } = part.require();
      const status = await this.#readStatus(part);
      const partVerdict = verdict?.() ?? null;
      return {
        kind,
        ...(partVerdict && { verdict: toJson(partVerdict) }),
        status,
        ...details?.(),
        ...(this.#deps.tokens.isConfigured && { commands: describeCommands(commands) }),
      };
    } catch (error) {
      return { kind: part.part?.kind ?? 'other', error: toErrorFields(error) };
    }
  }

  async #readStatus(part: NamedPart): Promise<Json> {
    const timeoutOptions = { clock: this.#deps.clock, timeoutMs: STATUS_TIMEOUT_MS, what: `status() of ${part.name}` };
    return toJson(await withTimeout(timeoutOptions, () => part.require().status()));
  }

  /** Returns the health of each cluster and the status of all parts. One combined response saves the page a request. */
  async #overview(
    authorization: string | null,
  ): Promise<{ readonly clusters: ClusterView[]; readonly status: Status }> {
    const logs = [...this.#deps.parts.values()].filter(({ part }) => part?.kind === 'log');
    const before = (await this.#status(logs)).parts;
    const members = logs.flatMap(({ name }) => Object.keys(readLogStatus(before, name)?.addresses ?? {}));
    const others = await this.#queryPeers([...new Set(members)], {
      method: 'GET',
      path: '/status',
      authorization,
      body: '',
    });
    const status = await this.#status(); // read again: it may have changed while the peers were queried
    const clusters = logs.flatMap(({ name }) => {
      const localStatus = readLogStatus(status.parts, name);
      if (localStatus === null) return [];
      const answers = others.flatMap((answer) => readLogStatus(answer.parts, name) ?? []);
      return [{ ...buildClusterView(name, localStatus, answers), events: others.flatMap(({ events }) => events) }];
    });
    return { clusters, status };
  }

  /** Fetches the status of the other members. Skips any that fail, because the leader's status has the reason. */
  async #queryPeers(members: readonly NodeId[], request: PeerRequest): Promise<readonly PeerStatus[]> {
    const peers = this.#deps.peers();
    if (peers === null) return [];
    const others = members.filter((member) => member !== peers.id);
    const answers = others.map(async (member) => {
      const { status, body } = await peers.ask(member, request);
      if (status !== 200) return undefined;
      const { parts = null, events } = Object(JSON.parse(body)) as Readonly<Record<string, Json>>;
      return { parts, events: readEvents(member, events) };
    });
    const settled = await Promise.allSettled(answers);
    return settled.flatMap((answer) => (answer.status === 'fulfilled' ? (answer.value ?? []) : []));
  }
}

function ok(json: unknown): JsonResponse {
  return { status: 200, json };
}

/** Describes the available commands, with the current choices for their arguments. */
function describeCommands(commands: Readonly<Record<string, PartCommand>>): Json {
  const available = Object.entries(commands).filter(([, { isAvailable }]) => isAvailable?.() !== false);
  const described = available.map(([name, { description, args = {} }]) => {
    const shown = Object.entries(args).map(([arg, { choices, ...rest }]) => [arg, { ...rest, choices: choices?.() }]);
    return [name, { description, args: Object.fromEntries(shown) as object }];
  });
  return toJson(Object.fromEntries(described));
}

function decode(segment: string): string {
  return tryOrUndefined(() => decodeURIComponent(segment)) ?? segment;
}

/** @throws QuorateError with code `malformed` */
function parseBody(text: string): unknown {
  try {
    return text === '' ? {} : JSON.parse(text);
  } catch (cause) {
    throw new QuorateError('malformed', 'the body is not JSON', { cause });
  }
}

/**
 * Maps an error to an HTTP status, using the `inspection` column of the error table. Errors without an entry come from
 * another member: 502 for a definite failure, and 504 for an unknown outcome.
 */
function httpStatusOf(error: unknown): number {
  if (!isQuorateError(error)) return 500;
  return meaningOf(error).inspection ?? (isDefiniteRefusal(error) ? 502 : 504);
}
