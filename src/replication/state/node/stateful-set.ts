/** Derives a member's id and its peers' addresses from the name of its pod in a Kubernetes StatefulSet. */
import { hostname } from 'node:os';
import type { HostPort } from '../../../core/address.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { readTextFile } from '../../../core/node/text-file.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { MAX_MEMBERS } from '../../../host/driver/members.ts';
import { addressOf, firstPods, MAX_DOMAIN_LENGTH, ordinalOf, type PodSet } from '../stateful-set/set.ts';

/**
 * How the pods of a StatefulSet find each other. Give all pods the same options; `{}` takes all defaults.
 *
 * - Ordinals run from 0 to 63. `ordinals.start` is not supported.
 * - The leader uses its own value of `founders`, so a leader with a lower value demotes voters to learners. They vote
 *   again under a leader with the right value.
 * - The pods undo manual changes to a running pod, such as `quorate cluster remove`. Members with other names are left
 *   alone.
 * - An existing cluster can adopt the option in a rolling restart, if its ids and addresses match those of the pods. To
 *   remove the option from a cluster that was bootstrapped with it, restart all pods at once.
 * - In an IPv6-only cluster, the probes must listen on `::` instead of `0.0.0.0`.
 * - While a pod's name is missing from DNS, existing connections stay open, and the others are retried. A pod that was
 *   removed meanwhile is added again.
 * - Members that are not pods are not contacted after a move, since they may belong to the original. Remove them, and
 *   add them again once `quorate cluster status` shows the new addresses.
 */
export interface StatefulSetOptions {
  /** The headless Service: `serviceName` of the StatefulSet. @defaultValue the name of the StatefulSet */
  readonly service?: string;
  /** @defaultValue the environment variable `POD_NAMESPACE`, or else the namespace of the pod's service account */
  readonly namespace?: string;
  /** The DNS suffix after the pod name. Overrides `service` and `namespace`. @defaultValue `SERVICE.NAMESPACE.svc` */
  readonly domain?: string;
  /**
   * The port on which members listen. A pod listens at the address in the environment variable `POD_IP`, or else at
   * `0.0.0.0`.
   * @defaultValue 4100
   */
  readonly port?: number;
  /**
   * How many pods, from ordinal 0 on, bootstrap the cluster as its initial members: 1 to 9. Never scale below this
   * number, and never derive it from `replicas`. Of the remaining pods, up to `founders - 1` are voters and the rest
   * are learners.
   *
   * @defaultValue 3
   */
  readonly founders?: number;
  /**
   * How long a pod that is not an initial member may be silent before the leader removes it, in milliseconds. If the
   * pod returns, it is added again.
   *
   * @defaultValue 5000: after a scale-down, a deleted pod counts as a failed voter until the leader removes it
   */
  readonly removeAfterMs?: number;
  /** The name of this pod, such as `app-0`. @defaultValue the environment variable `POD_NAME`, or else the host name */
  readonly pod?: string;
}

/**
 * The options of a member in a StatefulSet: `statefulSet` replaces the options for the member's identity and for
 * joining.
 */
export type InStatefulSet<Options> = Omit<Options, 'id' | 'members' | 'join' | 'rejoin' | 'moved' | 'newCluster'> & {
  /**
   * Runs this member as a pod of a StatefulSet. The member bootstraps, joins or rejoins the cluster automatically, and
   * the leader removes pods that are gone.
   */
  readonly statefulSet: StatefulSetOptions;
};

/** A pod's identity, in the form of member options. */
export interface PodIdentity {
  readonly set: PodSet;
  readonly id: NodeId;
  /** The initial members and this pod. */
  readonly members: Readonly<Record<NodeId, string>>;
  readonly listen: HostPort;
}

/** The sources from which a process learns its pod and namespace. */
export interface PodEnvironment {
  readonly environment: NodeJS.ProcessEnv;
  readonly hostName: string;
  readonly namespaceFile: string;
}

/** The limit of the option `founders`. With more initial members, each write would wait for too many voters. */
export const MAX_INITIAL_MEMBERS = 9;
const DNS_LABEL = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;

