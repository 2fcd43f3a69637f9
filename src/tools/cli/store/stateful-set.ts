import { findPod, MAX_INITIAL_MEMBERS } from '../../../replication/state/node/stateful-set.ts';
import { parseNumberOption, quoteArg, usageError } from '../shell.ts';
import { readAppUrl, resolveClusterName, parseSecretFile, type StoreValues } from './choice.ts';
import type { StartCommand } from './cluster-arguments.ts';

/** The options of `cluster start` for a pod of a Kubernetes StatefulSet. */
export const POD_OPTIONS = { 'stateful-set': { type: 'string' }, founders: { type: 'string' } } as const;

type Values = Readonly<Partial<Record<keyof typeof POD_OPTIONS, string>>> &
  Pick<StoreValues, 'cluster' | 'secret-file'>;

const CONFLICTING_OPTIONS = ['id', 'member', 'store', 'join', 'rejoin', 'moved'];

/**
 * Parses `--stateful-set SERVICE[:PORT]`, or returns `null` if it is absent. A name with dots is a full domain name.
 * `--founders` is the number of pods that bootstrap the cluster.
 *
 * @throws UsageError
 */
export function parseStatefulSet(
  values: Values,
  environment: NodeJS.ProcessEnv,
): Pick<StartCommand, 'id' | 'store' | 'statefulSet'> | null {
  const { 'stateful-set': serviceArg, founders } = values;
  if (serviceArg === undefined) {
    if (founders === undefined) return null;
    throw usageError('--founders needs --stateful-set');
  }
  const conflictingOption = CONFLICTING_OPTIONS.find((name) => Object.hasOwn(values, name));
  if (conflictingOption !== undefined)
    throw usageError(`--stateful-set replaces --${conflictingOption}; leave out --${conflictingOption}`);
  const [, name, port] = /^([^:]+)(?::(.*))?$/.exec(serviceArg) ?? [];
  if (name === undefined)
    throw usageError(`--stateful-set must be SERVICE or SERVICE:PORT, such as app:4100, found ${quoteArg(serviceArg)}`);
  const statefulSet = {
    ...(name.includes('.') ? { domain: name } : { service: name }),
    ...(port !== undefined && { port: parseNumberOption('the port of --stateful-set', port, 65_535, 1) }),
    ...(founders !== undefined && { founders: parseNumberOption('--founders', founders, MAX_INITIAL_MEMBERS, 1) }),
  };
  const secretFile = parseSecretFile(values);
  const app = readAppUrl(environment);
  return {
    id: '',
    statefulSet,
    store: {
      url: null,
      members: {},
      cluster: resolveClusterName(values, environment),
      secretFile,
      ...(app && { app }),
    },
  };
}

/** Fills in the id and the member addresses, if the command runs in a pod. @throws InvalidOptionError */
export async function resolvePod(command: StartCommand): Promise<StartCommand> {
  if (command.statefulSet === undefined) return command;
  const { id, members } = await findPod(command.statefulSet);
  return { ...command, id, store: { ...command.store, members } };
}
