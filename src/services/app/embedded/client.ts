import { isList } from '../../../base/core/members.js';
import { pickOptions } from '../../../base/core/options.js';
import type { LeaderRoute } from '../../../replication/sessions/leader-route.js';
import {
  CLIENT_KEYS,
  openClientWith,
  type ClientOptions,
  type StateClient,
} from '../../../replication/state/client.js';
import { pickClusterCalls, type OperatorRoute } from '../../../replication/state/cluster/calls.js';
import type { AnyState } from '../../../replication/state/define.js';
import { toStoreClient, type StoreClient } from '../../coordination/embedded/client.js';
import { storeState } from '../../coordination/embedded/state.js';
import type { ClientJobs } from '../../jobs/embedded/replica.js';
import { createClientStreams, type ClientStreams } from '../../stream/embedded/replica.js';
import { createEngineCloser } from '../closer.js';
import { createEmbeddedParts, type EmbeddedParts, type AppOptionsOf } from './parts.js';
import { appState, GROUP, STORE_GROUP, STREAMS_GROUP } from './state.js';

/** An app that connects to an embedded cluster as a client, without being a member. */
export interface AppClient<State extends AnyState = AnyState, ExtraCalls = object> extends EmbeddedParts<State> {
  readonly store: StoreClient;
  readonly jobs: ClientJobs;
  readonly streams: ClientStreams;
  /** The client of the user's state, which also operates the cluster. */
  readonly cluster: StateClient<State> & ExtraCalls;
  readonly connectionProblems: () => readonly string[];
}

/**
 * Opens a client of all parts on a transport, which stays open when the client closes.
 *
 * @param extraCalls - creates additional administrative calls
 * @throws whatever `openClient` throws
 */
export function openAppClient<State extends AnyState, ExtraCalls extends object = object>(
  options: AppOptionsOf<ClientOptions, State>,
  extraCalls: (admin: OperatorRoute) => ExtraCalls = () => ({}) as ExtraCalls,
): AppClient<State, ExtraCalls> {
  const members = isList(options.members) ? [...options.members] : options.members; // an iterator is read only once
  const clientOptions = { ...pickOptions(options, `${CLIENT_KEYS} transport`), members };
  let route: LeaderRoute;
  const cluster = openClientWith({ ...clientOptions, group: GROUP, state: appState<State>(options) }, (admin) => {
    route = admin.route;
    return extraCalls(admin);
  });
  try {
    const admin = pickClusterCalls(cluster);
    const stateParts = createEmbeddedParts<State>(cluster, options);
    const jobs = Object.assign(stateParts.jobs, { cluster: admin });
    const openGroupClient = (group: string): StateClient<typeof storeState> =>
      openClientWith({ ...clientOptions, group, state: storeState }, () => ({}), route);
    const store = Object.assign(toStoreClient(openGroupClient(STORE_GROUP), options), admin);
    const streams = createClientStreams(openGroupClient(STREAMS_GROUP), admin, options);
    return {
      ...stateParts,
      store,
      jobs,
      streams,
      cluster,
      connectionProblems: () => route.problems,
      close: createEngineCloser({ jobs, streams, store }, () => cluster.close()),
    };
  } catch (error) {
    void cluster.close();
    throw error;
  }
}
