import { QuorateError } from '../../../core/errors.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import { SessionLostError } from '../errors.ts';

/** The ZooKeeper codes that mean that the znodes were not in the expected state. */
export const STATE_MISMATCH_CODES: readonly unknown[] = [-101, -103, -110, -111]; // no node, bad version, node exists, not empty

/** ZooKeeper's code for a request that got no response. */
export const CONNECTION_LOSS = -4;
/** ZooKeeper's code for an expired session. */
export const SESSION_EXPIRED = -112;
/** ZooKeeper's code for rejected credentials. */
export const AUTH_FAILED = -115;

const PERMISSIONS_REMEDY =
  'check username and password, and that the user may create, delete, read and write below root';

/** Maps ZooKeeper codes to their name, a store error code and a remedy. All of them mean that nothing was written. */
const REFUSALS: Readonly<Record<number, readonly [name: string, code: QuorateError['code'], remedy: string]>> = {
  [-6]: ['Unimplemented', 'not-supported', 'use ZooKeeper 3.4 or newer'],
  [-8]: ['BadArguments', 'not-supported', 'check root'],
  [-102]: ['NoAuth', 'unauthorized', PERMISSIONS_REMEDY],
  [-108]: ['NoChildrenForEphemerals', 'not-supported', 'choose a root that is not an ephemeral node'],
  [-114]: ['InvalidACL', 'unauthorized', 'turn on the scheme digest on the servers'],
  [AUTH_FAILED]: ['AuthFailed', 'unauthorized', PERMISSIONS_REMEDY],
  [-118]: ['SessionMoved', 'unavailable', 'try again'],
  [-119]: ['NotReadOnly', 'unavailable', 'try again when the servers have a leader'],
  [-124]: [
    'SessionClosedRequireAuthScheme',
    'unauthorized',
    'pass username and password, or tls.cert; SASL is not supported',
  ],
  [-125]: ['QuotaExceeded', 'store-full', 'delete keys, or raise the quota of root'],
  [-127]: ['ThrottledOp', 'unavailable', 'try again later'],
};

/** Converts a ZooKeeper code to a store error. @param ownsLocks - whether locks depend on the session */
export function errorFromCode(code: number | undefined, ownsLocks: boolean, cause?: Error): QuorateError {
  const refusal = REFUSALS[code ?? 0];
  if (refusal !== undefined) {
    const [name, storeCode, remedy] = refusal;
    return new QuorateError(storeCode, `ZooKeeper refuses the request: ${name}; ${remedy}`, {
      cause,
      outcome: 'failed',
    });
  }
  if (code !== SESSION_EXPIRED) return unavailableError('ZooKeeper', cause?.message ?? `error ${code}`, { cause });
  if (ownsLocks) return new SessionLostError('ZooKeeper has ended it', { cause });
  return unavailableError('ZooKeeper', 'the connection was down until its session expired', { cause });
}

/** The error for a response that did not come from ZooKeeper. */
export function wrongServerError(servers: string): QuorateError {
  const remedy = 'check the servers: ZooKeeper takes clients at port 2181 by default; its secureClientPort needs tls';
  return new QuorateError('wrong-server', `one of ${servers} is not ZooKeeper; ${remedy}`);
}
