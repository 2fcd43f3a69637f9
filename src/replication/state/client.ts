import type { Clock } from '../../core/clock.ts';
import type { FixedMembers } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { type ReportOptions, type Reporter } from '../../core/report.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import type { Transport } from '../../core/transport.ts';
import { closeAfterDrain } from '../../core/waiting/work.ts';
import { checkGroup } from '../../host/driver/group.ts';
import { resolveReporting } from '../../host/driver/node-options.ts';
import { LeaderRoute, type AskOptions } from '../../host/sessions/leader-route.ts';
import type { CallResult } from './call-result.ts';
import { Caller, type CallSettings } from './caller.ts';
import type { OperatorRoute } from '../../host/cluster/ask-leader.ts';
import { clusterCalls, type ClusterCalls } from './cluster/calls.ts';
import { prefixOfPart } from './combine.ts';
import type { AnyState, Calls } from './define.ts';
import { every } from '../../host/requests/every.ts';
import { openStateRequests, payloadLimitOf } from './service.ts';
import { READ } from './watches/protocol.ts';
import { Watches, type WatchOptions, type WatchQuery } from './watches/watches.ts';

/** Options shared by members and clients. */
export interface ClientSettings<State extends AnyState = AnyState> extends ReportOptions {
  /** The state that the members replicate, as returned by `defineState`. */
  readonly state: State;
  /** The name of the members' group. @defaultValue `'raft'` */
  readonly group?: string;
  /**
   * The timeout for a call including its retries, in milliseconds; 1 to 2^31 - 1.
   *
   * @defaultValue 30,000: long enough to elect a new leader, short enough to reveal a wrong address
   */
  readonly callTimeoutMs?: number;
  /**
   * The maximum number of open watches, 1 to 60,000. A member with this many waiting watches also refuses new ones from
   * clients.
   *
   * @defaultValue 50,000
   */
  readonly maxWatches?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** Random source for the jitter between retries, uniform in [0, 1). @defaultValue `systemRandom` */
  readonly random?: () => number;
}

/** The keys of {@link ClientSettings}, without `state`. */
export const CLIENT_KEYS = 'group callTimeoutMs maxWatches clock random onError log';

/** {@link ClientSettings}, validated and with defaults applied. */
export type CheckedSettings = Required<Omit<ClientSettings, keyof ReportOptions>> & {
  readonly reporter: Reporter;
  /** The options that are passed on to the node, the session and the channel for requests. */
  readonly reporting: ReportOptions;
};

/** Options of {@link openClient}. */
export interface ClientOptions<State extends AnyState = AnyState> extends ClientSettings<State> {
  /** The transport that connects to the members. It stays open when the client closes. */
  readonly transport: Transport;
  /** Some members: a list, or a record of addresses. The client discovers the other members. */
  readonly members: FixedMembers;
}

/** A client of the members that replicate a state. Made by {@link openClient}. */
export interface StateClient<State extends AnyState = AnyState> extends ClusterCalls, AsyncDisposable {
  /** A call for each function of the state: `await client.state.put('a', 1)`. */
  readonly state: Calls<State>;
  /**
   * Returns the calls of `state` with a signal, or with local reads: `await client.with({ reads: 'local' }).get('a')`.
   */
  with(settings: CallSettings): Calls<State>;
  /** Watches a query: `for await (const seats of client.watch('seatsOf', ['ann']))`. */
  readonly watch: WatchQuery<State>;
  /**
   * Sends a request to the leader's `onRequest` handler and resolves with its answer. Does not retry. After an error,
   * the next request goes to another member or to the new leader.
   *
   * @throws the same errors as `Requests.request`
   */
  ask(body: unknown, options?: AskOptions): Promise<unknown>;
  /**
   * The members that this client knows. `knownLeader` is the last known leader, or `null`; the client updates it after
   * a command or a late answer, but not after a query that is answered quickly. `leader` is the member that the client
   * asks next, which is a guess while no leader is known.
   */
  status(): { readonly members: readonly NodeId[]; readonly leader: NodeId; readonly knownLeader: NodeId | null };
  /** Closes the client; pending calls reject. Closing twice is harmless. */
  close(): Promise<void>;
}

/** An internal extension of clients and members, for loops that retry `ask`. */
export interface WithRouteSignal {
  /** Returns a signal that aborts when the route changes, so that a retry can skip its backoff. See `LeaderRoute`. */
  readonly retrySignal?: (() => AbortSignal) | undefined;
}

/** An internal extension of clients and members, for services that size their batches and pages. */
export interface WithPayloadLimit {
  /** The maximum payload of a request or an answer, in bytes. */
  readonly roomBytes?: number | undefined;
}

/** The calls and watches of one part of a state. */
export type PartClient<Part extends AnyState> = Pick<StateClient<Part>, 'with' | 'watch'>;

