/**
 * Turns failed dials and refused connections into the problem and remedy that the transport's status shows for a peer.
 */
import { reasonOf } from '../../core/reason.ts';
import type { PeerProblem, PeerProblemReason } from '../../core/transport.ts';
import type { Connection } from './connection.ts';
import type { ConnectionRefusedError, RefusalReason } from './refusal.ts';

/** What to do about each problem. */
const REMEDIES: Readonly<Record<PeerProblemReason, string>> = {
  'not-listening': 'start it, or correct its address',
  'no-answer': 'check that it runs, that its address is correct, and that no firewall blocks it',
  'unknown-host': 'correct the host name in its address',
  unreachable: 'check that it runs and that its address is correct',
  'hung-up': 'check that it runs, and that all nodes have the option tls, or none',
  'other-cluster': 'give all nodes and clients the same option cluster',
  'other-secret': 'give all nodes the same option secret',
  certificate: 'give each node a certificate for its id, signed by an authority in tls.ca of all others',
  tls: 'give all nodes the option tls, or none',
  'other-version': 'run compatible versions of quorate',
  'other-program': 'correct its address',
  'other-member': 'correct its address',
  'same-id': 'give each node an id of its own',
  refused: 'see what onConnectionProblem reports on that node',
};

type ProblemDescription = readonly [PeerProblemReason, string];

/** Maps a refusal reason to its problem, and to the message shown when the peer refused and sent only the reason. */
const PROBLEMS_BY_REASON: ReadonlyMap<string, ProblemDescription> = new Map<RefusalReason, ProblemDescription>([
  ['malformed', ['other-program', 'it does not understand this node']],
  ['bad-frame-length', ['other-program', 'it does not understand this node']],
  ['version', ['other-version', 'it speaks another version of the protocol']],
  ['cluster', ['other-cluster', 'it belongs to another cluster']],
  ['unauthenticated', ['other-secret', 'it has another secret, or only one of the two nodes has one']],
  ['certificate', ['certificate', 'it does not accept the certificate of this node']],
  ['tls', ['tls', 'only one of the two nodes uses TLS']],
  ['own-id', ['same-id', 'the node there has the id of this one']],
  ['id-in-use', ['same-id', 'another process is connected to it with the id of this node']],
  ['unexpected-id', ['other-member', 'another node answers there']],
  ['handshake-timeout', ['no-answer', 'it does not answer']],
  ['silent', ['no-answer', 'it does not answer']],
]);

const SYSTEM_CODES: Readonly<Record<string, PeerProblemReason>> = {
  ECONNREFUSED: 'not-listening',
  ENOTFOUND: 'unknown-host',
  EAI_AGAIN: 'unknown-host',
  ECONNRESET: 'hung-up',
  ETIMEDOUT: 'no-answer',
  EHOSTUNREACH: 'no-answer',
  ENETUNREACH: 'no-answer',
};

type DialError = Error & { readonly code?: string; readonly errors?: readonly DialError[] };

/** Why a dial failed. */
export function problemOfDial(error: DialError, address: string): PeerProblem {
  // Of a host's several addresses, one that answers tells more than one that cannot be reached.
  const isRefused = error.errors?.some(({ code }) => code === 'ECONNREFUSED');
  const reason = isRefused ? 'not-listening' : (SYSTEM_CODES[error.code ?? ''] ?? 'unreachable');
  const [shown] = address.split('?'); // the query of a URL may hold a token
  const message = reason === 'not-listening' ? `nothing listens at ${shown}` : `${shown}: ${reasonOf(error)}`;
  return problem(reason, message);
}

/** The problem of an attempt that has stalled or timed out. A firewall is to blame only for an unanswered connect. */
export function problemOfStall(message: string, { wasAnswered, stream }: Connection): PeerProblem {
  const remedy = wasAnswered
    ? 'check its load and any proxy in front of it; on a slow link, raise handshakeTimeoutMs'
    : stream.steps?.remedy;
  return { ...problem('no-answer', message), ...(remedy && { remedy }) };
}

/**
 * Converts a refusal into a peer problem; `null` if the refusal is harmless.
 *
 * @param peerReason - the reason that the peer sent, if it refused this node
 */
export function problemOfRefusal(
  { reason, detail }: ConnectionRefusedError,
  peerReason: string | null,
): PeerProblem | null {
  if ((peerReason ?? reason) === 'duplicate') return null;
  if (peerReason === 'not-admitted') return NOT_ADMITTED;
  if (peerReason === 'too-many-connections') return TOO_MANY_CLIENTS;
  const [kind, meaning] = PROBLEMS_BY_REASON.get(peerReason ?? reason) ?? ['refused', detail];
  return problem(kind, peerReason === null ? detail : meaning);
}

/**
 * Whether a problem indicates a misconfiguration. A peer that is silent or at its connection limit may recover by
 * itself.
 */
export function isMisconfiguration(problem: PeerProblem | null): boolean {
  if (problem === NOT_ADMITTED) return true;
  return problem !== null && problem.reason !== 'no-answer' && problem.reason !== 'refused';
}

/** The problem of two processes that share an id. */
export const SAME_ID: PeerProblem = problem('same-id', 'two processes connect with this id');

/** The problem of a node that the peer's option `admit` refuses. */
export const NOT_ADMITTED: PeerProblem = {
  reason: 'refused',
  message: 'it does not admit this node',
  remedy: 'connect with a cookie or token that is valid for this id',
};

const TOO_MANY_CLIENTS: PeerProblem = {
  reason: 'refused',
  message: 'it has as many clients as it accepts',
  remedy: 'close unused clients, or raise maxConnections on that node',
};

function problem(reason: PeerProblemReason, message: string): PeerProblem {
  return { reason, message, remedy: REMEDIES[reason] };
}
