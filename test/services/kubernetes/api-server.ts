/** A Lease as JSON. */
export interface LeaseObject {
  readonly metadata: { name?: string; uid?: string; resourceVersion?: string; [more: string]: unknown };
  readonly spec: {
    holderIdentity?: string;
    leaseDurationSeconds?: number;
    acquireTime?: string;
    renewTime?: string;
    leaseTransitions?: number;
    [more: string]: unknown;
  };
}

export interface FakeApiResponse {
  readonly status: number;
  /** A string body stands for a proxy's error page. */
  readonly body: object | string;
}

export type Method = 'GET' | 'POST' | 'PUT';

export const errorResponse = (status: number, reason: string, message = reason): FakeApiResponse => ({
  status,
  body: { kind: 'Status', reason, message },
});

/** A fake kube-apiserver that stores one Lease. `real-server.system.test.ts` checks it against the real server. */
export class LeaseServer {
  lease: LeaseObject | null = null;
  /** The revision of the whole store, not of this Lease. */
  revision = 100n;
  /** Converts a revision to a `resourceVersion`. */
  versionOf = (revision: bigint): string => `${revision}`;
  /** Fields that a mutating admission webhook overrides in every write. */
  admitted: LeaseObject['spec'] = {};

  handle(method: Method, body?: LeaseObject): FakeApiResponse {
    const { lease } = this;
    if (body === undefined) return lease === null ? errorResponse(404, 'NotFound') : { status: 200, body: lease };
    const sent = { ...body, spec: { ...body.spec, ...this.admitted } };
    const { metadata, spec } = sent;
    const isTime = (time?: string): boolean => time === undefined || /^[\d-]{10}T[\d:]{8}\.\d{6}Z$/.test(time);
    if (!isTime(spec.acquireTime) || !isTime(spec.renewTime)) return errorResponse(400, 'BadRequest');
    const isCount = (count: number | undefined): boolean => count === undefined || count === (count | 0);
    if (!isCount(spec.leaseDurationSeconds) || !isCount(spec.leaseTransitions)) return errorResponse(400, 'BadRequest');
    if (spec.leaseDurationSeconds === 0) return errorResponse(422, 'Invalid');
    if (method === 'POST' && lease !== null) return errorResponse(409, 'AlreadyExists');
    if (metadata.uid !== undefined && metadata.uid !== lease?.metadata.uid) return errorResponse(409, 'Conflict');
    if (lease === null) return { status: 201, body: this.#store(sent, `uid-${this.revision}`) };
    if (metadata.resourceVersion === undefined) return errorResponse(422, 'Invalid');
    if (metadata.resourceVersion !== lease.metadata.resourceVersion) return errorResponse(409, 'Conflict');
    const isSame = JSON.stringify(sent) === JSON.stringify(lease);
    return { status: 200, body: isSame ? lease : this.#store(sent, lease.metadata.uid!) };
  }

  /** Changes or creates the Lease, as another program would. */
  edit(spec: LeaseObject['spec'], metadata: LeaseObject['metadata'] = {}): void {
    const { lease } = this;
    const changed = { metadata: { ...lease?.metadata, ...metadata }, spec: { ...lease?.spec, ...spec } };
    this.#store(changed, lease?.metadata.uid ?? `uid-${this.revision}`);
  }

  #store(lease: LeaseObject, uid: string): LeaseObject {
    const resourceVersion = this.versionOf(++this.revision);
    return (this.lease = { ...lease, metadata: { ...lease.metadata, uid, resourceVersion } });
  }
}
