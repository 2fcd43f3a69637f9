import { pickOptions } from '../../../core/options.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import type { PartClient, WithParts, WithPayloadLimit } from '../../../replication/state/client.ts';
import type { AnyState, Calls } from '../../../replication/state/define.ts';
import type {
  SharedRateLimiter,
  SharedRateLimiterOptions,
} from '../../../traffic/resilience/fleet/shared-rate-limiter.ts';
import type { WithoutState } from '../../coordination/embedded/replica.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import { LINK_KEYS, type LinkOptions } from '../../engine-client/link.ts';
import { EmbeddedEngine } from '../../jobs/embedded/engine.ts';
import type { JobsState } from '../../jobs/embedded/state.ts';
import { Jobs } from '../../jobs/jobs.ts';
import type { Streams } from '../../stream/streams.ts';
import { replicatedTransactions } from '../../transaction/store/replicated.ts';
import type { transactionState } from '../../transaction/store/state.ts';
import type { TransactionStore } from '../../transaction/store/store.ts';
import { setWakeChannel } from '../../transaction/store/wakes.ts';
import { EmbeddedRateLimiter, type LimitsState } from './limits.ts';
import { embeddedWakes, type wakesState } from './saga-wakes.ts';

/** The options of a replica or a client, as an application takes them. */
export type AppOptionsOf<Options, State extends AnyState> = Omit<WithoutState<Options>, 'group'> &
  LinkOptions & { readonly state?: State | undefined };

/** The memory budget of a member. */
export interface AppLimits {
  /**
   * The limit on the data in memory, in bytes; at most 2 GiB. Jobs get 3/8 of it, sagas and the store 1/4 each, and
   * rate limits and consumer groups 1/16 each, so full queues leave room for locks. Your state is not counted.
   *
   * @defaultValue about a quarter of the Node.js heap limit
   */
  readonly maxBytes?: number;
}

/** All parts of an embedded application, on a member or on a client. Closing one part leaves the others open. */
export interface EmbeddedParts<State extends AnyState = AnyState> {
  /** The calls of the user's state; empty without one. */
  readonly state: Calls<State>;
  readonly store: CoordinationStore;
  readonly jobs: Jobs;
  readonly streams: Streams;
  /** The store of sagas. */
  readonly transactions: TransactionStore;
  readonly rateLimiter: (name: string, options: SharedRateLimiterOptions) => SharedRateLimiter;
  /** Closes all parts, and then the member or the client. */
  readonly close: () => Promise<void>;
}

/**
 * Creates the parts that live in `appState`, on a replica or a client. The host's `roomBytes` is the largest payload
 * that fits in one message.
 *
 * @throws InvalidOptionError
 */
export function createEmbeddedParts<State extends AnyState>(
  host: { readonly state: Calls<State> },
  options: LinkOptions,
): Pick<EmbeddedParts<State>, 'state' | 'jobs' | 'transactions' | 'rateLimiter'> {
  const { state, partOf, roomBytes } = host as typeof host & WithParts & WithPayloadLimit;
  const access = { ...partOf<JobsState>('jobs'), roomBytes, readsLocally: 'local' in host, close: async () => {} };
  const limits = partOf<LimitsState>('limits');
  const shared = pickOptions(options, 'clock onError log');
  const sagas = partOf<typeof transactionState>('sagas');
  const transactions = replicatedTransactions(sagas.with({}));
  const wakes = sagas as unknown as PartClient<typeof wakesState>; // the part combines both states
  setWakeChannel(transactions, embeddedWakes(wakes, options.clock ?? systemClock, options.random ?? systemRandom));
  return {
    state,
    jobs: new Jobs(
      new EmbeddedEngine(access, options.clock ?? systemClock, options.random),
      pickOptions(options, LINK_KEYS),
    ),
    transactions,
    rateLimiter: (name, rule) =>
      new EmbeddedRateLimiter((signal) => limits.with({ signal }), { ...shared, ...rule, name }),
  };
}
