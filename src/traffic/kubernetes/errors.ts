import type { ErrorCode } from '../../core/error-table.ts';
import { QuorateError, type Outcome } from '../../core/errors.ts';
import { parseWaitMs } from '../../core/reason.ts';
import { describeCall, type ApiCall } from './calls.ts';
import { fieldsOf } from './responses.ts';

/**
 * The API server answered with an error. The message quotes the server's answer.
 *
 * | `status`   | `code`          | `outcome` |
 * | ---------- | --------------- | --------- |
 * | 401, 403   | `unauthorized`  | `failed`  |
 * | 404        | `not-found`     | `failed`  |
 * | 409        | `conflict`      | `failed`  |
 * | 410        | `compacted`     | `failed`  |
 * | 413        | `too-large`     | `failed`  |
 * | 429        | `rate-limited`  | `failed`  |
 * | 400, 422   | `invalid-input` | `failed`  |
 * | 408, 5xx   | `unavailable`   | `unknown` |
 * | any other  | `wrong-server`  | `unknown` |
 */
export class KubernetesError extends QuorateError {
  static override get name(): string {
    return 'KubernetesError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The HTTP status, or the code of an error inside a watch. */
  readonly status: number;
  /** The server's `reason`, such as `AlreadyExists`; empty if it gave none. */
  readonly reason: string;
  /** How many milliseconds the server asks the caller to wait, if it does. */
  readonly retryAfterMs: number | undefined;

  constructor(
    message: string,
    answer: { readonly status: number; readonly reason?: string; readonly retryAfterMs?: number | undefined },
  ) {
    const [code, outcome] = meaningOfStatus(answer.status);
    super(code, message, { outcome });
    this.status = answer.status;
    this.reason = answer.reason ?? '';
    this.retryAfterMs = answer.retryAfterMs;
  }
}

const CODE_BY_STATUS: Readonly<Record<number, ErrorCode>> = {
  400: 'invalid-input',
  401: 'unauthorized',
  403: 'unauthorized',
  404: 'not-found',
  409: 'conflict',
  410: 'compacted',
  413: 'too-large',
  422: 'invalid-input',
  429: 'rate-limited',
};

/**
 * Maps an HTTP status to an error code and outcome. The outcome of a 5xx is unknown, because the write may still have
 * reached etcd.
 */
function meaningOfStatus(status: number): [ErrorCode, Outcome] {
  const code = CODE_BY_STATUS[status];
  if (code !== undefined) return [code, 'failed'];
  return [status >= 500 || status === 408 ? 'unavailable' : 'wrong-server', 'unknown'];
}

/** The maximum length of the server's message that an error quotes. */
const MAX_MESSAGE_LENGTH = 1000;

/**
 * Builds the error for a failed response.
 *
 * @param body - a Status object, or plain text from a proxy
 * @param retryAfterMs - from the header, which takes precedence over the body
 */
export function errorOfResponse(call: ApiCall, status: number, body: unknown, retryAfterMs?: number): KubernetesError {
  const { message = body, reason, details } = fieldsOf(body);
  const { retryAfterSeconds: seconds } = fieldsOf(details);
  const serverMessage = typeof message === 'string' ? oneLine(message) : '';
  const summary = `the Kubernetes API server answered ${status} to ${describeCall(call)}`;
  return new KubernetesError(
    `${summary}${serverMessage && `: ${serverMessage}`}${remedyFor(call, status, serverMessage)}`,
    {
      status,
      reason: typeof reason === 'string' ? oneLine(reason) : '',
      retryAfterMs: retryAfterMs ?? (typeof seconds === 'number' ? parseWaitMs(seconds * 1000) : undefined),
    },
  );
}

function oneLine(text: string): string {
  const start = text.slice(0, MAX_MESSAGE_LENGTH);
  return start.replace(/[\p{Cc}\s]+/gu, ' ').trim();
}

function remedyFor({ verb, resource, namespace }: ApiCall, status: number, serverMessage: string): string {
  if (status === 401) return '; check that the token belongs to this cluster and has not expired';
  // Suggest an RBAC rule only if the message names a denied user. A 403 can also come from a quota, or from a namespace
  // that is being deleted.
  const [, user] = /User "(.*?)" cannot /.exec(serverMessage) ?? [];
  if (status !== 403 || user === undefined) return '';
  if (user === 'system:anonymous') return '; the token did not arrive or was ignored: check the proxies on the way';
  const rule = `{ apiGroups: ["${resource.group}"], resources: ["${resource.plural}"], verbs: ["${verb}"] }`;
  return `; add the rule ${rule} to a Role in the namespace ${namespace}, and bind that Role to ${user}`;
}
