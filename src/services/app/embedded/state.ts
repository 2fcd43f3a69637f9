import { InvalidOptionError } from '../../../core/errors.ts';
import { Reporter } from '../../../core/report.ts';
import { checkClientSettings, type ClientSettings } from '../../../replication/state/client.ts';
import { combineStates } from '../../../replication/state/combine.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import { Store } from '../../../replication/state/store.ts';
import { checkMaxBytes } from '../../coordination/embedded/quota.ts';
import { jobsState } from '../../jobs/embedded/state.ts';
import { withAddJob } from './add-job.ts';
import { limitsState } from './limits.ts';
import type { AppLimits, AppOptionsOf } from './parts.ts';
import { sagasState } from './sagas.ts';

/** The Raft group of an application. Clients reach the user's state, jobs, sagas and rate limits under this name. */
export const GROUP = 'quorate-app';
/** Clients reach the store under this name. */
export const STORE_GROUP = `${GROUP}/store`;
/** Clients reach the records, and the store of their consumer groups, under this name. */
export const STREAMS_GROUP = `${GROUP}/streams`;

/** The minimum quota of consumer groups, so that consumers can store their offsets even with a small `maxBytes`. */
const MIN_GROUPS_BYTES = 1024 ** 2;

/** Divides `maxBytes` into fixed shares, so that no part can use another part's capacity. @throws InvalidOptionError */
export function splitMaxBytes(limits: AppLimits): Record<'jobs' | 'sagas' | 'store' | 'groups' | 'limits', number> {
  const sixteenth = Math.ceil(checkMaxBytes(limits) / 16);
  return {
    jobs: 6 * sixteenth,
    sagas: 4 * sixteenth,
    store: 4 * sixteenth,
    groups: Math.max(sixteenth, MIN_GROUPS_BYTES),
    limits: sixteenth,
  };
}

/**
 * Combines the user's state, if any, with the states of jobs, sagas and rate limits.
 *
 * @param msSinceLeaderChange - only on a member
 * @throws InvalidOptionError if the user's state has a custom collection, or an option is invalid
 */
export function appState<State extends AnyState>(
  options: AppOptionsOf<ClientSettings, State> & AppLimits,
  msSinceLeaderChange = (): number => Infinity,
): State {
  const { state } = options;
  const shares = splitMaxBytes(options);
  const jobs = jobsState({ maxBytes: shares.jobs, msSinceElection: msSinceLeaderChange });
  const settings = checkClientSettings({ ...options, state: state ?? jobs });
  if (state !== undefined && !new Store(state, null).canRedo)
    throw new InvalidOptionError(
      'state',
      'a state with a custom collection',
      'made of the collections of quorate/state; or use openMember',
    );
  const parts = {
    jobs: withAddJob(jobs, { clock: settings.clock, reporter: new Reporter({ log: options.log }) }),
    sagas: sagasState(shares.sagas),
    limits: limitsState(shares.limits),
  };
  return { ...combineStates(state, parts), part: 'app' };
}
