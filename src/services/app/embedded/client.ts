import { isList } from '../../../core/members.ts';
import { pickOptions } from '../../../core/options.ts';
import type { LeaderRoute } from '../../../host/sessions/leader-route.ts';
import {
  CLIENT_KEYS,
  openClientWith,
  type ClientOptions,
  type StateClient,
} from '../../../replication/state/client.ts';
import type { OperatorRoute } from '../../../host/cluster/ask-leader.ts';
import { pickClusterCalls } from '../../../replication/state/cluster/calls.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import { toStoreClient, type StoreClient } from '../../coordination/embedded/client.ts';
import { storeState } from '../../coordination/embedded/state.ts';
import type { ClientJobs } from '../../jobs/embedded/replica.ts';
import { createClientStreams, type ClientStreams } from '../../stream/embedded/replica.ts';
import { createEngineCloser } from '../closer.ts';
import { createEmbeddedParts, type EmbeddedParts, type AppOptionsOf } from './parts.ts';
import { appState, GROUP, STORE_GROUP, STREAMS_GROUP } from './state.ts';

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
