import type { Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkOptionKeys } from '../../core/options.ts';
import type { ReportOptions } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import type { Transport } from '../../core/transport.ts';
import { AllowedHosts } from '../../traffic/http/allowed-hosts.ts';
import { Tokens, type Token } from '../../traffic/http/tokens.ts';
import type { CommandRecord } from './commands.ts';

/** An object that renders metrics as text, such as `Metrics` from `quorate/metrics`. */
export interface MetricsSource {
  /** Returns all metrics as text, in the format that the request's `Accept` header prefers. */
  render(accept: string | null): { readonly contentType: string; readonly body: string };
}

/** Options of `inspect`. */
export interface InspectOptions extends ReportOptions {
  /**
   * The token that requests must send in the header `Authorization: Bearer TOKEN`: at least 16 random characters. With
   * one token per person or program, `{ ann: '...', ci: '...' }`, command records show who ran each command. Probes and
   * metrics need no token.
   *
   * Pass `false` if your own login protects the handler. Every request may then read, and none can run commands.
   *
   * @defaultValue none: `inspect` serves only probes and metrics. `openInspection` listens only on a loopback address,
   * where anyone may read
   */
  readonly token?: Token | false;
  /**
   * Whose payloads the page and its JSON routes show: the inputs and results of jobs, sagas and their steps, and the data
   * and headers of records. `'dead'` shows only those of dead jobs and dead letters. `'all'` needs a `token`. Ids, keys,
   * progress and errors are always shown.
   *
   * @defaultValue `'all'` with a token, `'dead'` for `openInspection` without the option `token`, otherwise `'none'`
   */
  readonly payloads?: 'all' | 'dead' | 'none';
  /**
   * The host names of this server besides `localhost`, without ports. Behind a proxy, list the names that the proxy
   * forwards. Requests for other names are refused, so that pages of other sites cannot read the status page. IP
   * addresses are always accepted.
   *
   * @defaultValue none
   */
  readonly hosts?: Iterable<string>;
  /**
   * The path that the inspection is mounted at, such as `'/cluster'`, if your framework leaves it in request URLs.
   *
   * @defaultValue `''`
   */
  readonly path?: string;
  /** The metrics to serve at `/metrics`. @defaultValue the metrics of the apps that are shown */
  readonly metrics?: MetricsSource;
  /**
   * Called with a record of each command, whatever its outcome. Write it to a durable log.
   *
   * @defaultValue none: commands are recorded only as events on the status page
   */
  readonly onCommand?: (record: CommandRecord) => void;
  /**
   * The transport over which members ask each other for their status.
   *
   * @defaultValue the transport of the first part that has one, such as a member from `openMember` or `openStore`
   */
  readonly transport?: Transport;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** The keys of {@link InspectOptions}. */
export const INSPECT_KEYS = 'token payloads hosts path metrics onCommand transport clock onError log';

/** The value of the option `payloads`. */
export type ShownPayloads = NonNullable<InspectOptions['payloads']>;

/** The options of `inspect` after validation. */
export interface InspectSettings {
  readonly tokens: Tokens;
  /** Whether the handler serves more than probes and metrics. */
  readonly servesPage: boolean;
  readonly payloads: ShownPayloads;
  readonly hosts: AllowedHosts;
  readonly path: string;
  readonly metrics: MetricsSource | null;
  readonly onCommand: (record: CommandRecord) => void;
  readonly transport: Transport | null;
  readonly clock: Clock;
}

/** Validates the options of `inspect`, and fills in the defaults. @throws InvalidOptionError */
export function checkInspectOptions(options: InspectOptions): InspectSettings {
  const {
    token,
    hosts,
    path = '',
    metrics = null,
    onCommand = () => {},
    transport = null,
  } = checkOptionKeys('inspect', options, INSPECT_KEYS);
  if (typeof path !== 'string' || !/^(\/[^/?#]+)*$/.test(path)) {
    throw new InvalidOptionError('path', path, "a path without a slash at its end, such as '/cluster'");
  }
  const tokens = new Tokens(token === false ? undefined : token);
  const { payloads = tokens.isConfigured ? 'all' : 'none' } = options;
  if (!['all', 'dead', 'none'].includes(payloads))
    throw new InvalidOptionError('payloads', payloads, "'all', 'dead' or 'none'");
  if (payloads === 'all' && !tokens.isConfigured)
    throw new InvalidOptionError('payloads', payloads, "'dead' or 'none', unless you also set token");
  return {
    tokens,
    servesPage: token !== undefined,
    payloads,
    hosts: new AllowedHosts(hosts),
    path,
    metrics,
    onCommand,
    transport,
    clock: options.clock ?? systemClock,
  };
}