/** An internal extension of clients and members, for a state from `combineStates`. */
export interface WithParts {
  /** Returns a client for one part. Call it once per part. */
  readonly partOf: <Part extends AnyState>(name: string) => PartClient<Part>;
}

/** Creates {@link WithParts.partOf}. */
export function createPartClients(caller: Caller, watches: Watches): WithParts['partOf'] {
  return <Part extends AnyState>(name: string): PartClient<Part> => {
    const part = caller.partOf(name);
    const watch = (query: string, args: readonly unknown[] = [], options?: WatchOptions): unknown =>
      watches.follow(prefixOfPart(name) + query, args, options?.signal);
    return { with: (settings) => part.calls(settings), watch: watch as WatchQuery<Part> };
  };
}

/** How often a client refreshes its member list in the background, in milliseconds. */
const REFRESH_MEMBERS_MS = 60_000;

/**
 * The upper limit of `maxWatches`. A member serves 65,536 requests of one peer at a time, and commands need some of
 * that capacity.
 */
const MAX_WATCHES = 60_000;

/** Checks the settings and fills in the defaults. @throws InvalidOptionError */
export function checkClientSettings(options: ClientSettings): CheckedSettings {
  const { state, group = 'raft', callTimeoutMs = 30_000, maxWatches = 50_000, random = systemRandom } = options;
  const { reporter, ...reporting } = resolveReporting(options);
  return {
    state,
    group: checkGroup(group),
    callTimeoutMs: checkNumber('callTimeoutMs', callTimeoutMs, { min: 1, max: 2 ** 31 - 1, integer: false }),
    maxWatches: checkNumber('maxWatches', maxWatches, { min: 1, max: MAX_WATCHES }),
    clock: options.clock ?? systemClock,
    random,
    reporter,
    reporting,
  };
}

/**
 * Opens a client. The client finds the leader, follows leader and membership changes, and retries calls until they are
 * answered. Each command is applied exactly once. Works in any runtime; on Node.js, `connect` from `quorate/state/node`
 * also opens the transport.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `channel-in-use` when the transport has a client of this group already
 */
export function openClient<State extends AnyState>(options: ClientOptions<State>): StateClient<State> {
  checkOptionKeys('openClient', options, `${CLIENT_KEYS} state transport members`);
  return openClientWith(options, () => ({}));
}

/**
 * As {@link openClient}, with further administrative calls from `extraCalls`. Retries use `route.news`, which returns a
 * signal that aborts when the route changes.
 *
 * @param sibling - the route of another client of the same log, whose view of the cluster this one shares
 */
export function openClientWith<State extends AnyState, More extends object>(
  options: ClientOptions<State>,
  extraCalls: (operator: OperatorRoute & { readonly route: LeaderRoute }) => More,
  sibling?: LeaderRoute,
): StateClient<State> & More {
  const settings = checkClientSettings(options);
  const { clock, random, group, state: definition, reporting } = settings;
  const { transport, members } = options;
  const requests = openStateRequests(transport, group, { clock, random, ...reporting });
  let route: LeaderRoute<CallResult>;
  try {
    route = new LeaderRoute({ transport, requests, members, sibling });
  } catch (error) {
    void requests.close();
    throw error;
  }
  route.cluster.report = settings.reporter.failures('a member belongs to another cluster');
  const caller = new Caller({ ...settings, definition, route });
  const watches = new Watches({
    ...settings,
    definition,
    ask(request, { signal, timeoutMs }, call) {
      const ask = (): Promise<unknown> => route.ask(request, signal, timeoutMs, true, call);
      return request === READ ? requests.inBackground(ask) : ask();
    },
    currentMember: () => route.leader,
    routeChanged: route.news,
    withRetries: (name, ask, signal) => caller.withRetries(name, ask, signal),
  });
  const stopRefreshing = sibling
    ? null
    : every(clock, REFRESH_MEMBERS_MS, () => requests.inBackground(() => route.learnMembers()));
  const close = (): Promise<void> =>
    closeAfterDrain(null, async () => {
      stopRefreshing?.();
      watches.close();
      await caller.close();
      await requests.close();
    });
  return {
    ...clusterCalls({ ...settings, route }),
    ...extraCalls({ ...settings, route }),
    state: caller.calls(),
    with: (callOptions) => caller.calls(callOptions),
    watch: watches.open.bind(watches) as WatchQuery<State>,
    ask: (body, callOptions) => caller.ask(body, callOptions),
    status: () => ({ members: route.members, leader: route.leader, knownLeader: route.knownLeader }),
    ...({ retrySignal: route.news, roomBytes: payloadLimitOf(transport, settings.group) } satisfies WithRouteSignal &
      WithPayloadLimit),
    ...({ partOf: createPartClients(caller, watches) } satisfies WithParts),
    close,
    [Symbol.asyncDispose]: close,
  };
}
