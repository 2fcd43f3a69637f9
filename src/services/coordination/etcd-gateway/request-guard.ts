import { QuorateError } from '../../../core/errors.ts';
import { AllowedHosts } from '../../../traffic/http/allowed-hosts.ts';
import { checkOrigin, hostOf, isFromBrowser } from '../../../traffic/http/cross-site.ts';
import { Tokens, type Token } from '../../../traffic/http/tokens.ts';
import { malformed, noAuthentication } from './errors.ts';

/** Options of `etcdGateway`. */
export interface GatewayOptions {
  /**
   * The host names of this server besides `localhost`, without ports. Requests for other names are refused, so that
   * pages of other sites cannot read the data. IP addresses are always accepted.
   *
   * @defaultValue none: browsers must use `localhost` or an IP address, and other clients may use any name
   */
  readonly hosts?: Iterable<string> | undefined;
  /**
   * The secret that clients must send in the `Authorization` header, with or without `Bearer`. Give at least 16 random
   * characters, or a record of such secrets by name. It is also the password of any user. `/health`, `/version` and
   * the list of members need no token.
   *
   * @defaultValue none: all programs that can connect may read and write
   */
  readonly token?: Token | undefined;
}

/** Checks the host, origin and token of gateway requests. */
export class RequestGuard {
  readonly #hosts: AllowedHosts;
  readonly #tokens: Tokens;
  readonly #checksEveryHost: boolean;
  /** A cache of valid tokens, because a constant-time comparison takes longer than a put. */
  readonly #validTokens = new Set<string>();

  /** @throws InvalidOptionError */
  constructor({ hosts, token }: GatewayOptions) {
    this.#hosts = new AllowedHosts(hosts);
    this.#tokens = new Tokens(token);
    this.#checksEveryHost = hosts !== undefined;
  }

  get needsToken(): boolean {
    return this.#tokens.isConfigured;
  }

  /**
   * Checks a request, and resolves with `true` if it lacks a required token.
   *
   * @param isPublic - whether the endpoint may be called without the token
   * @throws QuorateError with code `wrong-host`, `cross-site` or `unauthorized` if the request is denied
   */
  async check(request: Request, isPublic: boolean): Promise<boolean> {
    this.checkHost(hostOf(request), isFromBrowser(request));
    checkOrigin(request);
    const isAnonymous = this.needsToken && !(await this.accepts(request.headers.get('authorization') ?? ''));
    if (isPublic || !isAnonymous) return isAnonymous;
    throw new QuorateError('unauthorized', 'send the token of the gateway in the header Authorization');
  }

  /**
   * Handles an etcd login. The password must be the gateway's token, and the user name is ignored. The same token is
   * returned as the client's auth token, so the login is valid on every member.
   */
  async authenticate(password: string): Promise<string> {
    if (!this.needsToken) throw noAuthentication();
    if (await this.accepts(password)) return password;
    throw malformed('authentication failed, invalid user ID or password');
  }

  /**
   * Checks the request's host against the allowed hosts, to prevent DNS rebinding. Unless `hosts` is configured, only
   * browser requests are checked.
   *
   * @throws QuorateError with code `wrong-host`
   */
  checkHost(host: string, isBrowser: boolean): void {
    if (!(this.#checksEveryHost || isBrowser) || this.#hosts.allow(host)) return;
    const remedy = 'add that name to the option hosts (--allow-host on the command line), or use the IP address';
    throw new QuorateError('wrong-host', `the gateway refuses requests for the host ${host}; ${remedy}`);
  }

  /** Returns whether a string is a valid token. etcd clients send the token without `Bearer`. */
  async accepts(text: string): Promise<boolean> {
    const token = text.replace(/^Bearer /i, '');
    if (!this.#validTokens.has(token) && (await this.#tokens.ownerOf(`Bearer ${token}`)) !== null)
      this.#validTokens.add(token);
    return this.#validTokens.has(token);
  }
}
