import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import type { ReportOptions } from '../../../core/report.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import { retryTemporary } from '../../../core/waiting/index.ts';
import { CALL, withAttempts } from '../../../host/sessions/attempts.ts';
import { isWorthRepeating } from '../../../host/sessions/retrying-call.ts';
import {
  CLIENT_KEYS,
  openClient,
  type ClientOptions,
  type ClientSettings,
  type StateClient,
  type WithRouteSignal,
  type WithPayloadLimit,
} from '../../../replication/state/client.ts';
import { pickClusterCalls, type ClusterCalls } from '../../../replication/state/cluster/calls.ts';
import type { CoordinationStore } from '../store.ts';
import { createEmbeddedStore, createLeaseGranter, type StoreAccess } from './access.ts';
import { readChangesPaged, type ChangesPage } from './pages.ts';
import { GROUP } from './replica.ts';
import type { StoreStatus } from './service.ts';
import { storeState } from './state.ts';
import { WATCH_MS } from './watch-hub.ts';

/** Options of {@link openStoreClient}: the options of `openClient`, except `state`. */
export type StoreClientOptions = Omit<ClientOptions<typeof storeState>, 'state'>;

/** A client of an embedded store. Made by {@link openStoreClient}. */
export interface StoreClient extends CoordinationStore, ClusterCalls {}

/** How long a watch waits beyond the member's long-poll time, and for a late page, in milliseconds. */
const GRACE_MS = 10_000;

const BACKOFF = { backoffMs: 20, maxBackoffMs: 1000 };

/**
 * Opens a client of the members of an embedded store, on a custom transport, from another process or a browser. In
 * Node.js, `connectStore` from `quorate/coordination/node` also opens the transport for you.
 *
 * @throws whatever `openClient` throws
 */
export function openStoreClient(options: StoreClientOptions): StoreClient {
  const keys = `${CLIENT_KEYS} transport members` as const;
  const { group = GROUP } = checkOptionKeys('openStoreClient', options, keys);
  return toStoreClient(openClient({ ...pickOptions(options, keys), group, state: storeState }), options);
}

/**
 * Wraps a client of the replicated store state in a `StoreClient`. It forwards the client's payload limit (`roomBytes`)
 * and its signal for leader changes (`retrySignal`). The `left` request asks for the remaining time of leases.
 */
export function toStoreClient(
  client: StateClient<typeof storeState>,
  options: Pick<ClientSettings, 'clock' | 'random'> & ReportOptions,
): StoreClient {
  const { clock, random } = options;
  const { roomBytes } = client as WithPayloadLimit;
  const access: StoreAccess = {
    roomBytes,
    clock: clock ?? systemClock,
    retrySignal: (client as WithRouteSignal).retrySignal,
    with: (settings) => client.with(settings),
    watch: (watch, signal) =>
      readChangesPaged((skip) => fetchPage(client, { watch, skip, roomBytes }, options, signal)),
    grant: createLeaseGranter(client, random),
    renew: async (ids, signal) => (await client.ask({ renew: ids }, { signal, idempotent: true })) as readonly number[],
    remainingMs: async (ids) => (await client.ask({ left: ids }, { idempotent: true })) as readonly number[],
    revoke: (id) => client.state.revoke(id),
    status: async (signal) => (await client.ask('status', { signal, idempotent: true })) as StoreStatus,
    close: () => client.close(),
  };
  return Object.assign(createEmbeddedStore(access, options), pickClusterCalls(client));
}

/**
 * Long-polls for a page of changes. On a slow link, a large page can take so long that the member seems unresponsive
 * and the request fails. So this retries for up to `GRACE_MS`, and still accepts the late page meanwhile. The caller
 * retries all other failures.
 */
async function fetchPage(
  client: Pick<StateClient, 'ask'> & WithRouteSignal,
  request: unknown,
  options: Pick<ClientSettings, 'clock' | 'random'>,
  signal: AbortSignal | undefined,
): Promise<ChangesPage> {
  const clock = options.clock ?? systemClock;
  const retries = { ...BACKOFF, clock, random: options.random ?? systemRandom, retrySignal: client.retrySignal };
  let deadline: number | undefined;
  const page = await withAttempts((attempts) => {
    attempts.isLongPoll = true;
    const settings = { timeoutMs: WATCH_MS + GRACE_MS, signal, idempotent: true, [CALL]: attempts };
    const mayRetry = (error: unknown): boolean =>
      attempts.isWaiting && isWorthRepeating(error) && clock.now() < (deadline ??= clock.now() + GRACE_MS);
    return retryTemporary({ ...retries, signal }, () => client.ask(request, settings), mayRetry);
  });
  return page as ChangesPage;
}
