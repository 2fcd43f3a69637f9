import { QuorateError } from '../../../base/core/errors.js';
import { checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { Hosts } from '../../../traffic/http/hosts.js';
import { checkOrigin, hostOf, isFromBrowser } from '../../../traffic/http/other-sites.js';
import { Tokens, type Token } from '../../../traffic/http/tokens.js';

/** Options of `etcdGateway`. */
export interface GatewayOptions {
  /**
   * The host names of this server besides `localhost`, without ports. Requests for other names are refused, so that no page of another
   * site can read along. Addresses are always fine.
   *
   * @defaultValue none for browsers; other clients may use any name
   */
  readonly hosts?: Iterable<string> | undefined;
  /**
   * Opens the gateway only to those who send it in the header `Authorization`, with or without `Bearer` before it: at least 16 random
   * characters, or a record of such texts by name. `/health` and `/version` need none.
   *
   * @defaultValue none: all programs that can connect may read and write
   */
  readonly token?: Token | undefined;
}

/** Throws a `QuorateError` with code `wrong-host`, `cross-site` or `unauthorized` for a request that must not be answered. */
type Guard = (request: Request) => Promise<void>;

/** @throws InvalidOptionError; QuorateError with code `unknown-option` for a misspelt `token` */
export function createGuard(options: GatewayOptions): Guard {
  checkOptionKeys('etcdGateway', checkOptions('options', options), 'hosts token');
  const [hosts, tokens] = [new Hosts(options.hosts), new Tokens(options.token)];
  const checksEveryHost = options.hosts !== undefined;
  return async (request) => {
    const host = hostOf(request);
    if ((checksEveryHost || isFromBrowser(request)) && !hosts.allow(host)) {
      const remedy = 'add the name to the hosts of the gateway, or use the address';
      throw new QuorateError('wrong-host', `requests for the host ${host} are not answered; ${remedy}`);
    }
    checkOrigin(request);
    if (!tokens.exist || request.method === 'GET') return;
    const given = request.headers.get('authorization')?.replace(/^Bearer /i, '') ?? ''; // clients of etcd send the token alone
    if ((await tokens.ownerOf(`Bearer ${given}`)) !== null) return;
    throw new QuorateError('unauthorized', 'send the token of the gateway in the header Authorization');
  };
}
