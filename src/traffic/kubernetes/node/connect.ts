import { formatAddress, isLoopback } from '../../../core/address.ts';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { type ReportOptions, Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { checkLabel } from '../calls.ts';
import { KubernetesClient, type ApiConnection } from '../client.ts';
import { ServiceAccountFiles, checkCaCertificate, checkToken, tokenSource } from './credentials.ts';
import { createHttpsSender } from './https.ts';

/** Options of {@link connectKubernetes}. In a pod none is needed. */
export interface KubernetesOptions extends ReportOptions {
  /**
   * The `https://` URL of the API server. If you set it, the files of the service account are read only if you also set
   * `serviceAccountFolder`. For `kubectl proxy` it may be `http://` on loopback, which needs no token.
   *
   * @defaultValue the URL built from the environment variables `KUBERNETES_SERVICE_HOST` and `KUBERNETES_SERVICE_PORT`
   */
  readonly url?: string | undefined;
  /**
   * A bearer token, or a function that returns one. The function is called before each request, and again after a 401.
   *
   * @defaultValue the contents of the file `token` in `serviceAccountFolder`
   */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /**
   * The certificate authorities to trust, as PEM.
   *
   * @defaultValue the contents of the file `ca.crt` in `serviceAccountFolder`. If no folder is used, the authorities
   * that Node.js trusts
   */
  readonly ca?: string | Uint8Array | undefined;
  /**
   * The default namespace for Leases and Services.
   *
   * @defaultValue the contents of the file `namespace` in `serviceAccountFolder`. If no folder is used, `'default'`
   */
  readonly namespace?: string | undefined;
  /**
   * The folder with the service account's files `token`, `ca.crt` and `namespace`.
   *
   * @defaultValue `/var/run/secrets/kubernetes.io/serviceaccount`. If `url` is set, there is no default and no folder
   * is used
   */
  readonly serviceAccountFolder?: string | undefined;
  /** The timeout for a request, in milliseconds. @defaultValue 10000 */
  readonly timeoutMs?: number | undefined;
  /** The largest answer or watch event to accept, in bytes. @defaultValue 16 MiB */
  readonly maxAnswerBytes?: number | undefined;
  /** The clock of the client, and of all elections, locks and watches that use it. @defaultValue `systemClock` */
  readonly clock?: Clock | undefined;
}

const OPTION_KEYS = 'url token ca namespace serviceAccountFolder timeoutMs maxAnswerBytes clock onError log';

const POD_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount';

/**
 * Creates a client of the Kubernetes API server. By default it uses the service account of the pod.
 *
 * It sends no request yet, so a program can start while the server is down. The token and CA files are read again when
 * their copies are a minute old, and after a 401. If that fails, the client keeps the copies and reports to `onError`.
 * An idle client does not keep the process alive.
 *
 * With `url`, the pod's files are read only if `serviceAccountFolder` names them, so the pod's token is never sent to
 * another cluster.
 *
 * @throws InvalidOptionError if an option is invalid, or if the program runs outside a pod and `url` is not set
 * @throws QuorateError with code `invalid-config` if a file of the service account cannot be read
 */
export async function connectKubernetes(options: KubernetesOptions = {}): Promise<KubernetesClient> {
  checkOptionKeys('connectKubernetes', options, OPTION_KEYS);
  const clock = options.clock ?? systemClock;
  const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? 10_000, { min: 1, integer: false });
  const maxAnswerBytes = checkNumber('maxAnswerBytes', options.maxAnswerBytes ?? 16 * 1024 * 1024, { min: 1 });
  const url = options.url === undefined ? inClusterUrl() : checkUrl('url', options.url);
  const files = selectServiceAccount(options, clock);
  const namespace = checkLabel(
    'namespace',
    options.namespace ?? (await files?.read('namespace', checkLabel)) ?? 'default',
  );
  const connection = { credentials: await loadCredentials(url, options, files), ...createHttpsSender(url) };
  return new KubernetesClient({ url, namespace, connection, timeoutMs, maxAnswerBytes, clock });
}

/**
 * Returns the service account files to use, if any. With a custom `url`, the pod's files are not used by default, so
 * that its token is never sent to another cluster.
 */
function selectServiceAccount(options: KubernetesOptions, clock: Clock): ServiceAccountFiles | undefined {
  const report = new Reporter(options).failures('the credentials for Kubernetes were not renewed');
  const { serviceAccountFolder: folder = options.url === undefined ? POD_FOLDER : undefined } = options;
  if (folder === undefined) return undefined;
  if (typeof folder === 'string' && folder !== '') return new ServiceAccountFiles(folder, clock, report);
  throw new InvalidOptionError('serviceAccountFolder', folder, 'the path of a folder');
}

async function loadCredentials(
  url: string,
  options: KubernetesOptions,
  files: ServiceAccountFiles | undefined,
): Promise<ApiConnection['credentials']> {
  if (url.startsWith('http:') && options.token === undefined) return async () => ({ token: '', ca: undefined });
  const customCa = options.ca === undefined ? undefined : checkCaCertificate('ca', options.ca);
  const token =
    options.token === undefined && files ? await files.cachedSource('token', checkToken) : tokenSource(options.token!);
  const ca = customCa === undefined && files ? await files.cachedSource('ca.crt', checkCaCertificate) : () => customCa;
  return async (forceRefresh) => ({ token: await token(forceRefresh), ca: await ca(forceRefresh) });
}

function inClusterUrl(): string {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (host && port)
    return checkUrl(
      'KUBERNETES_SERVICE_HOST with KUBERNETES_SERVICE_PORT',
      `https://${formatAddress(host, Number(port))}`,
    );
  const allowed =
    'given when the program runs outside a pod (KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set)';
  throw new InvalidOptionError('url', undefined, allowed);
}

/** Validates the API server's URL. A path is allowed, for proxies that serve several clusters. */
function checkUrl(option: string, value: string): string {
  const url = URL.canParse(value) ? new URL(value) : undefined;
  if (url !== undefined && isSecure(url) && url.href === url.origin + url.pathname) return url.href.replace(/\/+$/, '');
  const shown = /[@?#]/.test(String(value)) ? 'a URL with a user or a query' : value;
  throw new InvalidOptionError(option, shown, 'a URL such as https://10.0.0.1:6443, or http:// on loopback');
}

function isSecure({ protocol, hostname }: URL): boolean {
  return protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname.replace(/[[\]]/g, '')));
}
