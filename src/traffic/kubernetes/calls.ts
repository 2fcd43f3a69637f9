/** Describes calls to the Kubernetes API, and builds their URL paths. */
import { InvalidOptionError } from '../../core/errors.ts';

/** A namespaced Kubernetes resource type. */
export interface Resource {
  /** The API group, such as `coordination.k8s.io`. */
  readonly group: string;
  /** The API version, such as `v1`. */
  readonly version: string;
  /** The plural resource name, such as `leases`. */
  readonly plural: string;
}

/** An API call, described by verb and resource as in an RBAC Role. */
export interface ApiCall {
  readonly verb: keyof typeof METHODS;
  readonly resource: Resource;
  readonly namespace: string;
  /** The object's name. Omitted for `create`, `list` and `watch`. */
  readonly name?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
}

/** The HTTP method of each verb. */
export const METHODS = { get: 'GET', list: 'GET', watch: 'GET', create: 'POST', update: 'PUT' } as const;

/** The path and the query of a call. */
export function pathOf({ verb, resource, namespace, name, query }: ApiCall): string {
  const parts = ['apis', resource.group, resource.version, 'namespaces', namespace, resource.plural];
  const path = (name === undefined ? parts : [...parts, name]).map(encodeURIComponent).join('/');
  const search = new URLSearchParams({ ...(verb === 'watch' && { watch: '1' }), ...query }).toString();
  return search === '' ? `/${path}` : `/${path}?${search}`;
}

/** Describes a call for error messages: `get leases "jobs" in the namespace default`. */
export function describeCall({ verb, resource, namespace, name }: ApiCall): string {
  return `${verb} ${resource.plural}${name === undefined ? '' : ` "${name}"`} in the namespace ${namespace}`;
}

/**
 * Checks that an option is a DNS label, as the names of namespaces, services and ports must be.
 *
 * @throws InvalidOptionError
 */
export function checkLabel(option: string, value: unknown): string {
  if (typeof value === 'string' && /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(value)) return value;
  throw new InvalidOptionError(option, value, 'a name of 1 to 63 lowercase letters, digits and inner hyphens');
}