function currentEnvironment(): PodEnvironment {
  const namespaceFile = '/var/run/secrets/kubernetes.io/serviceaccount/namespace';
  return { environment: process.env, hostName: hostname(), namespaceFile };
}

/** Finds out which pod this is. @throws InvalidOptionError */
export async function findPod(options: StatefulSetOptions, host = currentEnvironment()): Promise<PodIdentity> {
  checkOptionKeys('statefulSet', options, 'service namespace domain port founders removeAfterMs pod');
  const { POD_NAME, POD_IP } = host.environment;
  const id = options.pod ?? (POD_NAME || host.hostName.split('.')[0]!);
  const name = typeof id === 'string' && DNS_LABEL.test(id) ? id.replace(/-\d+$/, '') : null;
  if (name === null || ordinalOf({ name }, id) === null) {
    const source = options.pod === undefined ? (POD_NAME ? 'POD_NAME' : 'the host name') : 'statefulSet.pod';
    const allowed = `the name of a pod of a StatefulSet with an ordinal below ${MAX_MEMBERS}, such as app-0`;
    throw new InvalidOptionError(source, id, allowed);
  }
  const set: PodSet = {
    name,
    port: checkNumber('statefulSet.port', options.port ?? 4100, { min: 1, max: 65_535 }),
    initialMemberCount: checkNumber('statefulSet.founders', options.founders ?? 3, {
      min: 1,
      max: MAX_INITIAL_MEMBERS,
    }),
    removeAfterMs: checkNumber('statefulSet.removeAfterMs', options.removeAfterMs ?? 5000, { min: 1 }),
    domain: await resolveDomain(options, name, host),
  };
  const members = Object.fromEntries(
    [...firstPods(set, set.initialMemberCount), id].map((pod) => [pod, addressOf(set, pod)]),
  );
  return { set, id, members, listen: { host: POD_IP || '0.0.0.0', port: set.port } };
}

async function resolveDomain(options: StatefulSetOptions, name: string, host: PodEnvironment): Promise<string> {
  const { domain, service = name } = options;
  if (domain === undefined)
    return `${checkLabel('service', service)}.${checkLabel('namespace', await resolveNamespace(options, host))}.svc`;
  if (
    typeof domain === 'string' &&
    domain.length <= MAX_DOMAIN_LENGTH &&
    domain.split('.').every((label) => DNS_LABEL.test(label))
  )
    return domain;
  throw new InvalidOptionError('statefulSet.domain', domain, 'a DNS name such as app.shop.svc.cluster.local');
}

async function resolveNamespace({ namespace }: StatefulSetOptions, host: PodEnvironment): Promise<string> {
  const configured = namespace ?? (host.environment['POD_NAMESPACE'] || undefined);
  if (configured !== undefined) return configured;
  const text = await readTextFile(host.namespaceFile).catch(() => {
    const allowed = `set here or in POD_NAMESPACE, because ${host.namespaceFile} cannot be read`;
    throw new InvalidOptionError('statefulSet.namespace', undefined, allowed);
  });
  return text.trim();
}

function checkLabel(option: string, value: unknown): string {
  if (typeof value === 'string' && DNS_LABEL.test(value)) return value;
  throw new InvalidOptionError(`statefulSet.${option}`, value, 'a name of lowercase letters, digits and hyphens');
}

/**
 * Options that conflict with `statefulSet`: the pod name determines them, or they could let a pod vote after it has
 * lost its journal.
 */
const CONFLICTING_KEYS = ['id', 'members', 'join', 'rejoin', 'moved', 'newCluster'];

/** @throws InvalidOptionError for an option that conflicts with `statefulSet` */
export function checkStatefulSetConflicts(options: object): void {
  const values = options as Readonly<Record<string, unknown>>;
  const conflict = CONFLICTING_KEYS.find((key) => values[key] !== undefined && values[key] !== false);
  if (conflict !== undefined)
    throw new InvalidOptionError(conflict, values[conflict], 'left out, since statefulSet takes its place');
  if (values['checkQuorum'] === false)
    throw new InvalidOptionError(
      'checkQuorum',
      false,
      'true with statefulSet; otherwise a new pod may follow a replaced leader',
    );
}
